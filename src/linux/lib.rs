//! The real machine. This is the only code that runs programs, speaks netlink, mounts and writes `/etc`.

mod background;
mod bind_mount;
mod clock;
mod confine;
mod containers;
mod failure;
mod files;
mod hardware;
mod images;
#[cfg(test)]
mod lab;
pub mod limits;
mod mounts;
mod namespaces;
mod network;
mod process;
mod process_ids;
pub mod proxy;
mod run;
mod scoped_open;
mod signals;
mod storage;
mod user;
mod volumes;

use std::path::Path;
use std::sync::Arc;

use seedbed_host::{Dirs, Host, HostError};

pub use clock::SystemClock;
pub use confine::{Bounds, confine};
pub use containers::{GUARD_COMMAND, run_guard};
pub use failure::{Doing, disk_full, io_failure};
#[cfg(test)]
pub use run::recorded::Recorded;
pub use run::{Output, RunFuture, Runner, SEARCH_PATH, ToolCommand, Tools, debian_package};
pub use user::User;

/// This machine, with everything kept below `state_dir`.
pub fn host(state_dir: &Path) -> Host {
    host_with(state_dir, Arc::new(Tools))
}

/// Stops the containers of `state_dir` in order, for a halt of the machine. No daemon may run meanwhile.
pub async fn stop_containers(state_dir: &Path) -> Result<(), HostError> {
    let drivers = Arc::new(volumes::Drivers::new(state_dir, Arc::new(Tools)));
    containers::LinuxContainers::new(state_dir, Arc::new(Tools), Arc::default(), drivers).stop_for_halt().await
}

/// This machine with another runner for programs: tests use one that records them and chooses their results.
pub fn host_with(state_dir: &Path, runner: Arc<dyn Runner>) -> Host {
    let kernel = Arc::<network::Kernel>::default();
    let drivers = Arc::new(volumes::Drivers::new(state_dir, Arc::clone(&runner)));
    let users = Arc::new(containers::RunningContainers { state: state_dir.to_owned(), runner: Arc::clone(&runner) });
    let volumes = Arc::new(volumes::LinuxVolumes::new(state_dir, Arc::clone(&drivers), users));
    Host {
        storage: Arc::new(storage::LinuxStorage::new(state_dir, Arc::clone(&runner))),
        backups: Arc::new(volumes::LinuxBackups(Arc::clone(&volumes))),
        replicas: Arc::new(volumes::LinuxReplicas::new(Arc::clone(&volumes))),
        guard: Arc::new(containers::LinuxGuard {
            state: state_dir.to_owned(),
            runner: Arc::clone(&runner),
            kernel: Arc::clone(&kernel),
        }),
        volumes,
        metadata: Arc::new(volumes::LinuxMetadata::new(state_dir)),
        images: Arc::new(images::LinuxImages::new(state_dir)),
        image_locks: Arc::default(),
        containers: Arc::new(containers::LinuxContainers::new(
            state_dir,
            Arc::clone(&runner),
            Arc::clone(&kernel),
            drivers,
        )),
        hardware: Arc::new(hardware::LinuxHardware::new("/", Arc::clone(&runner))),
        network: Arc::new(network::LinuxNetwork::new(state_dir, runner, kernel)),
        clock: Arc::new(SystemClock),
        dirs: Dirs::below(state_dir),
        after_step: None,
    }
}
