//! Volumes that are logical volumes with an ext4 file system.
//!
//! In a thin pool, copies and snapshots are thin snapshots. Without one they are logical volumes of their own: a
//! classic snapshot cannot outlive its origin, and is lost when it fills up.

use std::path::PathBuf;
use std::sync::Arc;

use super::session::{LvmSession, NAMING, VolumeGroup};
use crate::mounts::is_mount_root;
use crate::storage::{LvmMedium, default_volume_size};
use crate::volumes::drivers::mount::{FileSystem, mount, unmount, used_bytes};
use crate::volumes::drivers::names::{KINDS, must_fit};
use crate::volumes::drivers::tools;
use crate::volumes::place::{SlotRole, VolumePaths, VolumeSlot};
use crate::volumes::step::StepGuard;
use crate::{Runner, ToolCommand};
use seedbed_host::{HostError, VolumeAbilities, VolumeKind};

/// The device mapper takes names of 127 characters. The rest is for suffixes.
const NAME_MAX: usize = 104;

/// Images have no snapshots, and so shorter suffixes.
const IMAGE_NAME_MAX: usize = 120;

/// An `lvm` pool.
pub struct LvmPool {
    runner: Arc<dyn Runner>,
    state: PathBuf,
    group: VolumeGroup,
}

/// The name of a slot's logical volume: `containers_c1`.
fn name_of(slot: &VolumeSlot) -> String {
    let mut slot = slot.clone();
    slot.id.name = format!("{}_{}", slot.id.kind.folder(), slot.id.name);
    NAMING.of(&slot)
}

impl LvmPool {
    /// The pool `pool` of the daemon in `state`.
    pub fn new(runner: Arc<dyn Runner>, state: PathBuf, pool: &str, medium: LvmMedium) -> Self {
        let LvmMedium { group: name, thin_pool, tag } = medium;
        let catalog = tokio::sync::Mutex::default();
        Self { runner, state, group: VolumeGroup { pool: pool.to_owned(), name, thin_pool, tag, catalog } }
    }

    pub fn abilities(&self) -> VolumeAbilities {
        VolumeAbilities { is_copy_on_write: self.is_thin(), has_quotas: true }
    }

    pub async fn list(&self) -> Result<Vec<(VolumeKind, String)>, HostError> {
        let names: Vec<String> = self.session().await?.sizes().keys().filter_map(|name| NAMING.decode(name)).collect();
        let of_kind = |kind: VolumeKind| {
            let names = names.iter().filter_map(move |name| name.strip_prefix(kind.folder())?.strip_prefix('_'));
            names.map(move |name| (kind, name.to_owned()))
        };
        Ok(KINDS.into_iter().flat_map(of_kind).collect())
    }

    pub async fn exists(&self, slot: &VolumeSlot) -> Result<bool, HostError> {
        Ok(self.session().await?.sizes().contains_key(&name_of(slot)))
    }

    pub async fn open(&self, slot: &VolumeSlot) -> Result<bool, HostError> {
        let mut session = self.session().await?;
        if !session.sizes().contains_key(&name_of(slot)) {
            return Ok(false);
        }
        self.mount(&mut session, slot).await.inspect_err(|_| session.expire()).map(|()| true)
    }

    pub async fn snapshot_roles(&self, place: &VolumePaths) -> Result<Vec<SlotRole>, HostError> {
        let (session, volume) = (self.session().await?, name_of(&place.main()));
        let near = session.sizes().range(volume.clone()..).take_while(|(name, _)| name.starts_with(&volume));
        Ok(near.filter_map(|(name, _)| NAMING.snapshot_role(NAMING.suffix(name, &volume)?)).collect())
    }

    pub async fn create(&self, slot: &VolumeSlot, size: Option<u64>) -> Result<(), HostError> {
        self.must_fit(slot)?;
        let default = self.default_size()?;
        // An image or a snapshot may have more in it than the volume that it is made for, and thin room costs nothing.
        let floor = if self.is_thin() && !slot.has_quota() { default } else { 0 };
        let mut session = self.session().await?;
        session.create(&name_of(slot), size.unwrap_or(default).max(floor)).await?;
        let device = session.activate(&name_of(slot)).await?;
        drop(session);
        // A new thin volume reads as zeros. One percent is kept for the daemon, which writes marks to full volumes.
        let extended = format!("nodiscard,lazy_itable_init=1,lazy_journal_init={}", u8::from(self.is_thin()));
        self.run("mkfs.ext4", &["-q", "-F", "-b", "4096", "-m", "1", "-E", &extended, &device]).await?;
        self.open(slot).await.map(drop)
    }

    pub async fn clone_from(&self, from: &VolumeSlot, to: &VolumeSlot, size: Option<u64>) -> Result<bool, HostError> {
        if !self.is_thin() {
            return Ok(false);
        }
        self.must_fit(to)?;
        let (mut session, name) = (self.session().await?, name_of(to));
        let now = *session.sizes().get(&name_of(from)).ok_or_else(|| from.missing())?;
        let wanted = match size {
            _ if !to.has_quota() => now,
            Some(size) => session.rounded(size),
            None if from.id.kind == VolumeKind::Image => session.rounded(self.default_size()?),
            None => session.rounded(self.default_size()?).max(now),
        };
        session.snapshot(&name_of(from), &name, true).await?;
        let device = session.activate(&name).await?;
        drop(session);
        if wanted < now {
            if !self.shrink_file_system(&device, wanted).await? {
                return self.session().await?.remove(&name).await.map(|()| false);
            }
            self.session().await?.resize(&name, wanted).await?;
        }
        self.open(to).await?;
        if wanted > now {
            self.resize(to, Some(wanted)).await?;
        }
        Ok(true)
    }

    /// The size of a copy without a limit of its own. `volume.size` may have been lowered since the original was made.
    pub async fn size_of_copy(&self, from: &VolumeSlot) -> Result<u64, HostError> {
        let now = self.session().await?.sizes().get(&name_of(from)).copied();
        Ok(self.default_size()?.max(now.unwrap_or_default()))
    }

    pub async fn snapshot(&self, volume: &VolumeSlot, at: &VolumeSlot) -> Result<(), HostError> {
        self.session().await?.snapshot(&name_of(volume), &name_of(at), false).await
    }

    pub async fn rename(&self, from: &VolumeSlot, to: &VolumeSlot) -> Result<(), HostError> {
        self.must_fit(to)?;
        let mut session = self.session().await?;
        unmount(&from.path).await?;
        session.rename(&name_of(from), &name_of(to)).await?;
        if to.role == SlotRole::Volume { self.mount(&mut session, to).await } else { Ok(()) }
    }

    pub async fn rename_snapshots(&self, from: &VolumePaths, to: &VolumePaths) -> Result<(), HostError> {
        self.must_fit(&to.main())?;
        for role in self.snapshot_roles(from).await? {
            self.rename(&from.slot(role.clone()), &to.slot(role)).await?;
        }
        Ok(())
    }

    pub async fn replace(&self, place: &VolumePaths) -> Result<(), HostError> {
        let (mut session, volume, staging) = (self.session().await?, place.main(), place.staging());
        unmount(&staging.path).await?;
        unmount(&volume.path).await?;
        session.replace(&name_of(&staging), &name_of(&volume)).await?;
        self.mount(&mut session, &volume).await
    }

    pub async fn remove(&self, slot: &VolumeSlot, _: &StepGuard<'_>) -> Result<(), HostError> {
        let mut session = self.session().await?;
        unmount(&slot.path).await?;
        session.remove(&name_of(slot)).await
    }

    /// Grows a mounted volume. It is never shrunk in place: a crash in the middle of that destroys an ext4.
    pub async fn resize(&self, volume: &VolumeSlot, size: Option<u64>) -> Result<bool, HostError> {
        let (mut session, name) = (self.session().await?, name_of(volume));
        let now = *session.sizes().get(&name).ok_or_else(|| volume.missing())?;
        let wanted = session.rounded(size.map_or_else(|| self.default_size().map(|default| default.max(now)), Ok)?);
        if wanted < now {
            return Ok(false);
        }
        if wanted > now {
            session.resize(&name, wanted).await?;
        }
        let device = session.activate(&name).await?;
        drop(session);
        // Also at the same size: a crash may have come between both commands.
        self.run("resize2fs", &[&device]).await.map(|()| true)
    }

    /// The size of the logical volume in a slot.
    pub async fn size(&self, slot: &VolumeSlot) -> Result<u64, HostError> {
        self.session().await?.sizes().get(&name_of(slot)).copied().ok_or_else(|| slot.missing())
    }

    /// Shrinks a staging slot to `size`, or as near to it as its files allow. A crash may destroy its content.
    pub async fn shrink_staging(&self, staging: &VolumeSlot, mut size: u64) -> Result<(), HostError> {
        let (now, name) = (self.size(staging).await?, name_of(staging));
        let device = self.session().await?.activate(&name).await?;
        unmount(&staging.path).await?;
        while size < now && !self.shrink_file_system(&device, size).await? {
            size = self.session().await?.rounded(size + size / 8);
        }
        if size < now {
            self.session().await?.resize(&name, size).await?;
        }
        self.open(staging).await.map(drop)
    }

    pub async fn usage(&self, volume: &VolumeSlot) -> Result<Option<u64>, HostError> {
        used_bytes(&volume.path).map(Some)
    }

    /// Shrinks a file system that is not mounted. Returns whether resize2fs found room for its files.
    async fn shrink_file_system(&self, device: &str, size: u64) -> Result<bool, HostError> {
        let check = ToolCommand::new("e2fsck", ["-f", "-p", device]).within(tools::TIMEOUT);
        let checked = self.runner.run(check).await?;
        // Exit code 1: it has corrected something, such as the files that a running container had open and deleted.
        if checked.code != Some(1) {
            checked.checked(&format!("check the file system on `{device}`"))?;
        }
        let shrink = ToolCommand::new("resize2fs", [device, &format!("{}K", size / 1024)]).within(tools::TIMEOUT);
        Ok(self.runner.run(shrink).await?.is_good())
    }

    async fn mount(&self, session: &mut LvmSession<'_>, slot: &VolumeSlot) -> Result<(), HostError> {
        if is_mount_root(&slot.path) {
            return Ok(());
        }
        // To zero the inode tables would allocate them in every clone. Their checksums say which inodes are unused.
        let options = if self.is_thin() { c"discard,noinit_itable" } else { c"" };
        mount(FileSystem { source: session.activate(&name_of(slot)).await?, kind: "ext4", options }, slot).await
    }

    fn must_fit(&self, slot: &VolumeSlot) -> Result<(), HostError> {
        let name = [self.group.name.clone(), name_of(&slot.volume())].map(|part| part.replace('-', "--")).join("-");
        must_fit(slot, "LVM", name.len(), if slot.id.kind == VolumeKind::Image { IMAGE_NAME_MAX } else { NAME_MAX })
    }

    fn default_size(&self) -> Result<u64, HostError> {
        default_volume_size(&self.state, &self.group.pool)
    }

    fn is_thin(&self) -> bool {
        self.group.thin_pool.is_some()
    }

    async fn session(&self) -> Result<LvmSession<'_>, HostError> {
        LvmSession::begin(self.runner.as_ref(), &self.group).await
    }

    async fn run(&self, tool: &'static str, args: &[&str]) -> Result<(), HostError> {
        tools::run(self.runner.as_ref(), tool, args).await.map(drop)
    }
}
