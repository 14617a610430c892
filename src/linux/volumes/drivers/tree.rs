//! Volumes that are directories of their pool's one file system: plain ones in `dir`, subvolumes in `btrfs`.

use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::names::KINDS;
use super::{subvolumes, tools};
use crate::background::in_background;
use crate::files::gone;
use crate::mounts::must_hold_none;
use crate::storage::{names_in, sync_names};
use crate::volumes::place::{SlotRole, VolumePaths, VolumeSlot};
use crate::volumes::step::StepGuard;
use crate::{Doing, Runner, ToolCommand};
use seedbed_host::{HostError, StepContext, VolumeAbilities, VolumeKind};

/// A `dir` or `btrfs` pool.
pub struct TreePool {
    pub(super) runner: Arc<dyn Runner>,
    pub(super) root: PathBuf,
    pub(super) is_btrfs: bool,
}

impl TreePool {
    pub fn abilities(&self) -> VolumeAbilities {
        VolumeAbilities { is_copy_on_write: self.is_btrfs, has_quotas: self.is_btrfs }
    }

    pub async fn list(&self) -> Result<Vec<(VolumeKind, String)>, HostError> {
        let mut found = Vec::new();
        for kind in KINDS {
            let names = names_in(&self.root.join(kind.folder()))?.into_iter().filter(|name| !name.starts_with('.'));
            found.extend(names.map(|name| (kind, name)));
        }
        Ok(found)
    }

    pub async fn exists(&self, slot: &VolumeSlot) -> Result<bool, HostError> {
        Ok(slot.path.exists())
    }

    pub async fn open(&self, slot: &VolumeSlot) -> Result<bool, HostError> {
        self.exists(slot).await
    }

    pub async fn snapshot_roles(&self, place: &VolumePaths) -> Result<Vec<SlotRole>, HostError> {
        let names = place.snapshots().map(|at| names_in(&at)).transpose()?.unwrap_or_default();
        Ok(names.into_iter().map(SlotRole::of_snapshot_entry).collect())
    }

    pub async fn create(&self, slot: &VolumeSlot, size: Option<u64>) -> Result<(), HostError> {
        if !self.is_btrfs {
            return std::fs::DirBuilder::new().mode(0o700).create(&slot.path).doing("make directory", &slot.path);
        }
        self.btrfs(&["subvolume", "create", &slot.path.to_string_lossy()]).await?;
        self.limit_new(slot, size).await
    }

    pub async fn clone_from(&self, from: &VolumeSlot, to: &VolumeSlot, size: Option<u64>) -> Result<bool, HostError> {
        if self.is_btrfs {
            self.btrfs(&["subvolume", "snapshot", &from.path.to_string_lossy(), &to.path.to_string_lossy()]).await?;
            if self.may_have_inner(from).await? {
                subvolumes::snapshot_inner(self.runner.as_ref(), &from.path, &to.path).await?;
            }
            self.limit_new(to, size).await?;
        }
        Ok(self.is_btrfs)
    }

    pub async fn snapshot(&self, volume: &VolumeSlot, at: &VolumeSlot) -> Result<(), HostError> {
        if self.may_have_inner(volume).await? {
            let staging = at.staging();
            self.clone_from(volume, &staging, None).await?;
            return self.rename(&staging, at).await;
        }
        self.btrfs(&["subvolume", "snapshot", "-r", &volume.path.to_string_lossy(), &at.path.to_string_lossy()]).await
    }

    pub async fn rename(&self, from: &VolumeSlot, to: &VolumeSlot) -> Result<(), HostError> {
        std::fs::rename(&from.path, &to.path).doing("name", &to.path)?;
        sync_parent(&to.path).await
    }

    /// The snapshots are in one directory, which is renamed with every driver.
    pub async fn rename_snapshots(&self, _: &VolumePaths, _: &VolumePaths) -> Result<(), HostError> {
        Ok(())
    }

    pub async fn replace(&self, place: &VolumePaths) -> Result<(), HostError> {
        exchange(&place.staging().path, &place.volume()).await
    }

    pub async fn remove(&self, slot: &VolumeSlot, guard: &StepGuard<'_>) -> Result<(), HostError> {
        if !slot.path.exists() {
            return Ok(());
        }
        must_hold_none(&slot.path)?;
        // The name goes at once, so that nobody finds half of the files under it.
        let staging = slot.staging();
        if staging.role != slot.role {
            self.rename(slot, &staging).await?;
        }
        let at = staging.path;
        if !self.is_btrfs || !subvolumes::delete(self.runner.as_ref(), &at).await? {
            let (at, held) = (at.clone(), guard.held.clone());
            let remove = move |_: &_| {
                let _until_it_is_done = held;
                gone(std::fs::remove_dir_all(&at)).doing("remove", &at)
            };
            in_background(guard.context, "removing the files", remove).await?;
        }
        sync_parent(&at).await
    }

    pub async fn resize(&self, volume: &VolumeSlot, size: Option<u64>) -> Result<bool, HostError> {
        let at = volume.path.to_string_lossy();
        match size {
            _ if !self.is_btrfs => {}
            None => self.btrfs(&["qgroup", "limit", "none", &at]).await?,
            Some(size) => {
                self.btrfs(&["quota", "enable", &at]).await?;
                self.btrfs(&["qgroup", "limit", &size.to_string(), &at]).await?;
            }
        }
        Ok(true)
    }

    pub async fn usage(&self, volume: &VolumeSlot) -> Result<Option<u64>, HostError> {
        if !self.is_btrfs {
            return Ok(None);
        }
        let args = ["qgroup", "show", "--raw", "-f", &*volume.path.to_string_lossy()];
        // Nobody counts before the first volume has a limit.
        let shown = self.runner.run(ToolCommand::new("btrfs", args)).await?;
        Ok(shown.is_good().then(|| referenced(&shown.stdout)).flatten())
    }

    async fn may_have_inner(&self, slot: &VolumeSlot) -> Result<bool, HostError> {
        Ok(slot.id.kind != VolumeKind::Image && subvolumes::may_have_inner(self.runner.as_ref(), &slot.path).await?)
    }

    async fn limit_new(&self, slot: &VolumeSlot, size: Option<u64>) -> Result<(), HostError> {
        match size.filter(|_| slot.has_quota()) {
            Some(size) => self.resize(slot, Some(size)).await.map(drop),
            None => Ok(()),
        }
    }

    async fn btrfs(&self, args: &[&str]) -> Result<(), HostError> {
        tools::run(self.runner.as_ref(), "btrfs", args).await.map(drop)
    }
}

/// Makes it durable that a path has appeared or gone.
pub async fn sync_parent(path: &Path) -> Result<(), HostError> {
    let parent = path.parent().unwrap_or(path).to_owned();
    in_background(&StepContext::detached(), "saving the names", move |_| sync_names(&parent)).await
}

/// The bytes in the line of a volume: `0/257  16384  16384`, below a heading.
fn referenced(shown: &str) -> Option<u64> {
    let line = shown.lines().find(|line| line.trim_start().starts_with("0/"))?;
    line.split_whitespace().nth(1)?.parse().ok()
}

/// Lets two directories of one parent trade their names, in one step.
pub async fn exchange(other: &Path, at: &Path) -> Result<(), HostError> {
    renameat_with(CWD, other, CWD, at, RenameFlags::EXCHANGE).doing("replace", at)?;
    sync_parent(at).await
}
