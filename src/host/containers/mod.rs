//! The container operations of one machine, for the actuator of instances and for the requests of clients.

mod desired;
mod device_changes;
mod direct_nic;
mod execution;
mod files;
mod id_mapping;
mod id_range;
mod limits;
mod nic;
mod nic_filter;
mod observed;
mod proxy;
mod proxy_address;
mod settings;
mod start_options;

use std::time::Duration;

use tokio::sync::mpsc;

use super::{ByteSink, ByteStream, Disturbance, HostFuture, VolumeId};

pub use desired::{Bandwidth, ContainerStep, DesiredContainer, Device, Disk, DiskSource};
pub use device_changes::DeviceChanges;
pub use direct_nic::{DirectNic, NicConnection, RoutedFamily};
pub use execution::{ExecRequest, Execution, ExecutionControl, TerminalSize};
pub use files::{FileAttributes, FoundContent, FoundFile, NewContent, NewFile};
pub use id_mapping::{IdMap, IdMapping};
pub use id_range::IdRange;
pub use limits::{Cpus, LimitError, Limits, Memory};
pub use nic::Nic;
pub use nic_filter::NicFilter;
pub use observed::{
    ContainerEntry, ContainerLog, ContainerMedium, ContainerState, Ending, Engine, MemoryUse, ObservedContainer, Power,
};
pub use observed::{ContainerUsage, FileSystemUsage, Stability};
pub use proxy::{Account, Proxy, ProxyMode};
pub use proxy_address::{NoProxyAddress, Protocol, ProxyAddress, ProxySocket};
pub use settings::{ContainerSettings, GuestData, GuestSocket, HaltPolicy};
pub use start_options::{DeviceNode, DeviceQuery, StartOptions};

/// The containers of one machine. Their roots are [volumes](super::Volumes), which are made before and removed after them.
///
/// Containers outlive the daemon, even when it is killed. The next daemon finds them by name.
pub trait Containers: Send + Sync {
    /// The container engine, or the tools that are missing for it.
    fn engine(&self) -> HostFuture<'_, Engine>;

    /// Every container on the machine, whichever instance owns it, ordered by name.
    fn list(&self) -> HostFuture<'_, Vec<ContainerEntry>>;

    /// The observed state, compared with the desired one; `None` when no container has this name.
    fn observe<'a>(&'a self, container: &'a DesiredContainer) -> HostFuture<'a, Option<ObservedContainer>>;

    /// Does one step. Doing it again after a crash is harmless.
    fn act<'a>(&'a self, container: &'a DesiredContainer, step: &'a ContainerStep) -> HostFuture<'a, ()>;

    /// The power state, resource usage and interfaces of a container.
    fn state<'a>(&'a self, name: &'a str) -> HostFuture<'a, ContainerState>;

    /// The power state alone, which costs less than [`state`](Self::state).
    fn power_of<'a>(&'a self, name: &'a str) -> HostFuture<'a, Power>;

    /// Whether the host has frozen a container for work of its own, such as a copy of its files.
    fn is_paused(&self, name: &str) -> bool;

    /// Runs a program in a running container.
    fn exec<'a>(&'a self, name: &'a str, program: &'a ExecRequest) -> HostFuture<'a, Execution>;

    /// Opens a TCP connection to a port of a running container, from within its own network.
    fn connect<'a>(&'a self, name: &'a str, port: u16) -> HostFuture<'a, (ByteStream, ByteSink)>;

    /// Attaches to the console of a running container. It ends when the container does, or with a signal.
    fn console<'a>(&'a self, name: &'a str, size: TerminalSize) -> HostFuture<'a, Execution>;

    /// The latest part of a log, oldest first; empty where nothing was written.
    fn log<'a>(&'a self, name: &'a str, log: ContainerLog) -> HostFuture<'a, Vec<u8>>;

    /// Empties a log.
    fn clear_log<'a>(&'a self, name: &'a str, log: ContainerLog) -> HostFuture<'a, ()>;

    /// Reads a file, link or directory of a container, running or not. Links are resolved inside the container, and
    /// one in the last component is returned instead of followed.
    fn read_file<'a>(&'a self, name: &'a str, path: &'a str) -> HostFuture<'a, FoundFile>;

    /// Creates or overwrites a file, link or directory of a container, running or not. Its parent must exist. Links are
    /// resolved inside the container. One in the last component is followed for a file, and replaced by a new link.
    fn write_file<'a>(&'a self, name: &'a str, path: &'a str, file: NewFile) -> HostFuture<'a, ()>;

    /// The same for a client. A host that mounts disks refuses the path of one that is not mounted now.
    fn push_file<'a>(&'a self, name: &'a str, path: &'a str, file: NewFile) -> HostFuture<'a, ()> {
        self.write_file(name, path, file)
    }

    /// Removes a file, a link or an empty directory of the container, running or not.
    fn delete_file<'a>(&'a self, name: &'a str, path: &'a str) -> HostFuture<'a, ()>;

    /// Whether [`serve_sftp`](Self::serve_sftp) answers.
    fn has_sftp(&self) -> bool;

    /// Answers SFTP requests for the files of a container, running or not, until they end. No link leads out of it.
    fn serve_sftp<'a>(&'a self, name: &'a str, requests: ByteStream, replies: ByteSink) -> HostFuture<'a, ()>;

    /// The resource usage of a container; `None` when it is stopped, or the machine does not measure it.
    fn usage<'a>(&'a self, name: &'a str) -> HostFuture<'a, Option<ContainerUsage>>;

    /// Waits until a container has ended, so that it should be observed at once.
    fn disturbed(&self) -> Disturbance<'_>;

    /// The desired state that a container was last configured with; `None` when it has none.
    fn configured(&self, name: &str) -> Option<DesiredContainer>;

    /// How long a container gets to shut down before it is killed: `boot.host_shutdown_timeout`.
    fn shutdown_timeout(&self, name: &str) -> Duration;

    /// Whether this interface of the machine was moved into a container.
    fn has_taken(&self, interface: &str) -> bool;

    /// The names of the running containers that have a volume.
    fn users_of(&self, volume: &VolumeId) -> Vec<String>;

    /// Refuses the move of a volume that a container can write to, although its disk was removed.
    fn refuse_lingering_user<'a>(&'a self, _volume: &'a VolumeId) -> HostFuture<'a, ()> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// The guest API sockets of all containers that run now or start later. Only the first call gets them.
    fn guest_sockets(&self) -> Option<mpsc::UnboundedReceiver<GuestSocket>>;

    /// Whether the machine has booted, or its containers were stopped as for a halt, since [`finish_boot`](Self::finish_boot).
    fn has_booted(&self) -> bool;

    /// Records that the member has tried to bring back everything that it had before the boot.
    fn finish_boot(&self);

    /// How well a container stays up.
    fn stability(&self, name: &str) -> Stability;

    /// Fails if this machine could start no container at all.
    fn check_machine(&self) -> HostFuture<'_, ()> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Stops all containers in order, for a halt of the machine.
    fn halt(&self) -> HostFuture<'_, ()> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Fails for settings with which this machine would refuse to start a container. It changes nothing.
    fn check_start(&self, _container: &DesiredContainer) -> Result<(), crate::HostError> {
        Ok(())
    }
}
