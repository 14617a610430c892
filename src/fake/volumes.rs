//! Volumes in memory, with the same states as real ones. Nothing is in them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use seedbed_host::archive::Section;
use serde::{Deserialize, Serialize};

use super::metadata::{FakeMetadata, FakeVolumeFiles, changed_by};
use super::persisted::Persisted;
use super::{FakeImages, FakeStorage, Faults, archives};
use seedbed_host::transfer::{ExportMode, VolumeExport, VolumeImport, bad_archive};
use seedbed_host::{
    ByteStream, DesiredVolume, HostError, HostFuture, Images, ObservedVolume, Overwrite, StepContext, VolumeAbilities,
    VolumeId, VolumeKind, VolumeMedium, VolumeSource, VolumeStep, Volumes, no_quota, no_volumes,
};
use seedbed_model::{ReasonCode, Revision};

/// The volumes of a fake machine.
pub struct FakeVolumes {
    faults: Faults,
    storage: Arc<FakeStorage>,
    images: Arc<FakeImages>,
    volumes: Persisted<String, FakeVolume>,
    pub(super) metadata: Arc<FakeMetadata>,
}

/// Volumes by their text form: names of JSON are text.
type Table = BTreeMap<String, FakeVolume>;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct FakeVolume {
    id: VolumeId,
    uid: Revision,
    size: Option<u64>,
    snapshots: BTreeSet<String>,
    fulfilled: Revision,
    #[serde(default)]
    label: Option<String>,
}

/// A volume at one moment, as a replica or a backup has it.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct FakeContent {
    pub snapshots: BTreeSet<String>,
    pub fulfilled: Revision,
    pub files: FakeVolumeFiles,
}

impl FakeVolumes {
    /// No volumes, or those that are kept below `persisted`, in the pools of `storage`.
    pub fn new(faults: Faults, storage: Arc<FakeStorage>, images: Arc<FakeImages>, persisted: Option<&Path>) -> Self {
        let metadata = Arc::new(FakeMetadata::new(persisted));
        Self { faults, storage, images, metadata, volumes: Persisted::new(persisted, "fake-volumes.json") }
    }

    /// Whether a volume is on the disks, also while its pool is not mounted.
    pub fn has(&self, desired: &DesiredVolume) -> bool {
        self.volumes.get().get(&desired.id.to_string()).is_some_and(|volume| volume.uid == desired.uid)
    }

    pub(super) fn capture(&self, desired: &DesiredVolume) -> Result<FakeContent, HostError> {
        let missing = || HostError::permanent("capture the files", ReasonCode::VolumeMissing, &desired.id);
        let found = self.observe_now(desired)?.filter(|it| it.medium == VolumeMedium::Ours).ok_or_else(missing)?;
        Ok(FakeContent {
            snapshots: found.snapshots.into_iter().collect(),
            fulfilled: found.fulfilled,
            files: self.metadata.all(&desired.id),
        })
    }

    /// Creates a volume with this content, unless it exists.
    pub(super) fn create(&self, desired: &DesiredVolume, content: FakeContent) -> Result<(), HostError> {
        if self.has(desired) {
            return Ok(());
        }
        let sections = content.snapshots.iter().map(|name| Section::snapshot(name, name)).collect();
        self.import_now(desired, VolumeImport { sections, fulfilled: content.fulfilled, bytes_max: 0 })?;
        self.metadata.replace(&desired.id, content.files)
    }

    fn abilities_now(&self, pool: &str) -> Result<VolumeAbilities, HostError> {
        let doing = || format!("use storage pool `{pool}`");
        match self.storage.driver(pool).as_deref() {
            None => Err(HostError::transient(doing(), ReasonCode::PoolMissing, "it is not there (yet)")),
            Some("btrfs" | "zfs" | "lvm") => Ok(VolumeAbilities { is_copy_on_write: true, has_quotas: true }),
            Some("dir") => Ok(VolumeAbilities::default()),
            Some(other) => Err(no_volumes(pool, other)),
        }
    }

    fn observe_now(&self, desired: &DesiredVolume) -> Result<Option<ObservedVolume>, HostError> {
        self.faults.check("volumes.look", &desired.id.name)?;
        self.abilities_now(&desired.id.pool)?;
        Ok(self.volumes.get().get(&desired.id.to_string()).map(|volume| {
            let medium = if volume.uid == desired.uid { VolumeMedium::Ours } else { foreign(&desired.id) };
            ObservedVolume {
                is_made: true,
                medium,
                size: volume.size,
                snapshots: volume.snapshots.iter().cloned().collect(),
                fulfilled: volume.fulfilled,
            }
        }))
    }

    fn import_now(&self, desired: &DesiredVolume, import: VolumeImport) -> Result<(), HostError> {
        let doing = format!("receive the volume `{}`", desired.id);
        if let Some(there) = self.observe_now(desired)? {
            return there.medium.refuse(doing);
        }
        if let Some(size) = strict_size(desired)
            && !self.abilities_now(&desired.id.pool)?.has_quotas
        {
            return Err(no_quota(doing, "dir", size));
        }
        let snapshots = import.sections.into_iter().filter_map(|section| section.snapshot).collect();
        let volume = FakeVolume {
            id: desired.id.clone(),
            uid: desired.uid,
            size: desired.size,
            snapshots,
            fulfilled: import.fulfilled,
            label: None,
        };
        self.volumes.change(&[desired.id.to_string()], |volumes| Ok(volumes.insert(desired.id.to_string(), volume)))?;
        self.storage.hold(&desired.id, true)
    }

    fn act_now(&self, desired: &DesiredVolume, step: &VolumeStep) -> Result<(), HostError> {
        let doing = format!("{step} (volume `{}`)", desired.id);
        if matches!(step, VolumeStep::Make(_) | VolumeStep::Resize)
            && !self.abilities_now(&desired.id.pool)?.has_quotas
            && let Some(size) = strict_size(desired)
        {
            return Err(no_quota(doing, "dir", size));
        }
        self.volumes.change(&changed_by(&desired.id, step), |volumes| {
            if let Some(there) = volumes.get(&desired.id.to_string()).filter(|volume| volume.uid != desired.uid) {
                foreign(&there.id).refuse(&doing)?;
            }
            change(volumes, desired, step, &doing)
        })?;
        self.metadata.follow(&desired.id, step, &self.images)?;
        if desired.id.kind != VolumeKind::Image {
            let is_there = self.volumes.get().contains_key(&desired.id.to_string());
            self.storage.hold(&desired.id, is_there)?;
        }
        match step {
            VolumeStep::Rename { from } => {
                self.storage.hold(&VolumeId { name: from.clone(), ..desired.id.clone() }, false)
            }
            _ => Ok(()),
        }
    }
}

/// The size that a pool must be able to keep to. A root goes without its limit.
fn strict_size(desired: &DesiredVolume) -> Option<u64> {
    desired.size.filter(|_| desired.id.kind != VolumeKind::Container)
}

fn foreign(id: &VolumeId) -> VolumeMedium {
    let what = format!("the volume `{id}` was created for an earlier object of this name");
    VolumeMedium::Foreign { what, hint: "remove it once nobody needs what is in it".to_owned() }
}

fn change(volumes: &mut Table, desired: &DesiredVolume, step: &VolumeStep, doing: &str) -> Result<(), HostError> {
    let place = desired.id.to_string();
    let missing = |what: &str| HostError::permanent(doing, ReasonCode::VolumeMissing, format!("there is no {what}"));
    match step {
        VolumeStep::Make(_) if volumes.contains_key(&place) => {}
        VolumeStep::Make(source) => {
            let (snapshots, fulfilled) = brought_along(volumes, source).map_err(|what| missing(&what))?;
            let (id, uid, size) = (desired.id.clone(), desired.uid, desired.size);
            volumes.insert(place, FakeVolume { id, uid, size, snapshots, fulfilled, label: None });
        }
        VolumeStep::Rename { from } => {
            let earlier = VolumeId { name: from.clone(), ..desired.id.clone() }.to_string();
            match volumes.remove(&earlier) {
                Some(volume) => {
                    drop(volumes.insert(place, FakeVolume { id: desired.id.clone(), uid: desired.uid, ..volume }))
                }
                None if volumes.contains_key(&place) => {}
                None => return Err(missing(&format!("volume `{earlier}`"))),
            }
        }
        VolumeStep::Remove => drop(volumes.remove(&place)),
        step => {
            let volume = volumes.get_mut(&place).ok_or_else(|| missing(&format!("volume `{place}`")))?;
            change_one(volume, desired, step).map_err(|name| missing(&format!("snapshot `{name}`")))?;
        }
    }
    Ok(())
}

/// Fails with the name of a snapshot that is missing.
fn change_one(volume: &mut FakeVolume, desired: &DesiredVolume, step: &VolumeStep) -> Result<(), String> {
    match step {
        VolumeStep::Resize => volume.size = desired.size,
        VolumeStep::Snapshot { name, request } => {
            volume.snapshots.insert(name.clone());
            volume.fulfilled = *request;
        }
        VolumeStep::RemoveSnapshot { name } => drop(volume.snapshots.remove(name)),
        VolumeStep::Restore { snapshot, .. } if !volume.snapshots.contains(snapshot) => return Err(snapshot.clone()),
        VolumeStep::Restore { request, .. } | VolumeStep::Rebuild { request, .. } => volume.fulfilled = *request,
        VolumeStep::RenameSnapshot { from, to } => {
            if !volume.snapshots.remove(from) && !volume.snapshots.contains(to) {
                return Err(from.clone());
            }
            volume.snapshots.insert(to.clone());
        }
        VolumeStep::Make(_) | VolumeStep::Rename { .. } | VolumeStep::Remove => {}
    }
    Ok(())
}

/// The snapshots that come along with a source, and the latest request that was fulfilled on it. Fails with what is missing.
fn brought_along(volumes: &Table, source: &VolumeSource) -> Result<(BTreeSet<String>, Revision), String> {
    let find = |of: &VolumeId| volumes.get(&of.to_string()).ok_or_else(|| format!("volume `{of}`"));
    match source {
        VolumeSource::Empty | VolumeSource::Image(_) => Ok((BTreeSet::new(), Revision(0))),
        VolumeSource::Volume { of, snapshots } => {
            let other = find(of)?;
            Ok((if *snapshots { other.snapshots.clone() } else { BTreeSet::new() }, other.fulfilled))
        }
        VolumeSource::Snapshot { of, snapshot } => {
            let other = find(of)?;
            let missing = || format!("snapshot `{snapshot}` of `{of}`");
            other.snapshots.contains(snapshot).then_some((BTreeSet::new(), other.fulfilled)).ok_or_else(missing)
        }
    }
}

/// The name of a step in [`FakeHost::fail`](super::FakeHost::fail): `volumes.make`.
fn operation(step: &VolumeStep) -> &'static str {
    match step {
        VolumeStep::Make(_) => "make",
        VolumeStep::Resize => "resize",
        VolumeStep::Rename { .. } => "rename",
        VolumeStep::Snapshot { .. } => "snapshot",
        VolumeStep::Restore { .. } => "restore",
        VolumeStep::Rebuild { .. } => "rebuild",
        VolumeStep::RenameSnapshot { .. } => "rename-snapshot",
        VolumeStep::RemoveSnapshot { .. } => "remove-snapshot",
        VolumeStep::Remove => "remove",
    }
}

impl Volumes for FakeVolumes {
    fn abilities<'a>(&'a self, pool: &'a str) -> HostFuture<'a, VolumeAbilities> {
        Box::pin(async move { self.abilities_now(pool) })
    }

    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>> {
        Box::pin(async move {
            self.faults.check("volumes.list", pool)?;
            let volumes = self.volumes.get();
            Ok(volumes.values().map(|volume| volume.id.clone()).filter(|id| id.pool == pool).collect())
        })
    }

    fn observe<'a>(&'a self, volume: &'a DesiredVolume) -> HostFuture<'a, Option<ObservedVolume>> {
        Box::pin(async move { self.observe_now(volume) })
    }

    fn act<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        step: &'a VolumeStep,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move {
            context.report("imagining", 0, None);
            self.faults.meet(&format!("volumes.{}", operation(step)), &volume.id.name).await?;
            if let VolumeStep::Make(VolumeSource::Image(image)) = step {
                self.images.metadata(image).await?;
            }
            self.act_now(volume, step)
        })
    }

    fn overwrite<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        overwrite: &'a Overwrite,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let request = overwrite.request;
            let step = match overwrite.source.clone() {
                Some(VolumeSource::Snapshot { snapshot, .. }) => VolumeStep::Restore { snapshot, request },
                Some(VolumeSource::Image(image)) => VolumeStep::Rebuild { image: Some(image), request },
                Some(VolumeSource::Empty | VolumeSource::Volume { .. }) | None => {
                    VolumeStep::Rebuild { image: None, request }
                }
            };
            context.report("imagining", 0, None);
            self.faults.meet(&format!("volumes.{}", operation(&step)), &volume.id.name).await?;
            if let Some(kept) = overwrite.keep_as.as_ref().filter(|kept| overwrite.source.is_some() && !self.has(kept))
            {
                self.act_now(
                    kept,
                    &VolumeStep::Make(VolumeSource::Volume { of: volume.id.clone(), snapshots: false }),
                )?;
            }
            self.volumes
                .change(&changed_by(&volume.id, &step), |all| change(all, volume, &step, "replace the files"))?;
            let made = overwrite.source.clone().filter(|it| *it != VolumeSource::Empty).map_or(step, VolumeStep::Make);
            overwrite.source.as_ref().map_or(Ok(()), |_| self.metadata.follow(&volume.id, &made, &self.images))
        })
    }

    fn export<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        export: VolumeExport,
        _: ExportMode,
    ) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            self.faults.meet("volumes.export", &volume.id.name).await?;
            let doing = format!("pack the volume `{}`", volume.id);
            let mut snapshots = export.sections.iter().filter_map(|section| section.snapshot.as_ref());
            let observed =
                self.observe_now(volume)?.filter(|observed| snapshots.all(|name| observed.snapshots.contains(name)));
            let observed = observed
                .ok_or_else(|| HostError::permanent(&doing, ReasonCode::VolumeMissing, "not all of it is there"))?;
            observed.medium.refuse(&doing)?;
            archives::write(&export, volume.id.kind)
                .map_err(|cause| HostError::transient(doing, ReasonCode::IoFailed, cause))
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
            context.report("imagining", 0, None);
            self.faults.meet("volumes.import", &volume.id.name).await?;
            archives::read(&import, archive).await.map_err(bad_archive)?;
            self.import_now(volume, import)
        })
    }

    /// A simulated export reads the volume at once, so there is nothing to wait for.
    fn wait_until_idle<'a>(&'a self, _: &'a VolumeId) -> HostFuture<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    fn label(&self, volume: &VolumeId) -> Option<String> {
        self.volumes.get().get(&volume.to_string())?.label.clone()
    }

    fn set_label(&self, volume: &VolumeId, data: &str) -> Result<(), HostError> {
        self.volumes.change(&[volume.to_string()], |all| {
            all.entry(volume.to_string()).and_modify(|it| it.label = Some(data.to_owned()));
            Ok(())
        })
    }

    fn measure<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> {
        self.usage(volume)
    }

    fn usage<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> {
        Box::pin(async move {
            self.faults.check("volumes.usage", &volume.name)?;
            Ok(self.abilities_now(&volume.pool)?.has_quotas.then_some(0))
        })
    }
}
