//! The mark of a volume: an extended attribute that names the object it was made for. Containers can neither read nor
//! write it, and it moves with the volume.

use std::path::Path;

use rustix::fs::{XattrFlags, lgetxattr, lsetxattr};
use serde::{Deserialize, Serialize};

use super::files::sync_names;
use crate::Doing;
use crate::background::in_background;
use seedbed_host::{HostError, IdRange, StepContext};
use seedbed_model::Revision;

/// Attributes of this name only root of the machine itself can see.
const NAME: &str = "trusted.seedbed";

/// What is noted at a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// The object that it was made for.
    pub uid: Revision,
    /// How many bytes it may hold.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size: Option<u64>,
    /// The boot in which an image was unpacked and not yet synced. Only release a5b9871b writes this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unsaved: Option<String>,
    /// The latest request for a snapshot, or to restore one, that was fulfilled.
    #[serde(default, skip_serializing_if = "Revision::is_zero")]
    pub fulfilled: Revision,
    /// Whose its files are.
    #[serde(default)]
    pub owners: Owners,
    /// Whose they are becoming, while they are changed one after the other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub becoming: Option<Owners>,
}

/// Whose the files of a volume are on disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Owners {
    /// They have the numbers that users have in the container. The kernel translates them.
    #[default]
    Inside,
    /// They have these numbers of the machine. The file system cannot translate them.
    Machine(IdRange),
}

impl Mark {
    /// What is noted at a volume; `None` where this daemon's like has noted nothing.
    pub fn read(volume: &Path) -> Option<Self> {
        let mut text = vec![0; 4096];
        let length = lgetxattr(volume, NAME, &mut *text).ok()?;
        serde_json::from_slice(text.get(..length)?).ok()
    }

    /// Notes it.
    pub fn write(&self, volume: &Path) -> Result<(), HostError> {
        let text = serde_json::to_vec(self).map_err(std::io::Error::other).doing("mark", volume)?;
        lsetxattr(volume, NAME, &text, XattrFlags::empty()).doing("mark", volume)
    }

    /// Notes it, and waits for the disk.
    pub async fn save(self, volume: &Path) -> Result<(), HostError> {
        let volume = volume.to_owned();
        let save = move |_: &_| self.write(&volume).and_then(|()| sync_names(&volume));
        in_background(&StepContext::detached(), "saving the mark", save).await
    }
}

/// Whether a directory is a volume of ours.
pub fn is_marked(volume: &Path) -> bool {
    Mark::read(volume).is_some()
}
