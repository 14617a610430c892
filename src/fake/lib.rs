//! A machine in memory whose operations can be made to fail. It is part of the release: `daemon --host fake` runs
//! without root.

mod archives;
mod backups;
mod clock;
mod containers;
mod faults;
#[cfg(test)]
mod fetch_image_tests;
mod files;
mod hardware;
mod images;
mod metadata;
mod network;
mod persisted;
mod programs;
mod replicas;
mod storage;
mod volumes;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use seedbed_host::{Clock, Dirs, Host, HostError, Locks, MemberServices};

pub use backups::{FakeBackups, FakeRepository};
pub use clock::FakeClock;
pub use containers::FakeContainers;
pub use faults::Faults;
pub use hardware::FakeHardware;
pub use images::FakeImages;
pub use network::FakeNetwork;
pub use replicas::FakeReplicas;
pub use storage::FakeStorage;
pub use volumes::FakeVolumes;

/// A machine in memory, with handles to inspect it and to make it fail. It is cheap to clone; clones are the same
/// machine.
#[derive(Clone)]
pub struct FakeHost {
    /// Its pools.
    pub storage: Arc<FakeStorage>,
    /// What is kept in its pools.
    pub volumes: Arc<FakeVolumes>,
    /// Its image files.
    pub images: Arc<FakeImages>,
    /// Its containers.
    pub containers: Arc<FakeContainers>,
    /// Its networks.
    pub network: Arc<FakeNetwork>,
    /// Its clock, which only changes when it is set.
    pub clock: Arc<FakeClock>,
    /// The failures to simulate.
    pub faults: Faults,
    image_locks: Arc<Locks>,
    dirs: Dirs,
}

impl Default for FakeHost {
    fn default() -> Self {
        Self::with(None)
    }
}

impl FakeHost {
    /// An empty machine without files.
    pub fn new() -> Self {
        Self::default()
    }

    /// A machine that keeps its state in files below `state_dir`, so that a restarted daemon finds it again.
    pub fn kept_in(state_dir: &Path) -> Self {
        Self::with(Some(state_dir.to_owned()))
    }

    fn with(persisted: Option<PathBuf>) -> Self {
        let faults = persisted.as_deref().map(Faults::kept_in).unwrap_or_default();
        let (storage, images) = (
            FakeStorage::new(faults.clone(), persisted.as_deref()),
            FakeImages::new(faults.clone(), persisted.as_deref()),
        );
        let (storage, images) = (Arc::new(storage), Arc::new(images));
        let volumes = FakeVolumes::new(faults.clone(), Arc::clone(&storage), Arc::clone(&images), persisted.as_deref());
        Self {
            storage,
            volumes: Arc::new(volumes),
            images,
            containers: Arc::new(FakeContainers::new(faults.clone(), persisted.as_deref())),
            network: Arc::new(FakeNetwork::new(faults.clone(), persisted.as_deref())),
            clock: Arc::new(FakeClock::default()),
            faults,
            image_locks: Arc::default(),
            dirs: Dirs::below(persisted.unwrap_or_else(|| PathBuf::from("/nowhere"))),
        }
    }

    /// The machine as a member without a cluster.
    pub fn member(&self) -> MemberServices {
        MemberServices::alone(self.host())
    }

    /// The machine behind the traits.
    pub fn host(&self) -> Host {
        let clock = Arc::clone(&self.clock) as Arc<dyn Clock>;
        self.host_with(clock)
    }

    /// The machine behind the traits, with the daemon's own clock.
    pub fn host_with(&self, clock: Arc<dyn Clock>) -> Host {
        Host {
            after_step: None,
            storage: Arc::clone(&self.storage) as _,
            volumes: Arc::clone(&self.volumes) as _,
            metadata: Arc::clone(&self.volumes.metadata) as _,
            backups: Arc::new(seedbed_host::backups::NoBackups),
            replicas: Arc::new(seedbed_host::replication::NoReplicas),
            guard: Arc::new(seedbed_host::replication::NoReplicas),
            images: Arc::clone(&self.images) as _,
            image_locks: Arc::clone(&self.image_locks),
            containers: Arc::clone(&self.containers) as _,
            network: Arc::clone(&self.network) as _,
            hardware: Arc::new(FakeHardware),
            clock,
            dirs: self.dirs.clone(),
        }
    }

    /// Makes the next `times` calls of `operation` on the object `name` fail: `storage.make` on `data`.
    pub fn fail(&self, operation: &str, name: &str, times: u32, error: HostError) {
        self.faults.add(operation, name, times, error);
    }

    /// Restarts the machine: mounts, bridges and what runs are gone, data and files are not.
    pub fn reboot(&self) {
        self.storage.reboot();
        self.containers.reboot();
        self.network.reboot();
    }
}
