//! Storage pools in memory, with the same states as real ones.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::{Faults, persisted};
use seedbed_host::{
    BTRFS_MOUNT_OPTIONS, DesiredPool, Disturbance, DriverState, HostError, HostFuture, ObservedPool, PoolMedium,
    PoolStep, PoolUsage, Storage, VolumeId,
};
use seedbed_model::{ByteSize, Config, ReasonCode, Revision, decode};

/// The pools of a fake machine.
pub struct FakeStorage {
    faults: Faults,
    file: Option<PathBuf>,
    pools: Mutex<Pools>,
    disturbance: Notify,
}

type Pools = BTreeMap<String, FakePool>;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct FakePool {
    uid: Revision,
    #[serde(default)]
    driver: String,
    observed: ObservedPool,
}

const SUBDIRECTORIES: [&str; 2] = ["containers", "custom"];
const DEFAULT_SIZE: ByteSize = ByteSize::gib(5);

impl FakeStorage {
    /// A machine without pools, or with those of a file below `persisted`.
    pub fn new(faults: Faults, persisted: Option<&Path>) -> Self {
        let file = persisted.map(|dir| dir.join("fake-storage.json"));
        let text = file.as_deref().and_then(|file| std::fs::read_to_string(file).ok());
        let pools = text.and_then(|text| decode::text(&text).ok()).unwrap_or_default();
        Self { faults, file, pools: Mutex::new(pools), disturbance: Notify::new() }
    }

    /// The state of a pool.
    pub fn observed(&self, name: &str) -> Option<ObservedPool> {
        self.pools().get(name).map(|pool| pool.observed.clone())
    }

    /// Changes the state of a pool behind the daemon's back.
    pub fn disturb(&self, name: &str, change: impl FnOnce(&mut ObservedPool)) {
        if let Some(pool) = self.pools().get_mut(name) {
            change(&mut pool.observed);
        }
        self.disturbance.notify_one();
    }

    /// The driver of an existing pool.
    pub fn driver(&self, name: &str) -> Option<String> {
        self.pools().get(name).filter(|pool| pool.observed.mounted).map(|pool| pool.driver.clone())
    }

    /// Has a volume stand in its pool, or not any more.
    pub(super) fn hold(&self, volume: &VolumeId, is_there: bool) -> Result<(), HostError> {
        let mut pools = self.pools();
        let Some(FakePool { observed, .. }) = pools.get_mut(&volume.pool) else { return Ok(()) };
        let name = format!("{}/{}", volume.kind.folder(), volume.name);
        match (observed.volumes.binary_search(&name), is_there) {
            (Ok(at), false) => drop(observed.volumes.remove(at)),
            (Err(at), true) => observed.volumes.insert(at, name),
            _ => return Ok(()),
        }
        self.keep(&pools)
    }

    /// Simulates a restart of the machine: the mounts of pools are lost.
    pub fn reboot(&self) {
        for pool in self.pools().values_mut().filter(|pool| pool.observed.medium == PoolMedium::Ours) {
            pool.observed.mounted = false;
        }
    }

    fn pools(&self) -> MutexGuard<'_, Pools> {
        self.pools.lock()
    }

    fn observe_now(&self, desired: &DesiredPool) -> Result<Option<ObservedPool>, HostError> {
        self.faults.check("storage.look", &desired.name)?;
        Ok(self.pools().get(&desired.name).map(|pool| {
            let mut observed = pool.observed.clone();
            if pool.uid != desired.uid && observed.medium == PoolMedium::Ours {
                observed.medium = PoolMedium::Leftover;
            }
            observed
        }))
    }

    fn act_now(&self, desired: &DesiredPool, step: &PoolStep) -> Result<(), HostError> {
        self.faults.check(&format!("storage.{}", operation(step)), &desired.name)?;
        let mut pools = self.pools();
        match step {
            PoolStep::Make => {
                free_source(&pools, desired)?;
                let observed = made(desired)?;
                pools.insert(
                    desired.name.clone(),
                    FakePool { uid: desired.uid, driver: desired.driver.clone(), observed },
                );
            }
            PoolStep::Remove | PoolStep::Adopt => {
                let volumes = pools.get(&desired.name).map(|pool| pool.observed.volumes.clone()).unwrap_or_default();
                if let Some(first) = volumes.first() {
                    let doing = format!("remove storage pool `{}`", desired.name);
                    return Err(HostError::permanent(
                        doing,
                        ReasonCode::PoolInUse,
                        format!("it still holds `{first}`"),
                    ));
                }
                if *step == PoolStep::Remove {
                    pools.remove(&desired.name);
                } else if let Some(pool) = pools.get_mut(&desired.name) {
                    pool.uid = desired.uid;
                }
            }
            step => {
                if let Some(pool) = pools.get_mut(&desired.name) {
                    change(&mut pool.observed, step);
                }
            }
        }
        self.keep(&pools)
    }

    fn keep(&self, pools: &Pools) -> Result<(), HostError> {
        let Some(file) = &self.file else { return Ok(()) };
        let failed =
            |cause: String| HostError::transient(format!("write `{}`", file.display()), ReasonCode::Unwritable, cause);
        let text = serde_json::to_string(pools).map_err(|cause| failed(cause.to_string()))?;
        persisted::replace(file, text.as_bytes()).map_err(|cause| failed(cause.to_string()))
    }
}

fn free_source(pools: &Pools, desired: &DesiredPool) -> Result<(), HostError> {
    let Some(source) = desired.config.value("source") else { return Ok(()) };
    let others = pools.iter().filter(|(name, _)| **name != desired.name);
    let mut users = others.filter(|(_, pool)| pool.observed.keys.value("source") == Some(source));
    match users.next() {
        None => Ok(()),
        Some((other, _)) => {
            let cause = format!("`{source}` is the storage pool `{other}`");
            Err(HostError::permanent(format!("create storage pool `{}`", desired.name), ReasonCode::SourceInUse, cause)
                .hinting("choose another source"))
        }
    }
}

fn made(desired: &DesiredPool) -> Result<ObservedPool, HostError> {
    let failed =
        |cause| HostError::permanent(format!("create storage pool `{}`", desired.name), ReasonCode::InvalidSize, cause);
    let size = desired.config.value("size").map(str::parse::<ByteSize>).transpose().map_err(failed)?;
    let given = desired.config.value("source");
    let mut keys = Config::default();
    let source = given.map_or_else(|| format!("/fake/storage-pools/{}", desired.name), str::to_owned);
    keys.insert("source".to_owned(), source);
    if let Some(given) = given {
        keys.insert("volatile.initial_source".to_owned(), given.to_owned());
    }
    let named = match desired.driver.as_str() {
        "zfs" => Some("zfs.pool_name"),
        "lvm" => Some("lvm.vg_name"),
        _ => None,
    };
    if let Some(key) = named {
        keys.insert(key.to_owned(), desired.config.value(key).unwrap_or(&desired.name).to_owned());
    }
    let is_loop = desired.driver != "dir" && given.is_none();
    let options = desired.config.value("btrfs.mount_options").unwrap_or(BTRFS_MOUNT_OPTIONS);
    Ok(ObservedPool {
        medium: PoolMedium::Ours,
        recorded: true,
        keys,
        size: is_loop.then_some(size.unwrap_or(DEFAULT_SIZE).0),
        mounted: true,
        mount_options: (desired.driver == "btrfs").then(|| options.to_owned()),
        missing: SUBDIRECTORIES.map(str::to_owned).to_vec(),
        volumes: Vec::new(),
    })
}

fn change(observed: &mut ObservedPool, step: &PoolStep) {
    match step {
        PoolStep::Mount => {
            observed.mounted = true;
            observed.missing.clear();
        }
        PoolStep::Remount { options } => observed.mount_options = Some(options.clone()),
        PoolStep::Grow { to, .. } => observed.size = Some(*to),
        PoolStep::Furnish => observed.missing.clear(),
        PoolStep::Make | PoolStep::Adopt | PoolStep::Remove => {}
    }
}

/// The name of a step in [`FakeHost::fail`](super::FakeHost::fail): `storage.make`.
fn operation(step: &PoolStep) -> &'static str {
    match step {
        PoolStep::Make => "make",
        PoolStep::Mount => "mount",
        PoolStep::Remount { .. } => "remount",
        PoolStep::Grow { .. } => "grow",
        PoolStep::Furnish => "furnish",
        PoolStep::Adopt => "adopt",
        PoolStep::Remove => "remove",
    }
}

impl Storage for FakeStorage {
    fn drivers(&self) -> HostFuture<'_, Vec<DriverState>> {
        let known = ["dir", "btrfs", "zfs", "lvm"];
        let state = |name: &str| DriverState { name: name.to_owned(), version: "fake".to_owned(), missing: None };
        Box::pin(std::future::ready(Ok(known.map(state).to_vec())))
    }

    fn observe<'a>(&'a self, pool: &'a DesiredPool) -> HostFuture<'a, Option<ObservedPool>> {
        Box::pin(async move { self.observe_now(pool) })
    }

    fn judge<'a>(&'a self, pool: &'a DesiredPool) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.faults.check("storage.judge", &pool.name)?;
            free_source(&self.pools(), pool)
        })
    }

    fn act<'a>(&'a self, pool: &'a DesiredPool, step: &'a PoolStep) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.faults.pause(&format!("storage.{}", operation(step)), &pool.name).await;
            self.act_now(pool, step)
        })
    }

    fn usage<'a>(&'a self, pool: &'a DesiredPool) -> HostFuture<'a, PoolUsage> {
        let total = self.observed(&pool.name).and_then(|observed| observed.size).unwrap_or(DEFAULT_SIZE.0);
        let usage = PoolUsage { used: 0, total, inodes_used: 0, inodes_total: 0 };
        Box::pin(async move { self.faults.check("storage.usage", &pool.name).map(|()| usage) })
    }

    fn disturbed(&self) -> Disturbance<'_> {
        Box::pin(self.disturbance.notified())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn desired() -> DesiredPool {
        DesiredPool { name: "data".to_owned(), uid: Revision(7), driver: "btrfs".to_owned(), config: Config::default() }
    }

    #[tokio::test]
    async fn pools_survive_a_restart() {
        let dir = tempfile::tempdir().expect("a directory");
        let storage = FakeStorage::new(Faults::default(), Some(dir.path()));
        storage.act(&desired(), &PoolStep::Make).await.expect("made");
        let before = storage.observe(&desired()).await.expect("seen");
        let again = FakeStorage::new(Faults::default(), Some(dir.path()));
        assert_eq!(again.observe(&desired()).await.expect("seen"), before);
        assert!(before.is_some());
        again.act(&desired(), &PoolStep::Remove).await.expect("removed");
        let last = FakeStorage::new(Faults::default(), Some(dir.path()));
        assert_eq!(last.observe(&desired()).await.expect("seen"), None);
    }

    #[tokio::test]
    async fn a_pool_that_holds_something_is_not_removed() {
        let storage = FakeStorage::new(Faults::default(), None);
        storage.act(&desired(), &PoolStep::Make).await.expect("made");
        storage.disturb("data", |observed| observed.volumes.push("custom/v1".to_owned()));
        let error = storage.act(&desired(), &PoolStep::Remove).await.expect_err("refused");
        assert_eq!(error.reason, "PoolInUse");
    }

    #[tokio::test]
    async fn a_failure_happens_the_given_number_of_times() {
        let faults = Faults::default();
        let storage = FakeStorage::new(faults.clone(), None);
        faults.add("storage.make", Faults::ANY, 2, HostError::passing("make it", "DiskFull", "no space"));
        for _ in 0..2 {
            assert!(storage.act(&desired(), &PoolStep::Make).await.is_err());
        }
        storage.act(&desired(), &PoolStep::Make).await.expect("made");
    }
}
