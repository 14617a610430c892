//! Makes a volume of the pieces of a replica.

use std::fs::File;
use std::path::Path;

use rustix::fs::{AtFlags, CWD, Mode, OFlags, ResolveFlags, openat2, renameat, unlinkat};

use super::pieces::PieceStore;
use crate::Doing;
use crate::volumes::drivers::ZfsReplica;
use crate::volumes::make::{make_snapshots, must_be_free};
use crate::volumes::place::VolumeSlot;
use crate::volumes::{VolumeContext, sparse};
use seedbed_host::HostError;
use seedbed_host::replication::{PieceTree, ReplicaContent};
use seedbed_model::{ReasonCode, suggest};

/// The snapshots come first, so that they are found whenever the volume is.
pub async fn promote(site: &VolumeContext<'_>, store: &PieceStore, content: &ReplicaContent) -> Result<(), HostError> {
    let (driver, doing) = (&site.driver, format!("create the volume `{}` from its replica", site.desired.id));
    if must_be_free(site, &doing).await? {
        return Ok(());
    }
    if let Some(replica) = store.zfs() {
        return promote_dataset(site, (&replica, store.place.main().id == site.desired.id), content, &doing).await;
    }
    if !content.pieces().is_subset(&store.complete().await?) {
        return Err(no_replica(&doing));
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
    sparse::restore_holes(site, true, site.guard.context).await?;
    site.finish_staging(driver.read_mark(&staging).await?).await?;
    sparse::limit(site).await?;
    driver.rename(&staging, &site.place.main()).await
}

fn no_replica(doing: &str) -> HostError {
    HostError::permanent(doing, ReasonCode::SourceGone, "the replica is not on this member")
        .hinting(format!("restore a backup, or see what the earlier member has kept: {}", suggest!("kept list")))
}

/// A volume with the name of the replica takes its pieces over. Any other is a clone, and can have no snapshots.
async fn promote_dataset(
    site: &VolumeContext<'_>,
    (replica, takes_over): (&ZfsReplica<'_>, bool),
    content: &ReplicaContent,
    doing: &str,
) -> Result<(), HostError> {
    let (driver, staging) = (&site.driver, site.place.staging());
    if !takes_over && !content.snapshots.is_empty() {
        return Err(HostError::permanent(doing, ReasonCode::Unsupported, "a clone of a replica has no snapshots"));
    }
    driver.remove(&staging, &site.guard).await?;
    if !replica.stage(content, &staging).await? {
        return Err(no_replica(doing));
    }
    site.finish_staging(driver.read_mark(&staging).await?).await?;
    sparse::limit(site).await?;
    if !content.snapshots.is_empty() {
        make_snapshots(site).await?;
    }
    if takes_over {
        replica.hand_over(content).await?;
    }
    driver.rename(&staging, &site.place.main()).await?;
    if takes_over && let Err(error) = replica.take_over_history().await {
        tracing::warn!(%error, "the files of the replica take space until the volume is deleted");
    }
    Ok(())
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
