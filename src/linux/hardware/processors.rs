//! Reads the processors from `/sys/devices/system/cpu` and `/proc/cpuinfo`.

use std::collections::BTreeMap;

use super::entry::KernelFile;
use seedbed_host::hardware::{Core, CpuCache, CpuSocket, Processors, Thread};

/// The processors of the machine.
pub fn processors(top: &KernelFile) -> Processors {
    let all = top.at("sys/devices/system/cpu");
    let isolated = numbers(&all.text("isolated"));
    let info = top.text("proc/cpuinfo");
    let mut sockets: BTreeMap<u64, CpuSocket> = BTreeMap::new();
    let mut total = 0;
    for (id, cpu) in all.numbered("cpu") {
        // The kernel tells no place of a CPU that is switched off.
        if !cpu.has("topology") {
            continue;
        }
        let number = cpu.index("topology/physical_package_id");
        let socket = sockets.entry(number).or_insert_with(|| socket(number, id, &cpu, &info));
        let (die, core) = (cpu.index("topology/die_id"), cpu.index("topology/core_id"));
        let known = socket.cores.iter().position(|it| (it.die, it.core) == (die, core));
        let place = known.unwrap_or_else(|| {
            let frequency = megahertz(&cpu, &["scaling_cur_freq"]);
            socket.cores.push(Core { core, die, threads: Vec::new(), frequency });
            socket.cores.len() - 1
        });
        let threads = &mut socket.cores[place].threads;
        let thread = threads.len() as u64;
        let numa_node = cpu.numbered("node").first().map_or(0, |(node, _)| *node);
        let is_online = !cpu.has("online") || cpu.is_set("online");
        threads.push(Thread { id, numa_node, thread, online: is_online, isolated: isolated.contains(&id) });
        total += 1;
    }
    let mut sockets: Vec<CpuSocket> = sockets.into_values().collect();
    sockets.iter_mut().for_each(|socket| socket.frequency = average(&socket.cores));
    Processors { architecture: std::env::consts::ARCH.to_owned(), sockets, total }
}

/// A socket without its cores. `id` is the first CPU in it.
fn socket(number: u64, id: u64, cpu: &KernelFile, info: &str) -> CpuSocket {
    let about = about(info, id);
    let field = |names: &[&str]| {
        let found = names.iter().find_map(|name| about.iter().find(|(key, _)| key == name));
        found.map(|(_, value)| (*value).to_owned()).unwrap_or_default()
    };
    CpuSocket {
        name: field(&["model name", "cpu"]),
        vendor: field(&["vendor_id"]),
        socket: number,
        cache: cpu.at("cache").entries().iter().filter_map(|(_, cache)| cache_of(cache)).collect(),
        cores: Vec::new(),
        frequency: None,
        frequency_minimum: megahertz(cpu, &["cpuinfo_min_freq", "scaling_min_freq"]),
        frequency_turbo: megahertz(cpu, &["cpuinfo_max_freq", "scaling_max_freq"]),
    }
}

/// The paragraph of `/proc/cpuinfo` about one CPU, as keys and values.
fn about(info: &str, id: u64) -> Vec<(&str, &str)> {
    let mut paragraphs = info.split("\n\n").map(|text| text.lines().filter_map(pair).collect::<Vec<_>>());
    let is_it = |(key, value): &(&str, &str)| *key == "processor" && value.parse::<u64>() == Ok(id);
    paragraphs.find(|pairs| pairs.iter().any(is_it)).unwrap_or_default()
}

fn pair(line: &str) -> Option<(&str, &str)> {
    let (key, value) = line.split_once(':')?;
    Some((key.trim(), value.trim()))
}

fn cache_of(cache: &KernelFile) -> Option<CpuCache> {
    let size = cache.text("size");
    let kib = size.strip_suffix('K').and_then(|number| number.parse::<u64>().ok());
    let size = kib.map(|kib| kib << 10).or_else(|| size.parse().ok()).unwrap_or_default();
    Some(CpuCache { level: cache.number("level")?, kind: cache.text("type"), size })
}

/// The first of these frequencies that is known, in MHz. The kernel has kHz.
fn megahertz(cpu: &KernelFile, names: &[&str]) -> Option<u64> {
    names.iter().find_map(|name| cpu.number::<u64>(&format!("cpufreq/{name}"))).map(|kilohertz| kilohertz / 1000)
}

fn average(cores: &[Core]) -> Option<u64> {
    let known: Vec<u64> = cores.iter().filter_map(|core| core.frequency).collect();
    known.iter().sum::<u64>().checked_div(known.len() as u64)
}

/// The numbers of a list such as `0-3,8`.
fn numbers(list: &str) -> Vec<u64> {
    let range = |part: &str| {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        Some(first.parse::<u64>().ok()?..=last.parse::<u64>().ok()?)
    };
    list.split(',').filter_map(range).flatten().collect()
}
