//! What a container uses, in the detail of metrics: from its control groups in either version, and from its network.

use std::collections::BTreeMap;

use super::{Cgroups, MEMORY_FILES};
use seedbed_host::ContainerUsage;
use seedbed_model::CollectMap as _;

/// The kinds of memory that version 1 calls otherwise than version 2.
const RENAMED_MEMORY: [(&str, &str); 5] = [
    ("cache", "file"),
    ("rss", "anon"),
    ("mapped_file", "file_mapped"),
    ("dirty", "file_dirty"),
    ("writeback", "file_writeback"),
];

impl Cgroups {
    /// The usage of the container with this first process, without its file systems.
    pub fn usage_of(&self, pid: i32) -> ContainerUsage {
        let read = |controller: &str, file: &str| {
            self.group(pid, controller).and_then(|at| std::fs::read_to_string(at.join(file)).ok()).unwrap_or_default()
        };
        let is_v2 = self.is_v2("memory");
        let limit = read("memory", MEMORY_FILES[usize::from(is_v2)]).trim().parse().unwrap_or(u64::MAX);
        let disks = match self.is_v2("blkio") {
            true => disks_v2(&read("io", "io.stat")),
            false => disks_v1(
                ["io_service_bytes", "io_serviced"].map(|it| read("blkio", &format!("blkio.throttle.{it}_recursive"))),
            ),
        };
        ContainerUsage {
            cpu_ns: match self.is_v2("cpuacct") {
                true => cpu_v2(&read("cpu", "cpu.stat")),
                false => read("cpuacct", "cpuacct.usage_all").lines().filter_map(cpu_v1).collect(),
            },
            processes: self.processes_of(pid),
            memory: self.memory_of(pid),
            memory_max: limit.min(self.memory()),
            memory_kinds: memory_kinds(&read("memory", "memory.stat"), is_v2),
            interfaces: self.read(&format!("proc/{pid}/net/dev")).lines().filter_map(interface).collect_map(),
            disks: disks
                .into_iter()
                .filter_map(|(number, counts)| Some((self.disk_name(&number)?, counts)))
                .collect_map(),
            file_systems: Vec::new(),
        }
    }

    /// The name of the block device with this `MAJOR:MINOR`.
    fn disk_name(&self, number: &str) -> Option<String> {
        let device = std::fs::read_link(self.root.join("sys/dev/block").join(number)).ok()?;
        Some(device.file_name()?.to_string_lossy().into_owned())
    }
}

/// The lines with a name and a number.
fn pairs(text: &str) -> impl Iterator<Item = (&str, u64)> {
    text.lines().filter_map(|line| line.split_once(' ').and_then(|(name, number)| Some((name, number.parse().ok()?))))
}

fn cpu_v2(stat: &str) -> Vec<[u64; 2]> {
    let time = |wanted: &str| pairs(stat).find(|(name, _)| *name == wanted).map(|(_, us)| us.saturating_mul(1000));
    time("user_usec").zip(time("system_usec")).map(<[u64; 2]>::from).into_iter().collect()
}

fn cpu_v1(line: &str) -> Option<[u64; 2]> {
    let mut times = line.split(' ').skip(1).map(str::parse);
    Some([times.next()?.ok()?, times.next()?.ok()?])
}

fn memory_kinds(stat: &str, is_v2: bool) -> BTreeMap<String, u64> {
    let named = |(name, bytes): (&str, u64)| {
        // In version 1 only the totals include the groups that the container has made.
        let name = if is_v2 { name } else { name.strip_prefix("total_")? };
        Some((RENAMED_MEMORY.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new).to_owned(), bytes))
    };
    pairs(stat).filter_map(named).collect_map()
}

/// A line of `/proc/net/dev`, which has eight numbers for each direction.
fn interface(line: &str) -> Option<(String, [u64; 8])> {
    let (name, numbers) = line.split_once(':')?;
    let numbers: Vec<u64> = numbers.split_whitespace().map_while(|number| number.parse().ok()).collect();
    Some((name.trim().to_owned(), [numbers.get(..4)?, numbers.get(8..12)?].concat().try_into().ok()?))
}

fn disks_v2(stat: &str) -> BTreeMap<String, [u64; 4]> {
    let disk = |line: &str| {
        let count = |key| line.split(' ').find_map(|word| word.strip_prefix(key)?.parse().ok()).unwrap_or(0);
        Some((line.split_once(' ')?.0.to_owned(), ["rbytes=", "wbytes=", "rios=", "wios="].map(count)))
    };
    stat.lines().filter_map(disk).collect_map()
}

/// From the file with the bytes and the one with the operations.
fn disks_v1(files: [String; 2]) -> BTreeMap<String, [u64; 4]> {
    let mut disks: BTreeMap<String, [u64; 4]> = BTreeMap::new();
    for (first, text) in [0, 2].into_iter().zip(&files) {
        for line in text.lines() {
            if let [number, direction @ ("Read" | "Write"), count] = line.split(' ').collect::<Vec<_>>()[..] {
                let at = first + usize::from(direction == "Write");
                disks.entry(number.to_owned()).or_default()[at] = count.parse().unwrap_or(0);
            }
        }
    }
    disks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_versions_of_control_groups_give_the_same_figures() {
        assert_eq!(cpu_v2("usage_usec 5\nuser_usec 2\nsystem_usec 3\n"), [[2000, 3000]]);
        assert_eq!(["cpu user system", "0 2000 3000"].map(cpu_v1), [None, Some([2000, 3000])]);
        let old = memory_kinds("cache 1\nrss 1\ntotal_cache 7\ntotal_rss 8\ntotal_shmem 9\n", false);
        assert_eq!((old["file"], &old), (7, &memory_kinds("file 7\nanon 8\nshmem 9\n", true)));
        let old = disks_v1(
            ["8:0 Read 1\n8:0 Write 2\n8:0 Sync 9\nTotal 3\n", "8:0 Read 3\n8:0 Write 4\n"].map(str::to_owned),
        );
        assert_eq!((old["8:0"], &old), ([1, 2, 3, 4], &disks_v2("8:0 rbytes=1 wbytes=2 rios=3 wios=4 dbytes=9\n")));
    }

    #[test]
    fn an_interface_has_four_counters_for_each_direction() {
        let line = "  eth0:1 2 3 4 0 0 0 0    5 6 7 8 0 0 0 0";
        assert_eq!(interface(line), Some(("eth0".to_owned(), [1, 2, 3, 4, 5, 6, 7, 8])));
        assert_eq!(interface(" face |bytes packets"), None);
    }
}
