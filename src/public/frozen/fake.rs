//! The simulated machine, as a released host.

use std::path::Path;
use std::sync::Arc;

use seedbed_fake::{FakeClock, FakeContainers, FakeImages, FakeNetwork, FakeStorage, FakeVolumes, Faults};
use seedbed_host::released::Host;
use seedbed_host::{Clock, HostError, MemberServices};

/// A machine in memory, with handles to inspect it and to make it fail. Clones are the same machine.
#[derive(Clone)]
pub struct FakeHost {
    /// The storage pools.
    pub storage: Arc<FakeStorage>,
    /// The volumes in the pools.
    pub volumes: Arc<FakeVolumes>,
    /// The image files.
    pub images: Arc<FakeImages>,
    /// The containers.
    pub containers: Arc<FakeContainers>,
    /// The networks.
    pub network: Arc<FakeNetwork>,
    /// The clock, which only changes when it is set.
    pub clock: Arc<FakeClock>,
    /// The failures to simulate.
    pub faults: Faults,
    /// Holds the private fields.
    created: seedbed_fake::FakeHost,
}

impl Default for FakeHost {
    fn default() -> Self {
        Self::new()
    }
}

impl FakeHost {
    /// An empty machine without files.
    pub fn new() -> Self {
        Self::of(seedbed_fake::FakeHost::new())
    }

    /// A machine that keeps its state in files below `state_dir`.
    pub fn kept_in(state_dir: &Path) -> Self {
        Self::of(seedbed_fake::FakeHost::kept_in(state_dir))
    }

    /// The machine as an argument for actuators.
    pub fn host(&self) -> Host {
        self.current().member().into()
    }

    /// The machine as an argument for actuators, with another clock.
    pub fn host_with(&self, clock: Arc<dyn Clock>) -> Host {
        MemberServices::alone(self.current().host_with(clock)).into()
    }

    /// Makes the next `times` calls of `operation` on the object `name` fail: `storage.make` on `data`.
    pub fn fail(&self, operation: &str, name: &str, times: u32, error: HostError) {
        self.current().fail(operation, name, times, error);
    }

    /// Restarts the machine: mounts, bridges and processes are gone, files are not.
    pub fn reboot(&self) {
        self.current().reboot();
    }

    /// Removes all simulated failures.
    pub fn mend(&self) {
        self.current().mend();
    }

    fn of(created: seedbed_fake::FakeHost) -> Self {
        let seedbed_fake::FakeHost { storage, volumes, images, containers, network, clock, faults, .. } =
            created.clone();
        Self { storage, volumes, images, containers, network, clock, faults, created }
    }

    /// A program may have replaced any public field.
    fn current(&self) -> seedbed_fake::FakeHost {
        let Self { storage, volumes, images, containers, network, clock, faults, created: mut it } = self.clone();
        (it.storage, it.volumes, it.images, it.containers) = (storage, volumes, images, containers);
        (it.network, it.clock, it.faults) = (network, clock, faults);
        it
    }
}
