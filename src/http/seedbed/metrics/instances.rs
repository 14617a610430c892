//! What the running instances of this member use, with the names and labels that LXD has for it, so that its dashboards work.

use std::time::Duration;

use futures_util::{StreamExt as _, stream};

use super::figures::{Figures, Labels, MetricFamily, gauge, has_samples};
use seedbed_api::ApiError;
use seedbed_host::ContainerUsage;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::instance::{Instance, PowerState, machine_name, power};
use seedbed_kinds::project::Project;
use seedbed_model::{Key, Object};
use seedbed_service::blocking;
use seedbed_service::error::store_failed;
use seedbed_service::server::ServerCore;

/// A disk that hangs must not cost the whole scrape.
const LIMIT: Duration = Duration::from_secs(3);
/// How many containers are measured in parallel.
const PARALLEL: usize = 16;

/// The name of a family and its help text.
type Described = (&'static str, &'static str);

/// Each with the kinds of memory that it is the sum of.
const MEMORY: [(Described, &[&str]); 13] = [
    (("lxd_memory_Active_anon_bytes", "Anonymous memory that was used recently."), &["active_anon"]),
    (("lxd_memory_Active_file_bytes", "Cached files that were used recently."), &["active_file"]),
    (("lxd_memory_Active_bytes", "All memory that was used recently."), &["active_anon", "active_file"]),
    (("lxd_memory_Inactive_anon_bytes", "Anonymous memory that was not used recently."), &["inactive_anon"]),
    (("lxd_memory_Inactive_file_bytes", "Cached files that were not used recently."), &["inactive_file"]),
    (("lxd_memory_Inactive_bytes", "All memory that was not used recently."), &["inactive_anon", "inactive_file"]),
    (("lxd_memory_Cached_bytes", "The page cache."), &["file"]),
    (("lxd_memory_Dirty_bytes", "Changes of files that are not on disk yet."), &["file_dirty"]),
    (("lxd_memory_Mapped_bytes", "Files that are mapped into memory."), &["file_mapped"]),
    (("lxd_memory_RSS_bytes", "Anonymous memory."), &["anon"]),
    (("lxd_memory_Shmem_bytes", "Shared memory and tmpfs."), &["shmem"]),
    (("lxd_memory_Unevictable_bytes", "Memory that cannot be reclaimed."), &["unevictable"]),
    (("lxd_memory_Writeback_bytes", "Changes of files that are being written."), &["file_writeback"]),
];

/// These three are in the order of the numbers in [`ContainerUsage`].
const NETWORK: [Described; 8] = [
    ("lxd_network_receive_bytes", "Bytes that the interface has received."),
    ("lxd_network_receive_packets", "Packets that the interface has received."),
    ("lxd_network_receive_errs", "Errors of the interface in receiving."),
    ("lxd_network_receive_drop", "Incoming packets that the interface has dropped."),
    ("lxd_network_transmit_bytes", "Bytes that the interface has sent."),
    ("lxd_network_transmit_packets", "Packets that the interface has sent."),
    ("lxd_network_transmit_errs", "Errors of the interface in sending."),
    ("lxd_network_transmit_drop", "Outgoing packets that the interface has dropped."),
];
const DISKS: [Described; 4] = [
    ("lxd_disk_read_bytes", "Bytes read from the block device."),
    ("lxd_disk_written_bytes", "Bytes written to the block device."),
    ("lxd_disk_reads_completed", "Reads from the block device."),
    ("lxd_disk_writes_completed", "Writes to the block device."),
];
const FILE_SYSTEMS: [Described; 3] = [
    ("lxd_filesystem_size_bytes", "The size of the file system."),
    ("lxd_filesystem_free_bytes", "The free space of the file system."),
    ("lxd_filesystem_avail_bytes", "The space of the file system that is free for users other than root."),
];

/// The metrics of the instances in the projects that are shown. One that does not answer in time has no samples.
///
/// # Errors
/// When the replica cannot be read.
pub async fn families(server: &ServerCore, is_shown: impl Fn(&str) -> bool) -> Result<Vec<MetricFamily>, ApiError> {
    let node = server.replica.node();
    let all = blocking::block_in_place(|| node.store.list(Instance::KIND)).map_err(store_failed)?;
    let is_here = |it: &Object| it.placements.contains_key(&node.name) && is_shown(it.key.project.as_str());
    let here: Vec<Object> = all.into_iter().filter(is_here).collect();
    let health = of_health(server, &here);
    let keys: Vec<Key> = here.into_iter().map(|instance| instance.key).collect();
    let measured = stream::iter(keys).map(|key| measure(server, key)).buffered(PARALLEL).collect::<Vec<_>>().await;
    let measured: Vec<(Key, ContainerUsage)> = measured.into_iter().flatten().collect();
    Ok([of_processes(&measured), of_memory(&measured), of_devices(&measured), vec![health]]
        .into_iter()
        .flatten()
        .filter(has_samples)
        .collect())
}

fn of_health(server: &ServerCore, instances: &[Object]) -> MetricFamily {
    let checked =
        instances.iter().filter(|it| !HealthCheck::of(&it.spec).is_empty() && power::wanted(it) == PowerState::Running);
    let sample = |it: &Object| {
        (labels(&it.key, &[]), f64::from(u8::from(server.cluster.probes.is_healthy(&machine_name(&it.key)))))
    };
    gauge(
        "seedbed_instance_healthy",
        "Whether the health check of an instance that is to run passes.",
        checked.map(sample).collect(),
    )
}

async fn measure(server: &ServerCore, key: Key) -> Option<(Key, ContainerUsage)> {
    let usage = tokio::time::timeout(LIMIT, server.host.containers.usage(&machine_name(&key))).await;
    Some((key, usage.ok()?.ok()??))
}

/// The labels of an instance, and further ones.
fn labels(key: &Key, more: &[(&'static str, &str)]) -> Labels {
    let own = [("name", key.name.as_str()), (Project::WORDS.noun, key.project.as_str()), ("type", "container")];
    own.iter().chain(more).map(|(label, value)| (*label, (*value).to_owned())).collect()
}

fn each(
    all: &[(Key, ContainerUsage)],
    (name, help): Described,
    of: impl Fn(&ContainerUsage) -> Option<u64>,
) -> MetricFamily {
    gauge(name, help, all.iter().filter_map(|(key, usage)| Some((labels(key, &[]), of(usage)? as f64))).collect())
}

fn of_processes(all: &[(Key, ContainerUsage)]) -> Vec<MetricFamily> {
    let mut times = Vec::new();
    for (key, usage) in all {
        for (cpu, modes) in usage.cpu_ns.iter().enumerate() {
            let sample = |(mode, ns): (&str, &u64)| {
                (labels(key, &[("cpu", &cpu.to_string()), ("mode", mode)]), *ns as f64 / 1e9)
            };
            times.extend(["user", "system"].into_iter().zip(modes).map(sample));
        }
    }
    vec![
        MetricFamily {
            name: "lxd_cpu_seconds",
            help: "The processor time that was used.",
            figures: Figures::Seconds(times),
        },
        each(all, ("lxd_procs_total", "The number of processes and threads."), |usage| Some(usage.processes)),
    ]
}

fn of_memory(all: &[(Key, ContainerUsage)]) -> Vec<MetricFamily> {
    let sum = |usage: &ContainerUsage, kinds: &[&str]| {
        kinds.iter().map(|it| usage.memory_kinds.get(*it)).sum::<Option<u64>>()
    };
    let free = |usage: &ContainerUsage| usage.memory_max.saturating_sub(usage.memory.used);
    let available = |usage: &ContainerUsage| usage.memory_max.min(free(usage) + sum(usage, &["file"]).unwrap_or(0));
    let totals = [
        each(all, ("lxd_memory_MemTotal_bytes", "The limit, or the memory of the machine."), |it| Some(it.memory_max)),
        each(all, ("lxd_memory_MemFree_bytes", "The memory that is not used."), |it| Some(free(it))),
        each(all, ("lxd_memory_MemAvailable_bytes", "Free memory and the page cache."), |it| Some(available(it))),
        each(all, ("lxd_memory_Swap_bytes", "Memory that is swapped out."), |it| Some(it.memory.swap)),
    ];
    MEMORY.into_iter().map(|(described, kinds)| each(all, described, |usage| sum(usage, kinds))).chain(totals).collect()
}

fn of_devices(all: &[(Key, ContainerUsage)]) -> Vec<MetricFamily> {
    let (mut interfaces, mut disks, mut file_systems) = (Vec::new(), Vec::new(), Vec::new());
    for (key, usage) in all {
        interfaces
            .extend(usage.interfaces.iter().map(|(name, counts)| (labels(key, &[("device", name)]), &counts[..])));
        disks.extend(usage.disks.iter().map(|(name, counts)| (labels(key, &[("device", name)]), &counts[..])));
        for it in &usage.file_systems {
            let own = labels(key, &[("device", &it.device), ("fstype", &it.kind), ("mountpoint", &it.path)]);
            file_systems.push((own, it.bytes));
        }
    }
    let mut families = Vec::new();
    for (described, devices) in [(&NETWORK[..], interfaces), (&DISKS[..], disks)] {
        for (at, (name, help)) in described.iter().copied().enumerate() {
            let samples = devices.iter().map(|(labels, counts)| (labels.clone(), counts[at])).collect();
            families.push(MetricFamily { name, help, figures: Figures::Counter(samples) });
        }
    }
    for (at, (name, help)) in FILE_SYSTEMS.into_iter().enumerate() {
        families.push(gauge(
            name,
            help,
            file_systems.iter().map(|(it, bytes)| (it.clone(), bytes[at] as f64)).collect(),
        ));
    }
    families
}
