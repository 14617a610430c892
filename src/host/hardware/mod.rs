//! The hardware of one machine and its load, as LXD's `GET /1.0/resources` shows them. The fields have LXD's names.
//! What a machine does not tell is empty or missing.

mod cards;
mod disks;
mod memory;
mod processors;
mod system;

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::Serialize;

use super::HostFuture;
use seedbed_model::DiskSpace;

pub use cards::{Card, Cards, DrmDevice, Gpu, NetworkCard, NetworkPort, NvidiaDevice, PciDevice, VirtualFunctions};
pub use disks::{Disks, Partition, PhysicalDisk};
pub use memory::{MemoryNode, MemoryResources};
pub use processors::{Core, CpuCache, CpuSocket, Processors, Thread};
pub use system::{Chassis, Firmware, Motherboard, SystemResources, SystemType};

/// Reads the hardware of one machine and its load.
pub trait Hardware: Send + Sync {
    /// The hardware.
    fn resources(&self) -> HostFuture<'_, Resources>;

    /// The load.
    fn load(&self) -> HostFuture<'_, SystemLoad>;

    /// The space of the file system that has this path.
    fn disk_space(&self, path: PathBuf) -> HostFuture<'_, DiskSpace>;

    /// Whether the machine has the hierarchy of cgroup v1 that old versions of systemd need.
    fn has_cgroup_v1(&self) -> bool;
}

/// The hardware of a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Resources {
    /// Its processors.
    pub cpu: Processors,
    /// Its memory.
    pub memory: MemoryResources,
    /// Its graphics cards.
    pub gpu: Cards<Gpu>,
    /// Its network cards.
    pub network: Cards<NetworkCard>,
    /// Its disks.
    pub storage: Disks,
    /// The machine as a product.
    pub system: SystemResources,
}

/// The load of a machine, as sysinfo(2) tells it.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct SystemLoad {
    /// The time since its start, in seconds.
    pub uptime: u64,
    /// The average number of threads that run or wait, over 1, 5 and 15 minutes.
    pub load_averages: Vec<f64>,
    /// The memory that the kernel can use, in bytes.
    pub total_ram: u64,
    /// Unused memory, in bytes.
    pub free_ram: u64,
    /// Memory that processes share, in bytes.
    pub shared_ram: u64,
    /// Buffers of the kernel, in bytes.
    pub buffered_ram: u64,
    /// The size of the swap space, in bytes.
    pub total_swap: u64,
    /// Unused swap space, in bytes.
    pub free_swap: u64,
    /// The number of threads.
    pub processes: u64,
}
