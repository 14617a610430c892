//! The operations on the slots of one pool. Names that an operation changes are on the disk when it returns; files are
//! after [`Driver::sync`].

use std::fs::File;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;

use super::lvm::LvmPool;
use super::mount::unmount;
use super::tools;
use super::tree::TreePool;
use super::zfs::ZfsPool;
use crate::background::in_background;
use crate::storage::mark::Mark;
use crate::storage::names_in;
use crate::volumes::place::{SlotRole, VolumePaths, VolumeSlot};
use crate::volumes::step::StepGuard;
use crate::{Doing, Runner};
use seedbed_host::{DesiredVolume, HostError, StepContext, VolumeAbilities, VolumeId, VolumeKind, no_quota};
use seedbed_model::ReasonCode;

/// The driver of one pool.
pub struct Driver {
    pub(super) runner: Arc<dyn Runner>,
    pub(super) backend: PoolBackend,
}

/// Each has the methods that [`Driver`] passes on, with the meaning that is described there.
pub enum PoolBackend {
    Tree(TreePool),
    Zfs(ZfsPool),
    Lvm(LvmPool),
}

// The futures are boxed, because that of every step would otherwise hold those of all drivers.
macro_rules! backend {
    ($driver:ident.$method:ident($($argument:expr),*)) => {
        match &$driver.backend {
            PoolBackend::Tree(pool) => Box::pin(pool.$method($($argument),*)).await,
            PoolBackend::Zfs(pool) => Box::pin(pool.$method($($argument),*)).await,
            PoolBackend::Lvm(pool) => Box::pin(pool.$method($($argument),*)).await,
        }
    };
}

impl Driver {
    /// The runner of its tools.
    pub fn runner(&self) -> &Arc<dyn Runner> {
        &self.runner
    }

    /// What it can do.
    pub fn abilities(&self) -> VolumeAbilities {
        match &self.backend {
            PoolBackend::Tree(pool) => pool.abilities(),
            PoolBackend::Zfs(pool) => pool.abilities(),
            PoolBackend::Lvm(pool) => pool.abilities(),
        }
    }

    /// Whether an image is unpacked once for the pool. In LVM without a thin pool, it would take a whole volume's room.
    pub fn keeps_images(&self) -> bool {
        !matches!(&self.backend, PoolBackend::Lvm(pool) if !pool.abilities().is_copy_on_write)
    }

    /// Whether its volumes are directories of one file system.
    pub fn has_directories(&self) -> bool {
        matches!(&self.backend, PoolBackend::Tree(_))
    }

    /// Whether the pool is one of btrfs.
    pub fn is_btrfs(&self) -> bool {
        matches!(&self.backend, PoolBackend::Tree(pool) if pool.is_btrfs)
    }

    /// The pool, if it is one of ZFS.
    pub fn zfs(&self) -> Option<&ZfsPool> {
        if let PoolBackend::Zfs(pool) = &self.backend { Some(pool) } else { None }
    }

    /// The pool, if it is one of LVM.
    pub fn lvm(&self) -> Option<&LvmPool> {
        if let PoolBackend::Lvm(pool) = &self.backend { Some(pool) } else { None }
    }

    /// Refuses a size that cannot be kept to, before anything is made. A root goes without its limit, as in LXD: its size
    /// may come from a profile for several pools, and a project with `limits.disk` requires one.
    pub fn must_limit(&self, volume: &DesiredVolume, doing: &str) -> Result<(), HostError> {
        match volume.size.filter(|_| volume.id.kind != VolumeKind::Container) {
            Some(size) if !self.abilities().has_quotas => Err(no_quota(doing, "dir", size)),
            Some(_) | None => Ok(()),
        }
    }

    /// Every volume of the pool. What was only begun is none.
    pub async fn list(&self, pool: &str) -> Result<Vec<VolumeId>, HostError> {
        let found = backend!(self.list())?.into_iter();
        Ok(found.map(|(kind, name)| VolumeId { pool: pool.to_owned(), kind, name }).collect())
    }

    /// Whether there is anything in a slot.
    pub async fn exists(&self, slot: &VolumeSlot) -> Result<bool, HostError> {
        backend!(self.exists(slot))
    }

    /// Makes the files of a slot appear at its path. Returns whether there is anything in the slot.
    pub async fn open(&self, slot: &VolumeSlot) -> Result<bool, HostError> {
        backend!(self.open(slot))
    }

    /// Opens a slot that must hold a volume or a snapshot, and reads its mark.
    pub async fn read_mark(&self, slot: &VolumeSlot) -> Result<Mark, HostError> {
        self.open(slot).await?.then(|| Mark::read(&slot.path)).flatten().ok_or_else(|| slot.missing())
    }

    /// Unmounts the snapshots of a volume that were opened.
    pub async fn close_snapshots(&self, place: &VolumePaths) -> Result<(), HostError> {
        let Some(all) = place.snapshots().filter(|_| !matches!(self.backend, PoolBackend::Tree(_))) else {
            return Ok(());
        };
        for name in names_in(&all)? {
            unmount(&all.join(name)).await?;
        }
        Ok(())
    }

    /// The slots of a volume's snapshots, also of those that were only begun.
    pub async fn snapshot_slots(&self, place: &VolumePaths) -> Result<Vec<VolumeSlot>, HostError> {
        Ok(backend!(self.snapshot_roles(place))?.into_iter().map(|role| place.slot(role)).collect())
    }

    /// The sorted names of a volume's snapshots.
    pub async fn snapshot_names(&self, place: &VolumePaths) -> Result<Vec<String>, HostError> {
        let name = |role| if let SlotRole::Snapshot(name) = role { Some(name) } else { None };
        let mut names: Vec<String> = backend!(self.snapshot_roles(place))?.into_iter().filter_map(name).collect();
        names.retain(|name| !name.starts_with('.'));
        names.sort();
        Ok(names)
    }

    /// Makes an empty volume in a staging slot, and opens it.
    pub async fn create(&self, slot: &VolumeSlot, size: Option<u64>) -> Result<(), HostError> {
        backend!(self.create(slot, size))?;
        // Nobody else may start programs of an image, with the rights of root, while it is unpacked.
        std::fs::set_permissions(&slot.path, PermissionsExt::from_mode(0o700)).doing("close", &slot.path)
    }

    /// Fills a staging slot with what is in an open slot of this pool or of another, and opens it.
    pub async fn copy(
        &self,
        from: &VolumeSlot,
        to: &VolumeSlot,
        size: Option<u64>,
        context: &StepContext,
    ) -> Result<(), HostError> {
        if from.id.pool == to.id.pool && backend!(self.clone_from(from, to, size))? {
            return Ok(());
        }
        let room = match &self.backend {
            PoolBackend::Lvm(pool)
                if size.is_none() && from.id.pool == to.id.pool && from.id.kind != VolumeKind::Image =>
            {
                Some(pool.size_of_copy(from).await?)
            }
            _ => size,
        };
        self.create(to, room).await?;
        context.report("copying the files", 0, None);
        let args = ["-a", "--reflink=auto", &format!("{}/.", from.path.display()), &to.path.to_string_lossy()];
        match (tools::run(self.runner.as_ref(), "cp", &args).await, size) {
            (Err(error), Some(size))
                if error.reason == ReasonCode::DiskFull && matches!(self.backend, PoolBackend::Lvm(_)) =>
            {
                Err(to.too_small(size))
            }
            (copied, _) => copied.map(drop),
        }
    }

    /// Takes a snapshot in a pool that copies on write. It appears as a whole.
    pub async fn snapshot(&self, volume: &VolumeSlot, at: &VolumeSlot) -> Result<(), HostError> {
        backend!(self.snapshot(volume, at))
    }

    /// Moves what is in one slot to a free one, in one go. A volume is open afterwards.
    pub async fn rename(&self, from: &VolumeSlot, to: &VolumeSlot) -> Result<(), HostError> {
        backend!(self.rename(from, to))
    }

    /// Hands the snapshots of one volume to another, but for their directory. Doing it again after a crash finishes it.
    pub async fn rename_snapshots(&self, from: &VolumePaths, to: &VolumePaths) -> Result<(), HostError> {
        backend!(self.rename_snapshots(from, to))
    }

    /// Puts what is staged in the place of a volume, which keeps its snapshots. A crash leaves the old or the new files.
    pub async fn replace(&self, place: &VolumePaths, guard: &StepGuard<'_>) -> Result<(), HostError> {
        backend!(self.replace(place))?;
        self.discard(&place.staging(), guard).await;
        Ok(())
    }

    /// Empties a staging slot, so that it does not fill the pool. What fails here is left to the volume's next step.
    pub async fn discard(&self, staging: &VolumeSlot, guard: &StepGuard<'_>) {
        if let Err(error) = self.remove(staging, guard).await {
            tracing::warn!(%error, "files that are not needed are left until the next step of their volume");
        }
    }

    /// Empties a slot; that it is empty is no error.
    pub async fn remove(&self, slot: &VolumeSlot, guard: &StepGuard<'_>) -> Result<(), HostError> {
        backend!(self.remove(slot, guard))
    }

    /// Lets an open volume hold this much. Returns `false`, and changes nothing, if that takes a copy of it.
    pub async fn resize(&self, volume: &VolumeSlot, size: Option<u64>) -> Result<bool, HostError> {
        backend!(self.resize(volume, size))
    }

    /// How many bytes are in an open volume; `None` where nobody counts them.
    pub async fn usage(&self, volume: &VolumeSlot) -> Result<Option<u64>, HostError> {
        backend!(self.usage(volume))
    }

    /// Writes the files of an open slot to the disk.
    pub async fn sync(&self, slot: &VolumeSlot, context: &StepContext) -> Result<(), HostError> {
        let at = slot.path.clone();
        let sync = move |_: &_| rustix::fs::syncfs(File::open(&at).doing("open", &at)?).doing("sync", &at);
        in_background(context, "saving the files", sync).await
    }

    /// Writes the mark of an open volume to the disk.
    pub async fn save_mark(&self, volume: &VolumeSlot, mark: Mark) -> Result<(), HostError> {
        match self.zfs() {
            Some(pool) => pool.save_mark(volume, mark).await,
            None => mark.save(&volume.path).await,
        }
    }
}
