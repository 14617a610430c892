//! The pieces of one volume. On btrfs they are read-only subvolumes, in a subvolume of their own beside it.
//!
//! The id of a piece names the source and the transaction of its last change, so an unchanged source has its piece already.
//! A piece counts only once it has a marker, because btrfs may commit a subvolume before its data.

use std::collections::BTreeSet;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use super::ioctl;
use crate::Doing;
use crate::files::gone;
use crate::storage::names_in;
use crate::volumes::LinuxVolumes;
use crate::volumes::drivers::{Driver, ZfsReplica, subvolumes, sync_parent, tools};
use crate::volumes::make::close;
use crate::volumes::place::{VolumePaths, VolumeSlot};
use seedbed_host::replication::IncrementFormat;
use seedbed_host::{HostError, StepContext, VolumeId};
use seedbed_model::ReasonCode;

const MARKER: &str = ".complete";
/// The length of the part of an id that stands for the path.
const PATH_DIGITS: usize = 8;

/// What a piece is a snapshot of.
#[derive(Clone, Copy)]
pub enum PieceRole {
    Volume,
    Snapshot,
}

/// The directory of the pieces on btrfs. On ZFS, [`Self::zfs`] has them.
pub struct PieceStore {
    pub driver: Arc<Driver>,
    pub place: VolumePaths,
    pub at: PathBuf,
}

impl PieceStore {
    pub fn of(all: &LinuxVolumes, volume: &VolumeId) -> Result<Self, HostError> {
        let (place, driver) = (VolumePaths::of(&all.state, volume)?, all.drivers.of(&volume.pool)?);
        if format_of(&driver).is_none() {
            let cause = format!("the storage pool `{}` has neither the driver btrfs nor zfs", volume.pool);
            return Err(HostError::permanent(format!("replicate `{volume}`"), ReasonCode::Unsupported, cause));
        }
        Ok(Self { driver, at: place.replica(), place })
    }

    pub fn zfs(&self) -> Option<ZfsReplica<'_>> {
        self.driver.zfs().map(|pool| pool.replica(self.place.main()))
    }

    /// The program that sends and receives the pieces.
    pub fn tool(&self) -> &'static str {
        if self.driver.is_btrfs() { "btrfs" } else { "zfs" }
    }

    /// Makes the directory. `btrfs receive` finds a base only below the top of a subvolume.
    pub async fn prepare(&self) -> Result<(), HostError> {
        if !self.at.exists() {
            self.btrfs(&["subvolume", "create", &self.at.to_string_lossy()]).await?;
        }
        close(&self.at)
    }

    pub async fn complete(&self) -> Result<BTreeSet<String>, HostError> {
        if let Some(replica) = self.zfs() {
            return replica.complete().await;
        }
        Ok(names_in(&self.at)?.iter().filter_map(|name| name.strip_suffix(MARKER)).map(str::to_owned).collect())
    }

    /// Where a piece is. Ids come from other members.
    pub fn path(&self, id: &str) -> Result<PathBuf, HostError> {
        if id.is_empty() || !id.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-') {
            let cause = format!("`{}` is not a valid piece ID", id.escape_debug());
            return Err(HostError::permanent("work on a replica", ReasonCode::InvalidName, cause));
        }
        Ok(self.at.join(id))
    }

    /// Takes a snapshot of the subvolume at `path` in its tree, and returns the id of that piece. It has no marker yet.
    pub async fn capture(&self, source: &OwnedFd, path: &str, role: PieceRole) -> Result<String, HostError> {
        let new = self.at.join("new");
        self.delete(&new).await?;
        self.btrfs(&["subvolume", "snapshot", "-r", &subvolumes::path_for_tools(source)?, &new.to_string_lossy()])
            .await?;
        let taken = ioctl::info(&open(&new)?).doing("inspect", &new)?;
        let id = id_of(path, role, &taken.parent_uuid, taken.changed_in);
        let at = self.path(&id)?;
        if at.exists() { self.delete(&new).await } else { std::fs::rename(&new, &at).doing("name", &at) }.map(|()| id)
    }

    /// Writes pieces to the disk, and then their markers.
    pub async fn mark(&self, ids: &BTreeSet<String>, context: &StepContext) -> Result<(), HostError> {
        let new = ids - &self.complete().await?;
        if new.is_empty() {
            return Ok(());
        }
        self.sync(context).await?;
        for marker in new.iter().map(|id| self.at.join(format!("{id}{MARKER}"))) {
            std::fs::write(&marker, "").doing("write", &marker)?;
        }
        sync_parent(&self.at.join(MARKER)).await
    }

    /// Commits the file system of the pool.
    pub async fn sync(&self, context: &StepContext) -> Result<(), HostError> {
        if let Some(pool) = self.driver.zfs() {
            return pool.commit().await;
        }
        let mut slot: VolumeSlot = self.place.main();
        slot.path.clone_from(&self.at);
        self.driver.sync(&slot, context).await
    }

    /// Gives all pieces to another volume of the pool, unless that has its own.
    pub async fn pass_to(&self, other: &Self) -> Result<(), HostError> {
        if let Some((from, to)) = self.zfs().zip(other.zfs()) {
            return from.pass_to(&to).await;
        }
        if !self.at.exists() || other.at.exists() {
            return Ok(());
        }
        std::fs::rename(&self.at, &other.at).doing("name", &other.at)?;
        sync_parent(&other.at).await
    }

    /// Deletes all but these pieces, and the directory if none is to stay.
    pub async fn retain(&self, ids: &BTreeSet<String>) -> Result<(), HostError> {
        if let Some(replica) = self.zfs() {
            return replica.retain(ids).await;
        }
        let mut names = names_in(&self.at)?;
        names.retain(|name| !ids.contains(name.strip_suffix(MARKER).unwrap_or(name)));
        let (markers, pieces): (Vec<_>, Vec<_>) = names.into_iter().partition(|name| name.ends_with(MARKER));
        for marker in markers.iter().map(|name| self.at.join(name)) {
            gone(std::fs::remove_file(&marker)).doing("remove", &marker)?;
        }
        for name in pieces {
            self.delete(&self.at.join(name)).await?;
        }
        if ids.is_empty() { self.delete(&self.at).await } else { Ok(()) }
    }

    pub async fn delete(&self, subvolume: &Path) -> Result<(), HostError> {
        if subvolume.exists() {
            self.btrfs(&["subvolume", "delete", &subvolume.to_string_lossy()]).await
        } else {
            Ok(())
        }
    }

    pub async fn btrfs(&self, args: &[&str]) -> Result<(), HostError> {
        tools::run(self.driver.runner().as_ref(), "btrfs", args).await.map(drop)
    }
}

pub fn format_of(driver: &Driver) -> Option<IncrementFormat> {
    driver.zfs().map(|_| IncrementFormat::Zfs).or(driver.is_btrfs().then_some(IncrementFormat::Btrfs))
}

pub fn open(directory: &Path) -> Result<OwnedFd, HostError> {
    Ok(std::fs::File::open(directory).doing("open", directory)?.into())
}

/// The id of the piece of a subvolume. The more two pieces have in common, the longer is the common start of their ids.
pub fn id_of(path: &str, role: PieceRole, uuid: &str, changed_in: u64) -> String {
    let role = match role {
        PieceRole::Volume => 'v',
        PieceRole::Snapshot => 's',
    };
    format!("{}-{role}-{uuid}-{changed_in:016x}", &HEXLOWER.encode(&Sha256::digest(path))[..PATH_DIGITS])
}

/// The piece from which the increment to `id` is likely the smallest. It is of the same path.
pub fn base_for<'a>(id: &str, common: &'a BTreeSet<String>) -> Option<&'a String> {
    let shared_fields = |other: &str| other.split('-').zip(id.split('-')).take_while(|(one, two)| one == two).count();
    common.iter().filter(|other| shared_fields(other) > 0).max_by_key(|other| shared_fields(other))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_base_is_the_latest_piece_of_the_same_source_or_else_of_the_same_path() {
        let volume = |path, uuid, changed_in| id_of(path, PieceRole::Volume, uuid, changed_in);
        let snapshot = id_of("", PieceRole::Snapshot, "cc", 99);
        let common = BTreeSet::from([volume("", "aa", 9), volume("", "aa", 16), volume("inner", "bb", 20), snapshot]);
        assert_eq!(base_for(&volume("", "aa", 30), &common), Some(&volume("", "aa", 16)));
        assert_eq!(base_for(&volume("", "dd", 1), &common), Some(&volume("", "aa", 16)));
        assert_eq!(base_for(&volume("other", "aa", 30), &common), None);
    }
}
