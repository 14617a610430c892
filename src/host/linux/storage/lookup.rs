//! A pool as those see it who keep something in it: where it is, and which driver made it.

use std::path::Path;

use super::context::pool_mount_point;
use super::record::{Marker, PoolRecord};
use crate::host::HostError;

/// The driver of a pool that stands where it belongs.
///
/// # Errors
/// When there is none of this name, or its files are not there now: what is looked for in it is not lost.
pub fn pool_driver(state: &Path, pool: &str) -> Result<String, HostError> {
    let doing = format!("use storage pool `{pool}`");
    match PoolRecord::read(state, pool)?.filter(|record| record.made) {
        None => Err(HostError::passing(doing, "PoolMissing", "it is not there (yet)")),
        // Those that are known by name have no files of ours.
        Some(record) if matches!(record.driver.as_str(), "zfs" | "lvm") => Ok(record.driver),
        Some(record) if Marker::is_of(&pool_mount_point(state, pool), &record) => Ok(record.driver),
        Some(_) => Err(HostError::passing(doing, "PoolNotMounted", "it is not mounted (yet)")),
    }
}
