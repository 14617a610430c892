//! A pool as those see it who keep something in it: what holds its volumes.

use std::path::Path;

use super::context::pool_mount_point;
use super::record::{Marker, PoolRecord};
use super::{volume_group, zfs};
use seedbed_host::{HostError, no_volumes};
use seedbed_model::ReasonCode;

/// The size of a logical volume when neither it nor its pool names one, as in LXD.
const VOLUME_SIZE: u64 = 10 << 30;

/// What holds the volumes of a pool.
pub enum VolumeStore {
    /// The pool's directory.
    Directory,
    /// The btrfs file system at the pool's directory.
    Btrfs,
    /// A data set of ZFS.
    Zfs {
        /// Its name.
        dataset: String,
    },
    /// A volume group.
    Lvm(LvmMedium),
}

/// The volume group of a pool.
pub struct LvmMedium {
    /// Its name.
    pub group: String,
    /// The name of its thin pool, if it has one.
    pub thin_pool: Option<String>,
    /// The tag that marks what belongs to the pool.
    pub tag: String,
}

/// The token of a pool that is made, and what holds its volumes.
///
/// # Errors
/// When there is none of this name, or its files are not there now: what is looked for in it is not lost.
pub fn find_pool(state: &Path, pool: &str) -> Result<(String, VolumeStore), HostError> {
    let Some(record) = PoolRecord::read(state, pool)?.filter(|record| record.made) else {
        return Err(HostError::transient(
            format!("use storage pool `{pool}`"),
            ReasonCode::PoolMissing,
            "it is not there (yet)",
        ));
    };
    let store = match record.driver.as_str() {
        // Their tools say whether they are there.
        "zfs" => VolumeStore::Zfs { dataset: zfs::pool_name(&record) },
        "lvm" => VolumeStore::Lvm(LvmMedium {
            group: volume_group::vg_name(&record),
            thin_pool: record.keys.value("lvm.thinpool_name").map(str::to_owned),
            tag: volume_group::tag(&record),
        }),
        _ if !Marker::is_of(&pool_mount_point(state, pool), &record) => return Err(not_mounted(pool)),
        "dir" => VolumeStore::Directory,
        "btrfs" => VolumeStore::Btrfs,
        other => return Err(no_volumes(pool, other)),
    };
    Ok((record.token, store))
}

/// The size of a logical volume that names none.
pub fn default_volume_size(state: &Path, pool: &str) -> Result<u64, HostError> {
    Ok(PoolRecord::read(state, pool)?.and_then(|record| record.volume_size).unwrap_or(VOLUME_SIZE))
}

/// The error of a pool that is not mounted, imported or attached.
pub fn not_mounted(pool: &str) -> HostError {
    HostError::transient(format!("use storage pool `{pool}`"), ReasonCode::PoolNotMounted, "it is not mounted (yet)")
}
