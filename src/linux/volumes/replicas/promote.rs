//! Makes a volume of the pieces of a replica.

use std::fs::File;
use std::path::Path;

use rustix::fs::{AtFlags, CWD, Mode, OFlags, ResolveFlags, openat2, renameat, unlinkat};

use super::pieces::PieceStore;
use crate::Doing;
use crate::volumes::VolumeContext;
use crate::volumes::make::{make_snapshots, must_be_free};
use crate::volumes::place::VolumeSlot;
use seedbed_host::HostError;
use seedbed_host::replication::{PieceTree, ReplicaContent};
use seedbed_model::ReasonCode;

/// The snapshots come first, so that they are found whenever the volume is.
pub async fn promote(site: &VolumeContext<'_>, store: &PieceStore, content: &ReplicaContent) -> Result<(), HostError> {
    let (driver, doing) = (&site.driver, format!("make the volume `{}` from its replica", site.desired.id));
    if must_be_free(site, &doing).await? {
        return Ok(());
    }
    if !content.pieces().is_subset(&store.complete()?) {
        return Err(HostError::permanent(doing, ReasonCode::SourceGone, "the replica is not on this member")
            .hinting("restore a backup, or see what the earlier member has kept: seedbed kept list"));
    }
    for (name, tree) in &content.snapshots {
        let slot = site.place.snapshot(name)?;
        if !driver.exists(&slot).await? {
            make_snapshots(site).await?;
            assemble(site, store, tree, &slot.staging()).await?;
            driver.rename(&slot.staging(), &slot).await?;
        }
    }
    let staging = site.place.staging();
    assemble(site, store, &content.volume, &staging).await?;
    if site.desired.size.is_some() {
        driver.resize(&staging, site.desired.size).await?;
    }
    site.finish_staging(driver.read_mark(&staging).await?).await?;
    driver.rename(&staging, &site.place.main()).await
}

/// Fills a staging slot with writable snapshots of the pieces. Each path sorts before those below it.
async fn assemble(
    site: &VolumeContext<'_>,
    store: &PieceStore,
    tree: &PieceTree,
    slot: &VolumeSlot,
) -> Result<(), HostError> {
    site.driver.remove(slot, &site.guard).await?;
    for (path, id) in tree {
        let next = if path.is_empty() { slot.path.clone() } else { slot.path.join(".subvolume") };
        store.btrfs(&["subvolume", "snapshot", &store.path(id)?.to_string_lossy(), &next.to_string_lossy()]).await?;
        if !path.is_empty() {
            place_inner(&next, &slot.path, Path::new(path)).doing("put a subvolume into", &slot.path)?;
        }
    }
    Ok(())
}

/// The names and links below `top` are a container's, so no link is followed.
fn place_inner(subvolume: &Path, top: &Path, inner: &Path) -> std::io::Result<()> {
    let (parent, name) = inner.parent().zip(inner.file_name()).ok_or(std::io::ErrorKind::InvalidInput)?;
    let (flags, resolve) = (OFlags::DIRECTORY | OFlags::CLOEXEC, ResolveFlags::BENEATH | ResolveFlags::NO_SYMLINKS);
    let parent = openat2(File::open(top)?, Path::new(".").join(parent), flags, Mode::empty(), resolve)?;
    let _only_a_captured_piece_has_a_placeholder = unlinkat(&parent, name, AtFlags::REMOVEDIR);
    Ok(renameat(CWD, subvolume, &parent, name)?)
}
