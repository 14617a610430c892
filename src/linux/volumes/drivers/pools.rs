//! The driver of each pool of this machine. A driver lives as long as its pool, because it caches what the pool has.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;

use super::driver::{Driver, PoolBackend};
use super::lvm::LvmPool;
use super::tree::TreePool;
use super::zfs::ZfsPool;
use crate::Runner;
use crate::storage::{VolumeStore, find_pool, pool_mount_point};
use crate::volumes::place::VolumePaths;
use seedbed_host::{HostError, VolumeId};

/// The drivers of the pools below a state directory.
pub struct Drivers {
    state: PathBuf,
    runner: Arc<dyn Runner>,
    /// By the name of the pool, with the token that tells it from an earlier pool of that name.
    known: Mutex<BTreeMap<String, (String, Arc<Driver>)>>,
}

impl Drivers {
    /// Those of the pools below `state_dir`. Programs are run through `runner`.
    pub fn new(state_dir: &Path, runner: Arc<dyn Runner>) -> Self {
        Self { state: state_dir.to_owned(), runner, known: Mutex::default() }
    }

    /// The driver of a pool.
    ///
    /// # Errors
    /// When the pool does not exist, or is not mounted.
    pub fn of(&self, pool: &str) -> Result<Arc<Driver>, HostError> {
        let (token, store) = find_pool(&self.state, pool)?;
        let mut known = self.known.lock();
        if let Some((_, driver)) = known.get(pool).filter(|(known, _)| *known == token) {
            return Ok(Arc::clone(driver));
        }
        let (runner, root) = (Arc::clone(&self.runner), pool_mount_point(&self.state, pool));
        let backend = match store {
            VolumeStore::Directory => PoolBackend::Tree(TreePool { runner, root, is_btrfs: false }),
            VolumeStore::Btrfs => PoolBackend::Tree(TreePool { runner, root, is_btrfs: true }),
            VolumeStore::Zfs { dataset } => PoolBackend::Zfs(ZfsPool::new(runner, pool, dataset, token.clone())),
            VolumeStore::Lvm(medium) => PoolBackend::Lvm(LvmPool::new(runner, self.state.clone(), pool, medium)),
        };
        let driver = Arc::new(Driver { runner: Arc::clone(&self.runner), backend });
        known.insert(pool.to_owned(), (token, Arc::clone(&driver)));
        Ok(driver)
    }

    /// Mounts a volume that exists and is not mounted yet.
    pub async fn open(&self, volume: &VolumeId) -> Result<(), HostError> {
        self.of(&volume.pool)?.open(&VolumePaths::of(&self.state, volume)?.main()).await.map(drop)
    }
}
