//! The volume operations of one machine, on roots of containers, custom volumes and unpacked images.
//! [`Storage`](super::Storage) manages the pools.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::transfer::{ExportMode, VolumeExport, VolumeImport};
use super::{ByteStream, Fingerprint, HostError, HostFuture, StepContext};
use seedbed_model::{ByteSize, ReasonCode, Revision};

/// The volumes of one machine.
pub trait Volumes: Send + Sync {
    /// The features of a pool. Fails when its driver has no volumes.
    fn abilities<'a>(&'a self, pool: &'a str) -> HostFuture<'a, VolumeAbilities>;

    /// Every volume of a pool, whoever made it.
    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>>;

    /// The observed state; `None` when no volume has this name.
    fn observe<'a>(&'a self, volume: &'a DesiredVolume) -> HostFuture<'a, Option<ObservedVolume>>;

    /// Executes one step, and reports its progress. A step that has crashed or was dropped is finished by repeating it.
    fn act<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        step: &'a VolumeStep,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()>;

    /// Replaces the files of a volume that no container uses. Its snapshots stay. A crash leaves the old or the new files.
    fn overwrite<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        overwrite: &'a Overwrite,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()>;

    /// Waits until no step or export uses a volume.
    fn wait_until_idle<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, ()>;

    /// The volume as a stream, which is written while it is read. An incomplete stream ends with an error.
    fn export<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        export: VolumeExport,
        mode: ExportMode,
    ) -> HostFuture<'a, ByteStream>;

    /// Creates the volume from an export, unless it exists. It appears complete and synced, or not at all.
    fn import<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        import: VolumeImport,

        stream: ByteStream,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()>;

    /// The id of the data in an [observed](Self::observe) volume, if it is labelled. A copy has no label at first.
    fn label(&self, _volume: &VolumeId) -> Option<String> {
        None
    }

    /// Labels such a volume. The default is a host without labels.
    ///
    /// # Errors
    /// When the volume is full.
    fn set_label(&self, _volume: &VolumeId, _data: &str) -> Result<(), HostError> {
        Ok(())
    }

    /// The bytes in a volume; `None` when its pool does not count them.
    fn usage<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>>;

    /// Like [`usage`](Self::usage), but adds up the files where the pool does not count, for a few seconds at most.
    fn measure<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>>;
}

/// A volume by its place. Only one can have it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct VolumeId {
    /// The storage pool.
    pub pool: String,
    /// What it is for.
    pub kind: VolumeKind,
    /// Its name among those of its kind, with the project's where LXD writes that: `default_data`.
    pub name: String,
}

/// What a volume is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum VolumeKind {
    /// The root of a container, with what the image says of itself beside it.
    Container,
    /// What users keep and attach to containers.
    Custom,
    /// An unpacked image, named by its fingerprint. Made by itself for the first container, and removed with the image.
    Image,
}

/// A volume as one member is to have it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredVolume {
    /// Its place.
    pub id: VolumeId,
    /// Tells it from an earlier volume in the same place.
    pub uid: Revision,
    /// How many bytes it may hold; `None` for as many as the pool has.
    pub size: Option<u64>,
}

/// What exists under the name of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObservedVolume {
    /// Whether it is whole. What was only begun, or removed in part, is made anew or removed.
    pub is_made: bool,
    /// Whose it is.
    pub medium: VolumeMedium,
    /// How many bytes it may hold.
    pub size: Option<u64>,
    /// Its snapshots, in the order of their names.
    pub snapshots: Vec<String>,
    /// The latest request for a snapshot, or to restore one, that was fulfilled; 0 before the first. Copies begin with that of
    /// the volume that they are made from.
    pub fulfilled: Revision,
}

/// Whose a volume is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum VolumeMedium {
    /// Made for this very object.
    #[default]
    Ours,
    /// Somebody else's, or an earlier object's: never touched.
    Foreign {
        /// What it is.
        what: String,
        /// What to do.
        hint: String,
    },
}

/// One thing to do with a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum VolumeStep {
    /// Makes it. It appears as a whole or not at all.
    Make(VolumeSource),
    /// Lets it hold as much as is asked for.
    Resize,
    /// Takes over the volume that had this name in the same pool, with its snapshots.
    Rename {
        /// The earlier name.
        from: String,
    },
    /// Keeps how it is now.
    Snapshot {
        /// The snapshot's name.
        name: String,
        /// The request for it, which the volume remembers as [fulfilled](ObservedVolume::fulfilled).
        request: Revision,
    },
    /// Brings back how it was.
    Restore {
        /// The snapshot's name.
        snapshot: String,
        /// The request for it. The volume remembers it together with what comes back, in one step.
        request: Revision,
    },
    /// Replaces all that is in it. Its snapshots stay.
    Rebuild {
        /// The image that it begins anew with, whose files are on this member; `None` for nothing.
        image: Option<Fingerprint>,
        /// The request for it. The volume remembers it together with its new content, in one step.
        request: Revision,
    },
    /// Gives a snapshot another name.
    RenameSnapshot {
        /// Its name so far.
        from: String,
        /// Its name from now on.
        to: String,
    },
    /// Removes a snapshot.
    RemoveSnapshot {
        /// The snapshot's name.
        name: String,
    },
    /// Removes it with its snapshots.
    Remove,
}

/// New files for a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overwrite {
    /// Where they come from; `None` leaves the files, and only fulfils the request.
    pub source: Option<VolumeSource>,
    /// The request, which the volume remembers together with its new files.
    pub request: Revision,
    /// The volume of the same pool that gets the old files; `None` discards them.
    pub keep_as: Option<DesiredVolume>,
}

impl Overwrite {
    /// What a step does to the files of a volume, if it replaces them.
    pub fn of_step(volume: &VolumeId, step: &VolumeStep) -> Option<Self> {
        let (source, request) = match step.clone() {
            VolumeStep::Restore { snapshot, request } => {
                (VolumeSource::Snapshot { of: volume.clone(), snapshot }, request)
            }
            VolumeStep::Rebuild { image, request } => (image.map_or(VolumeSource::Empty, VolumeSource::Image), request),
            _ => return None,
        };
        Some(Self { source: Some(source), request, keep_as: None })
    }
}

/// What a new volume begins with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum VolumeSource {
    /// Nothing.
    Empty,
    /// The root of an image, whose files are on this member.
    Image(Fingerprint),
    /// What is in another volume of this member.
    Volume {
        /// The other one.
        of: VolumeId,
        /// Whether its snapshots come along.
        snapshots: bool,
    },
    /// What was in another volume of this member.
    Snapshot {
        /// The other one.
        of: VolumeId,
        /// The snapshot's name.
        snapshot: String,
    },
}

/// What a pool can do with volumes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VolumeAbilities {
    /// Whether copies and snapshots take neither time nor room.
    pub is_copy_on_write: bool,
    /// Whether the size of a volume can be limited.
    pub has_quotas: bool,
}

impl VolumeKind {
    /// The directory of the pool that has them: LXD's names.
    pub fn folder(self) -> &'static str {
        match self {
            Self::Container => "containers",
            Self::Custom => "custom",
            Self::Image => "images",
        }
    }

    /// The directory of the pool that has their snapshots; images have none.
    pub fn snapshot_folder(self) -> Option<&'static str> {
        match self {
            Self::Container => Some("containers-snapshots"),
            Self::Custom => Some("custom-snapshots"),
            Self::Image => None,
        }
    }
}

impl fmt::Display for VolumeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.pool, self.kind.folder(), self.name)
    }
}

impl VolumeMedium {
    /// Refuses to touch what is somebody else's.
    ///
    /// # Errors
    /// Whose it is, and what to do.
    pub fn refuse(&self, doing: impl Into<String>) -> Result<(), HostError> {
        match self {
            Self::Ours => Ok(()),
            Self::Foreign { what, hint } => {
                Err(HostError::permanent(doing, ReasonCode::VolumeTaken, what).hinting(hint))
            }
        }
    }
}

impl fmt::Display for VolumeStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Make(VolumeSource::Empty) => f.write_str("make it"),
            Self::Make(VolumeSource::Image(image)) => write!(f, "create it from the image {image:.12}"),
            Self::Make(VolumeSource::Volume { of, .. }) => write!(f, "copy it from {of}"),
            Self::Make(VolumeSource::Snapshot { of, snapshot }) => {
                write!(f, "copy it from the snapshot {snapshot} of {of}")
            }
            Self::Resize => f.write_str("change its size"),
            Self::Rename { from } => write!(f, "rename it from {from}"),
            Self::Snapshot { name, .. } => write!(f, "create the snapshot {name}"),
            Self::Restore { snapshot, .. } => write!(f, "restore the snapshot {snapshot}"),
            Self::Rebuild { .. } => f.write_str("rebuild it"),
            Self::RenameSnapshot { from, to } => write!(f, "rename the snapshot {from} to {to}"),
            Self::RemoveSnapshot { name } => write!(f, "remove the snapshot {name}"),
            Self::Remove => f.write_str("remove it"),
        }
    }
}

/// The refusal to use a pool whose driver keeps no volumes.
pub fn no_volumes(pool: &str, driver: &str) -> HostError {
    let cause = format!("storage pools of the driver `{driver}` cannot hold containers, images or volumes yet");
    HostError::permanent(format!("use storage pool `{pool}`"), ReasonCode::VolumesUnsupported, cause)
        .hinting("use a pool of the driver dir, btrfs, zfs or lvm")
}

/// The refusal to limit a volume in a pool that cannot.
pub fn no_quota(doing: impl Into<String>, driver: &str, size: u64) -> HostError {
    let cause = format!("a storage pool of the driver `{driver}` cannot limit a volume to {}", ByteSize(size));
    HostError::permanent(doing, ReasonCode::QuotaUnsupported, cause)
        .hinting("leave `size` out, or keep the volume in a pool of the driver btrfs, zfs or lvm")
}
