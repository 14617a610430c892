//! The id of the data in a volume, as an extended attribute beside its mark. It travels with renames and into replicas.

use std::path::Path;

use rustix::fs::{XattrFlags, lgetxattr, lremovexattr, lsetxattr};

use crate::Doing;
use seedbed_host::HostError;

const NAME: &str = "trusted.seedbed.data";

pub fn read(volume: &Path) -> Option<String> {
    let mut text = [0; 64];
    let length = lgetxattr(volume, NAME, &mut text[..]).ok()?;
    String::from_utf8(text.get(..length)?.to_vec()).ok()
}

pub fn write(volume: &Path, data: &str) -> Result<(), HostError> {
    lsetxattr(volume, NAME, data.as_bytes(), XattrFlags::empty()).doing("label", volume)
}

/// Removes the label that a copy has got from its original.
pub fn remove(volume: &Path) -> Result<(), HostError> {
    read(volume).map_or(Ok(()), |_| lremovexattr(volume, NAME).doing("remove the label of", volume))
}
