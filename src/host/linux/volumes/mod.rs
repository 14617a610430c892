//! Volumes of this machine: directories of its storage pools. A volume appears as a whole or not at all: it is made beside its
//! place, and then given its name.

mod change;
mod driver;
mod export;
mod import;
mod make;
mod mark;
mod metadata;
mod ownership;
mod pack;
mod pipe;
mod place;
mod rebuild;
mod snapshots;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::Runner;
use super::containers::user_of;
use super::locks::Locks;
use crate::host::transfer::{VolumeExport, VolumeImport};
use crate::host::{
    ByteStream, DesiredVolume, HostError, HostFuture, ObservedVolume, StepContext, VolumeAbilities, VolumeId,
    VolumeKind, VolumeMedium, VolumeStep, Volumes,
};
use driver::Driver;
use mark::Mark;
use place::VolumePaths;

pub use mark::is_marked;
pub use metadata::LinuxMetadata;
pub use ownership::{give, shifted};
pub use place::files_of;

/// The volumes of this machine.
pub struct LinuxVolumes {
    state: PathBuf,
    runner: Arc<dyn Runner>,
    locks: Locks,
}

/// One volume at hand.
#[derive(Clone, Copy)]
struct VolumeContext<'a> {
    state: &'a Path,
    runner: &'a dyn Runner,
    locks: &'a Locks,
    desired: &'a DesiredVolume,
}

impl LinuxVolumes {
    /// The volumes of the pools below `state_dir`. Programs are run through `runner`.
    pub fn new(state_dir: &Path, runner: Arc<dyn Runner>) -> Self {
        Self { state: state_dir.to_owned(), runner, locks: Locks::default() }
    }

    fn driver(&self, pool: &str) -> Result<Driver<'_>, HostError> {
        Driver::of(&self.state, self.runner.as_ref(), pool)
    }

    async fn observe_now(&self, desired: &DesiredVolume) -> Result<Option<ObservedVolume>, HostError> {
        let place = VolumePaths::of(&self.state, &desired.id)?;
        // Where the pool does not exist, an empty directory would look like a lost volume.
        self.driver(&desired.id.pool)?;
        let at = place.volume();
        if !at.exists() {
            let is_begun = place.beside().exists() || place.snapshots().is_some_and(|at| at.exists());
            return Ok(is_begun.then(ObservedVolume::default));
        }
        let mark = Mark::read(&at);
        let medium = match &mark {
            Some(mark) if is_for(mark, desired) => VolumeMedium::Ours,
            mark => foreign(&desired.id, &at, mark.is_some()),
        };
        let (size, fulfilled) = mark.map(|mark| (mark.size, mark.fulfilled)).unwrap_or_default();
        Ok(Some(ObservedVolume { is_made: true, medium, size, snapshots: place.snapshot_names()?, fulfilled }))
    }

    async fn act_now(
        &self,
        desired: &DesiredVolume,
        step: &VolumeStep,
        context: &StepContext,
    ) -> Result<(), HostError> {
        let place = VolumePaths::of(&self.state, &desired.id)?;
        let driver = self.driver(&desired.id.pool)?;
        // The lock goes along with what works in the background.
        let held = self.locks.hold(&desired.id.to_string()).await;
        let site = VolumeContext { state: &self.state, runner: self.runner.as_ref(), locks: &self.locks, desired };
        site.must_be_ours(&place, step)?;
        site.must_be_unused(step)?;
        // Under the lock, whatever stands there was left by a crash.
        driver.remove(&place.beside(), context, &held).await?;
        match step {
            VolumeStep::Make(source) => make::make(site, &driver, &place, source, context, &held).await,
            VolumeStep::Resize => change::resize(site, &driver, &place).await,
            VolumeStep::Rename { from } => change::rename(site, &place, from),
            VolumeStep::Remove => change::remove(&driver, &place, context, &held).await,
            VolumeStep::Snapshot { name, request } => {
                snapshots::make(site, &driver, &place, (name, *request), context, &held).await
            }
            VolumeStep::Restore { snapshot, request } => {
                snapshots::restore(site, &driver, &place, (snapshot, *request), context, &held).await
            }
            VolumeStep::Rebuild { image, request } => {
                rebuild::rebuild(site, &driver, &place, (image.as_ref(), *request), context, &held).await
            }
            VolumeStep::RenameSnapshot { from, to } => snapshots::rename(&place, from, to),
            VolumeStep::RemoveSnapshot { name } => {
                let (at, beside) = (place.snapshot(name)?, place.snapshot_beside(name)?);
                driver.remove(&beside, context, &held).await?;
                driver.remove(&at, context, &held).await
            }
        }
    }
}

impl VolumeContext<'_> {
    fn doing(&self, step: &VolumeStep) -> String {
        format!("{step} (volume `{}`)", self.desired.id)
    }

    // Making and renaming look for themselves.
    fn must_be_ours(&self, place: &VolumePaths, step: &VolumeStep) -> Result<(), HostError> {
        let at = place.volume();
        if matches!(step, VolumeStep::Make(_) | VolumeStep::Rename { .. }) || !at.exists() {
            return Ok(());
        }
        match Mark::read(&at) {
            Some(mark) if is_for(&mark, self.desired) => Ok(()),
            mark => foreign(&self.desired.id, &at, mark.is_some()).refuse(self.doing(step)),
        }
    }

    /// Refuses to take a volume away from under a running container.
    fn must_be_unused(&self, step: &VolumeStep) -> Result<(), HostError> {
        let id = match step {
            VolumeStep::Remove | VolumeStep::Restore { .. } | VolumeStep::Rebuild { .. } => self.desired.id.clone(),
            VolumeStep::Rename { from } => VolumeId { name: from.clone(), ..self.desired.id.clone() },
            _ => return Ok(()),
        };
        match user_of(self.state, &id) {
            None => Ok(()),
            Some(name) => {
                let cause = format!("the container `{name}` runs with it");
                Err(HostError::lasting(self.doing(step), "VolumeInUse", cause).hinting("stop the container first"))
            }
        }
    }
}

/// Whether a volume was made for this object. Unpacked images were made for whoever came first.
fn is_for(mark: &Mark, desired: &DesiredVolume) -> bool {
    mark.uid == desired.uid || desired.id.kind == VolumeKind::Image
}

fn foreign(id: &VolumeId, at: &Path, is_marked: bool) -> VolumeMedium {
    let whose = if is_marked { "was made for an earlier object of this name" } else { "was not made by this daemon" };
    VolumeMedium::Foreign {
        what: format!("the volume `{id}` {whose}"),
        hint: format!("once nobody needs what is in it, remove `{}`", at.display()),
    }
}

impl Volumes for LinuxVolumes {
    fn wait_until_idle<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, ()> {
        Box::pin(async move {
            drop(self.locks.hold(&volume.to_string()).await);
            Ok(())
        })
    }

    fn abilities<'a>(&'a self, pool: &'a str) -> HostFuture<'a, VolumeAbilities> {
        Box::pin(async move { Ok(self.driver(pool)?.abilities()) })
    }

    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>> {
        Box::pin(async move { place::list(&self.state, pool) })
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

    fn export<'a>(&'a self, volume: &'a DesiredVolume, export: VolumeExport) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            self.driver(&volume.id.pool)?;
            export::export(&self.state, volume, export, self.locks.hold(&volume.id.to_string()).await)
        })
    }

    fn import<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        import: VolumeImport,
        archive: ByteStream,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let (place, driver) = (VolumePaths::of(&self.state, &volume.id)?, self.driver(&volume.id.pool)?);
            let held = self.locks.hold(&volume.id.to_string()).await;
            let site =
                VolumeContext { state: &self.state, runner: self.runner.as_ref(), locks: &self.locks, desired: volume };
            import::VolumeReceiver { site, driver, place, context, held }.run(import, archive).await
        })
    }

    fn usage<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> {
        Box::pin(async move {
            let at = VolumePaths::of(&self.state, volume)?.volume();
            self.driver(&volume.pool)?.usage(&at).await
        })
    }
}

#[cfg(test)]
mod tests;
