//! Volumes that begin with the files of another one: copies, and those that had another name. Pure.

use serde::{Deserialize, Serialize};

use crate::custom_volume::VolumeName;
use seedbed_host::{DesiredVolume, VolumeId, VolumeSource, VolumeStep};
use seedbed_model::{Key, Object, Revision};

/// Where the files of a volume come from. It matters until the volume is made.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum VolumeOrigin {
    /// It is a copy.
    Copy {
        /// Of this one.
        of: OtherVolume,
        /// The request for the snapshot that is copied; `None` for the volume as it is.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        snapshot: Option<Revision>,
    },
    /// It had another name in the same pool, and takes over what it had under that.
    Renamed {
        /// What it was.
        from: OtherVolume,
    },
}

/// Another custom volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OtherVolume {
    /// Its key.
    pub key: Key,
    /// Tells it from a later one of the name.
    pub uid: Revision,
}

impl VolumeOrigin {
    /// The volume that it begins with.
    pub fn other(&self) -> &OtherVolume {
        match self {
            Self::Copy { of, .. } => of,
            Self::Renamed { from } => from,
        }
    }

    /// The step that makes the volume of the other one, which stands at `of`. `snapshots` says whether those come along.
    pub fn step(&self, of: VolumeId, snapshots: bool) -> VolumeStep {
        match self {
            Self::Renamed { .. } => VolumeStep::Rename { from: of.name },
            Self::Copy { snapshot: None, .. } => VolumeStep::Make(VolumeSource::Volume { of, snapshots }),
            Self::Copy { snapshot: Some(request), .. } => {
                VolumeStep::Make(VolumeSource::Snapshot { of, snapshot: request.to_string() })
            }
        }
    }
}

impl OtherVolume {
    /// This stored volume.
    pub fn of(volume: &Object) -> Self {
        Self { key: volume.key.clone(), uid: volume.uid }
    }

    /// How its member finds it; `None` when the key is that of no volume.
    pub fn desired(&self) -> Option<DesiredVolume> {
        Some(DesiredVolume { id: VolumeName::of(&self.key)?.id(&self.key.project), uid: self.uid, size: None })
    }
}
