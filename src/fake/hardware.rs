//! The hardware of a fake machine: a small server, which never changes.

use std::path::PathBuf;

use seedbed_host::hardware::{
    Card, Cards, Core, CpuSocket, Disks, Hardware, MemoryResources, NetworkCard, NetworkPort, PciDevice, PhysicalDisk,
    Processors, Resources, SystemLoad, SystemResources, SystemType, Thread,
};
use seedbed_host::{HostFuture, Mac};
use seedbed_model::DiskSpace;

const CORES: u64 = 4;
const MEMORY_BYTES: u64 = 8 << 30;
const USED_BYTES: u64 = 1 << 30;
const DISK_BYTES: u64 = 100 << 30;

/// The hardware of a fake machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct FakeHardware;

impl Hardware for FakeHardware {
    fn resources(&self) -> HostFuture<'_, Resources> {
        let resources = Resources {
            cpu: processors(),
            memory: MemoryResources { used: USED_BYTES, total: MEMORY_BYTES, ..MemoryResources::default() },
            gpu: Cards::default(),
            network: Cards { cards: vec![network_card()], total: 1 },
            storage: Disks { disks: vec![disk(), small_disk()], total: 2 },
            system: SystemResources {
                vendor: "Seedbed".to_owned(),
                product: "fake machine".to_owned(),
                kind: SystemType::VirtualMachine,
                ..SystemResources::default()
            },
        };
        Box::pin(std::future::ready(Ok(resources)))
    }

    fn disk_space(&self, _: PathBuf) -> HostFuture<'_, DiskSpace> {
        Box::pin(std::future::ready(Ok(DiskSpace {
            available_bytes: DISK_BYTES - USED_BYTES,
            total_bytes: DISK_BYTES,
        })))
    }

    fn has_cgroup_v1(&self) -> bool {
        false
    }

    fn load(&self) -> HostFuture<'_, SystemLoad> {
        let load = SystemLoad {
            uptime: 60,
            load_averages: vec![0.0; 3],
            total_ram: MEMORY_BYTES,
            free_ram: MEMORY_BYTES - USED_BYTES,
            processes: 1,
            ..SystemLoad::default()
        };
        Box::pin(std::future::ready(Ok(load)))
    }
}

fn processors() -> Processors {
    let core =
        |core| Core { core, threads: vec![Thread { id: core, online: true, ..Thread::default() }], ..Core::default() };
    let socket =
        CpuSocket { name: "fake processor".to_owned(), cores: (0..CORES).map(core).collect(), ..CpuSocket::default() };
    Processors { architecture: std::env::consts::ARCH.to_owned(), sockets: vec![socket], total: CORES }
}

fn network_card() -> Card<NetworkCard> {
    let port = NetworkPort {
        id: "eth0".to_owned(),
        address: Mac([0x00, 0x16, 0x3e, 0, 0, 1]).to_string(),
        protocol: "ethernet".to_owned(),
        link_detected: true,
        ..NetworkPort::default()
    };
    let details = NetworkCard { ports: vec![port], ..NetworkCard::default() };
    Card { device: PciDevice::default(), details, sriov: None }
}

fn disk() -> PhysicalDisk {
    PhysicalDisk {
        id: "vda".to_owned(),
        device: "254:0".to_owned(),
        kind: "virtio".to_owned(),
        size: DISK_BYTES,
        block_size: 512,
        ..PhysicalDisk::default()
    }
}

fn small_disk() -> PhysicalDisk {
    PhysicalDisk { id: "vdb".to_owned(), device: "254:16".to_owned(), size: DISK_BYTES / 5, ..disk() }
}
