//! Volumes of this machine: directories, subvolumes, data sets and logical volumes of its storage pools. A volume appears
//! as a whole or not at all: it is made beside its place, and then given its name. A step returns when what it has
//! changed is on the disk.

mod backups;
mod change;
mod drivers;
mod export;
mod frames;
mod import;
mod label;
mod make;
mod metadata;
mod overwrite;
mod ownership;
mod pack;
mod pipe;
mod place;
mod replicas;
mod snapshots;
mod sparse;
mod step;
mod still;
mod users;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::storage::mark::Mark;
use crate::{Runner as _, ToolCommand, Tools};
use backups::BackupReaders;
use drivers::Driver;
use place::{VolumePaths, VolumeSlot};
use seedbed_host::transfer::{ExportMode, VolumeExport, VolumeImport};
use seedbed_host::{
    ByteStream, DesiredVolume, HostError, HostFuture, Locks, ObservedVolume, Overwrite, StepContext, VolumeAbilities,
    VolumeId, VolumeKind, VolumeMedium, VolumeStep, Volumes,
};
use step::StepGuard;

use seedbed_model::ReasonCode;

pub use backups::LinuxBackups;
pub use drivers::Drivers;
pub use metadata::LinuxMetadata;
pub use ownership::{give, shifted};
pub use place::{files_of, is_missing, must_exist};
pub use replicas::LinuxReplicas;
pub use users::{Paused, VolumeUsers};

/// A plan waits for this.
const MEASURE_TIME_MAX: std::time::Duration = std::time::Duration::from_secs(3);

/// The longest wait for the locks of several volumes. It also ends a deadlock with a step that takes two of them.
const LOCKS_MAX: std::time::Duration = std::time::Duration::from_secs(60);

/// The volumes of this machine.
pub struct LinuxVolumes {
    state: PathBuf,
    drivers: Arc<Drivers>,
    users: Arc<dyn VolumeUsers>,
    locks: Locks,
    readers: BackupReaders,
}

/// One volume, while a step has its lock.
struct VolumeContext<'a> {
    state: &'a Path,
    drivers: &'a Drivers,
    users: &'a dyn VolumeUsers,
    locks: &'a Locks,
    readers: &'a BackupReaders,
    desired: &'a DesiredVolume,
    driver: Arc<Driver>,
    place: VolumePaths,
    guard: StepGuard<'a>,
}

impl LinuxVolumes {
    /// The volumes of the pools below `state_dir`.
    pub fn new(state_dir: &Path, drivers: Arc<Drivers>, users: Arc<dyn VolumeUsers>) -> Self {
        Self { state: state_dir.to_owned(), drivers, users, locks: Locks::default(), readers: BackupReaders::default() }
    }

    /// Locks a volume and frees its staging slot, which ends a backup of it.
    async fn site<'a>(
        &'a self,
        desired: &'a DesiredVolume,
        context: &'a StepContext,
    ) -> Result<VolumeContext<'a>, HostError> {
        let site = self.site_beside_backup(desired, context).await?;
        self.readers.interrupt(&desired.id).await;
        Ok(site)
    }

    /// Locks several volumes, to capture them at one moment.
    async fn sites_together<'a>(
        &'a self,
        volumes: &[&'a DesiredVolume],
        context: &'a StepContext,
    ) -> Result<Vec<VolumeContext<'a>>, HostError> {
        let lock = async {
            let mut sites = Vec::new();
            for volume in volumes {
                sites.push(self.site_beside_backup(volume, context).await?);
            }
            Ok(sites)
        };
        tokio::time::timeout(LOCKS_MAX, lock).await.map_err(|_| {
            let cause = format!("other work has kept a volume busy for {} s", LOCKS_MAX.as_secs());
            HostError::transient("capture the files", ReasonCode::Busy, cause)
        })?
    }

    async fn site_beside_backup<'a>(
        &'a self,
        desired: &'a DesiredVolume,
        context: &'a StepContext,
    ) -> Result<VolumeContext<'a>, HostError> {
        let (place, driver) = (VolumePaths::of(&self.state, &desired.id)?, self.drivers.of(&desired.id.pool)?);
        let guard = StepGuard { context, held: self.locks.hold(&desired.id.to_string()).await };
        Ok(VolumeContext {
            state: &self.state,
            drivers: &self.drivers,
            users: self.users.as_ref(),
            locks: &self.locks,
            readers: &self.readers,
            desired,
            driver,
            place,
            guard,
        })
    }

    async fn observe_now(&self, desired: &DesiredVolume) -> Result<Option<ObservedVolume>, HostError> {
        let place = VolumePaths::of(&self.state, &desired.id)?;
        // Where the pool does not exist, an empty directory would look like a lost volume.
        let driver = self.drivers.of(&desired.id.pool)?;
        let at = place.volume();
        if !driver.open(&place.main()).await? {
            let is_begun = driver.exists(&place.staging()).await? || place.snapshots().is_some_and(|at| at.exists());
            return Ok(is_begun.then(ObservedVolume::default));
        }
        let mark = Mark::read(&at);
        let medium = match &mark {
            Some(mark) if is_for(mark, desired) => VolumeMedium::Ours,
            mark => foreign(&desired.id, &at, mark.is_some()),
        };
        let (size, fulfilled) = mark.map(|mark| (mark.size, mark.fulfilled)).unwrap_or_default();
        let snapshots = driver.snapshot_names(&place).await?;
        Ok(Some(ObservedVolume { is_made: true, medium, size, snapshots, fulfilled }))
    }

    async fn act_now(
        &self,
        desired: &DesiredVolume,
        step: &VolumeStep,
        context: &StepContext,
    ) -> Result<(), HostError> {
        let site = &self.site_beside_backup(desired, context).await?;
        site.must_be_ours(step).await?;
        site.must_be_unused(step)?;
        let is_of_snapshot = matches!(
            step,
            VolumeStep::Snapshot { .. } | VolumeStep::RenameSnapshot { .. } | VolumeStep::RemoveSnapshot { .. }
        );
        let has_staging = !is_of_snapshot || !self.readers.has(&desired.id);
        if has_staging {
            self.readers.interrupt(&desired.id).await;
            // Under the lock, whatever stands there now was left by a crash.
            site.driver.remove(&site.place.staging(), &site.guard).await?;
        }
        let done = match step {
            VolumeStep::Make(source) => make::make(site, source).await,
            VolumeStep::Resize => change::resize(site).await,
            VolumeStep::Rename { from } => change::rename(site, from).await,
            VolumeStep::Remove => change::remove(site).await,
            VolumeStep::Snapshot { name, request } => snapshots::make(site, name, *request).await,
            VolumeStep::Restore { .. } | VolumeStep::Rebuild { .. } => {
                let overwrite = Overwrite::of_step(&desired.id, step).expect("both replace the files");
                overwrite::overwrite(site, &overwrite, &site.doing(step)).await
            }
            VolumeStep::RenameSnapshot { from, to } => snapshots::rename(site, from, to).await,
            VolumeStep::RemoveSnapshot { name } => snapshots::remove(site, name).await,
        };
        if done.is_err() && has_staging {
            site.driver.discard(&site.place.staging(), &site.guard).await;
        }
        done
    }

    async fn overwrite_now(
        &self,
        desired: &DesiredVolume,
        overwrite: &Overwrite,
        context: &StepContext,
    ) -> Result<(), HostError> {
        let (site, doing) = (&self.site(desired, context).await?, format!("replace the files of `{}`", desired.id));
        make::must_be_free(site, &doing).await?;
        if overwrite::has_fulfilled(site, overwrite.request).await? {
            return Ok(());
        }
        site.refuse_user(&desired.id, doing.clone())?;
        site.driver.remove(&site.place.staging(), &site.guard).await?;
        let done = overwrite::overwrite(site, overwrite, &doing).await;
        site.driver.discard(&site.place.staging(), &site.guard).await;
        done
    }

    async fn export_now(
        &self,
        volume: &DesiredVolume,
        export: VolumeExport,
        mode: ExportMode,
    ) -> Result<ByteStream, HostError> {
        let driver = self.drivers.of(&volume.id.pool)?;
        let held = self.locks.hold(&volume.id.to_string()).await;
        if mode != ExportMode::Live {
            self.readers.interrupt(&volume.id).await;
        }
        export::export(&self.state, Arc::clone(&self.users), driver, volume, export, mode, held).await
    }
}

impl<'a> VolumeContext<'a> {
    fn doing(&self, step: &VolumeStep) -> String {
        format!("{step} (volume `{}`)", self.desired.id)
    }

    /// Waits for the lock of another volume, which the step reads or takes over.
    async fn lock_other(&self, other: &VolumeSlot) -> Result<StepGuard<'a>, HostError> {
        if other.id == self.desired.id {
            return Err(other.missing());
        }
        let held = self.locks.hold(&other.id.to_string()).await;
        self.readers.interrupt(&other.id).await;
        Ok(StepGuard { context: self.guard.context, held })
    }

    /// Marks what is staged as this volume, with the rest of `mark`, and writes it to the disk.
    async fn finish_staging(&self, mark: Mark) -> Result<(), HostError> {
        let staging = self.place.staging();
        Mark { uid: self.desired.uid, size: self.desired.size, ..mark }.write(&staging.path)?;
        label::remove(&staging.path)?;
        make::close(&staging.path)?;
        self.driver.sync(&staging, self.guard.context).await
    }

    // Making and renaming look for themselves.
    async fn must_be_ours(&self, step: &VolumeStep) -> Result<(), HostError> {
        let at = self.place.main();
        if matches!(step, VolumeStep::Make(_) | VolumeStep::Rename { .. }) || !self.driver.open(&at).await? {
            return Ok(());
        }
        match Mark::read(&at.path) {
            Some(mark) if is_for(&mark, self.desired) => Ok(()),
            mark => foreign(&self.desired.id, &at.path, mark.is_some()).refuse(self.doing(step)),
        }
    }

    /// Refuses to take a volume away from under a running container.
    fn must_be_unused(&self, step: &VolumeStep) -> Result<(), HostError> {
        let id = match step {
            VolumeStep::Remove | VolumeStep::Restore { .. } | VolumeStep::Rebuild { .. } => self.desired.id.clone(),
            VolumeStep::Rename { from } => VolumeId { name: from.clone(), ..self.desired.id.clone() },
            _ => return Ok(()),
        };
        self.refuse_user(&id, self.doing(step))
    }

    fn refuse_user(&self, id: &VolumeId, doing: String) -> Result<(), HostError> {
        match self.users.user_of(id) {
            None => Ok(()),
            Some(name) => {
                let cause = format!("the container `{name}` is running with it");
                Err(HostError::permanent(doing, ReasonCode::VolumeInUse, cause).hinting("stop the container first"))
            }
        }
    }
}

/// Whether a volume was made for this object. Unpacked images were made for whoever came first.
fn is_for(mark: &Mark, desired: &DesiredVolume) -> bool {
    mark.uid == desired.uid || desired.id.kind == VolumeKind::Image
}

fn foreign(id: &VolumeId, at: &Path, is_marked: bool) -> VolumeMedium {
    let whose =
        if is_marked { "was created for an earlier object of this name" } else { "was not created by this daemon" };
    VolumeMedium::Foreign {
        what: format!("the volume `{id}` {whose}"),
        hint: format!("once nobody needs what is in it, remove `{}`", at.display()),
    }
}

impl Volumes for LinuxVolumes {
    fn label(&self, volume: &VolumeId) -> Option<String> {
        label::read(&VolumePaths::of(&self.state, volume).ok()?.volume())
    }

    fn set_label(&self, volume: &VolumeId, data: &str) -> Result<(), HostError> {
        label::write(&VolumePaths::of(&self.state, volume)?.volume(), data)
    }

    fn wait_until_idle<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, ()> {
        Box::pin(async move {
            drop(self.locks.hold(&volume.to_string()).await);
            Ok(())
        })
    }

    fn measure<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> {
        Box::pin(async move {
            if let Some(bytes) = self.usage(volume).await? {
                return Ok(Some(bytes));
            }
            let at = VolumePaths::of(&self.state, volume)?.volume();
            let du = ToolCommand::new("du", ["-sxB1", &*at.to_string_lossy()]).within(MEASURE_TIME_MAX);
            Ok(Tools.run(du).await?.stdout.split_whitespace().next().and_then(|bytes| bytes.parse().ok()))
        })
    }

    fn abilities<'a>(&'a self, pool: &'a str) -> HostFuture<'a, VolumeAbilities> {
        Box::pin(async move { Ok(self.drivers.of(pool)?.abilities()) })
    }

    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>> {
        Box::pin(async move { self.drivers.of(pool)?.list(pool).await })
    }

    fn observe<'a>(&'a self, volume: &'a DesiredVolume) -> HostFuture<'a, Option<ObservedVolume>> {
        Box::pin(self.observe_now(volume))
    }

    fn act<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        step: &'a VolumeStep,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(self.act_now(volume, step, context))
    }

    fn overwrite<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        overwrite: &'a Overwrite,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(self.overwrite_now(volume, overwrite, context))
    }

    fn export<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        export: VolumeExport,
        mode: ExportMode,
    ) -> HostFuture<'a, ByteStream> {
        Box::pin(self.export_now(volume, export, mode))
    }

    fn import<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        import: VolumeImport,

        stream: ByteStream,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move { import::import(&self.site(volume, context).await?, import, stream).await })
    }

    fn usage<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> {
        Box::pin(async move {
            let (at, driver) = (VolumePaths::of(&self.state, volume)?.main(), self.drivers.of(&volume.pool)?);
            if driver.open(&at).await? { driver.usage(&at).await } else { Ok(None) }
        })
    }
}

#[cfg(test)]
mod tests;
