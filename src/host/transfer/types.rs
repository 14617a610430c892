//! What is asked of a machine when a volume leaves it or comes to it.

use std::fmt;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::archive::{Compressor, Section};
use crate::{ByteStream, HostError, HostFuture, ImageMetadata, NoSource};
use seedbed_model::{Key, ReasonCode, Revision};

/// Where the files of a volume come from when they are not on its machine. Such a volume is never made in another way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Transfer {
    /// From the member that had the same object before.
    Move,
    /// From another object, on another member.
    Copy(RemoteVolume),
    /// From a backup that a client has sent to this member.
    Backup {
        /// Its name among the [`BackupFiles`](super::BackupFiles).
        file: String,
        /// Where the volume and its snapshots stand in it. The snapshots are numbered from 1.
        sections: Vec<Section>,
    },
}

/// The volume of an object on another member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemoteVolume {
    /// The instance or custom volume.
    pub of: Key,
    /// Tells it from a later one of the name.
    pub uid: Revision,
    /// What is wanted of it.
    pub part: VolumePart,
}

/// What is taken of a volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum VolumePart {
    /// The volume as it is.
    Alone,
    /// The same with its snapshots.
    WithSnapshots,
    /// The snapshot that was made for this request.
    Snapshot(Revision),
}

/// How a volume is read while a container may run with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportMode {
    /// While the container may write.
    Live,
    /// As it is at one moment.
    Consistent,
}

/// The volumes of other members.
pub trait VolumePeers: Send + Sync {
    /// The output of [`send_volume`](super::send_volume) on a member that has the volume.
    fn open<'a>(&'a self, volume: &'a RemoteVolume) -> HostFuture<'a, ByteStream>;
}

impl VolumePeers for NoSource {
    fn open<'a>(&'a self, volume: &'a RemoteVolume) -> HostFuture<'a, ByteStream> {
        let doing = format!("get the files of {}", volume.of);
        Box::pin(async move { Err(HostError::transient(doing, ReasonCode::SourceMissing, "there is no other member")) })
    }
}

/// An archive to be made of a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct VolumeExport {
    /// Files that come first, with their texts.
    pub texts: Vec<(PathBuf, String)>,
    /// What follows, in this order.
    pub sections: Vec<Section>,
    /// Makes it an image that says this of itself, with the templates and the other properties of the volume's own image.
    pub image: Option<ImageMetadata>,
    /// The files of a root that are left out, by their paths in the container.
    pub left_out: Vec<PathBuf>,
    /// How it is compressed.
    pub compressor: Compressor,
    /// Whether it fails when a container runs with the volume, and could write in the middle.
    pub must_be_unused: bool,
}

/// An archive that a volume is made of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeImport {
    /// What it must have: the volume once, and any snapshots.
    pub sections: Vec<Section>,
    /// See [`ObservedVolume::fulfilled`](crate::ObservedVolume::fulfilled).
    pub fulfilled: Revision,
    /// How large it may be when it is unpacked.
    pub bytes_max: u64,
}

/// The refusal of an archive.
pub fn bad_archive(cause: impl fmt::Display) -> HostError {
    HostError::permanent("unpack the archive", ReasonCode::BadArchive, cause)
        .hinting("export it again where it came from")
}

impl fmt::Display for Transfer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Move => f.write_str("get it from its last member"),
            Self::Copy(volume) => write!(f, "copy it from {} on another member", volume.of),
            Self::Backup { .. } => f.write_str("unpack it from the backup"),
        }
    }
}
