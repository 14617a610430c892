//! Reads memory and load from `/proc` and `/sys/devices/system`.

use std::collections::BTreeMap;

use super::entry::KernelFile;
use seedbed_host::hardware::{MemoryNode, MemoryResources, SystemLoad};
use seedbed_model::CollectMap as _;

/// The memory of the machine.
pub fn memory(top: &KernelFile) -> MemoryResources {
    let info = MemoryInfo::read(top, "proc/meminfo");
    let system = top.at("sys/devices/system");
    let block_size = u64::from_str_radix(&system.text("memory/block_size_bytes"), 16).unwrap_or_default();
    let hugepages_size = info.get("Hugepagesize");
    let total = installed(&system.at("memory"), block_size).unwrap_or_else(|| info.get("MemTotal"));
    let unused: u64 = ["MemFree", "Cached", "Buffers"].map(|key| info.get(key)).iter().sum();
    let nodes = system.at("node").numbered("node").into_iter().map(|(numa_node, node)| {
        let info = MemoryInfo::read(&node, "meminfo");
        MemoryNode {
            numa_node,
            hugepages_used: info.hugepages_used() * hugepages_size,
            hugepages_total: info.get("HugePages_Total") * hugepages_size,
            used: info.get("MemUsed"),
            total: installed(&node, block_size).unwrap_or_else(|| info.get("MemTotal")),
        }
    });
    MemoryResources {
        nodes: nodes.collect(),
        hugepages_total: info.get("HugePages_Total") * hugepages_size,
        hugepages_used: info.hugepages_used() * hugepages_size,
        hugepages_size,
        used: total.saturating_sub(unused),
        total,
    }
}

/// The load of the machine.
pub fn load(top: &KernelFile) -> SystemLoad {
    let info = MemoryInfo::read(top, "proc/meminfo");
    let averages = top.text("proc/loadavg");
    let fields: Vec<&str> = averages.split(' ').collect();
    let threads = fields.get(3).and_then(|field| field.split_once('/')).and_then(|(_, all)| all.parse().ok());
    let uptime = top.text("proc/uptime");
    SystemLoad {
        uptime: uptime.split('.').next().and_then(|seconds| seconds.parse().ok()).unwrap_or_default(),
        load_averages: fields.iter().take(3).filter_map(|field| field.parse().ok()).collect(),
        total_ram: info.get("MemTotal"),
        free_ram: info.get("MemFree"),
        shared_ram: info.get("Shmem"),
        buffered_ram: info.get("Buffers"),
        total_swap: info.get("SwapTotal"),
        free_swap: info.get("SwapFree"),
        processes: threads.unwrap_or_default(),
    }
}

/// The memory that is built in, in bytes: `MemTotal` leaves out what the kernel has taken for itself at the start.
fn installed(dir: &KernelFile, block_size: u64) -> Option<u64> {
    let blocks = dir.numbered("memory").iter().filter(|(_, block)| block.is_set("online")).count() as u64;
    Some(blocks * block_size).filter(|bytes| *bytes > 0)
}

/// A `meminfo` file. Sizes are in bytes; huge pages are counted.
struct MemoryInfo(BTreeMap<String, u64>);

impl MemoryInfo {
    fn read(dir: &KernelFile, name: &str) -> Self {
        let line = |line: &str| {
            let (key, value) = line.split_once(':')?;
            // Those of NUMA nodes begin with `Node 0`.
            let key = key.split(' ').next_back()?.to_owned();
            let (number, factor) = value.trim().strip_suffix(" kB").map_or((value.trim(), 1), |number| (number, 1024));
            Some((key, number.parse::<u64>().ok()? * factor))
        };
        Self(dir.text(name).lines().filter_map(line).collect_map())
    }

    fn get(&self, key: &str) -> u64 {
        self.0.get(key).copied().unwrap_or_default()
    }

    fn hugepages_used(&self) -> u64 {
        self.get("HugePages_Total").saturating_sub(self.get("HugePages_Free"))
    }
}
