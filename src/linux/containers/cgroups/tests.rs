//! The same container on machines of each version, as the kernel shows them.

use super::*;
use seedbed_host::Memory;

/// A machine whose kernel's files stand in a directory.
struct Machine {
    dir: tempfile::TempDir,
}

impl Machine {
    fn new(files: &[(&str, &str)]) -> Self {
        let machine = Self { dir: tempfile::tempdir().expect("a directory") };
        let common = [("sys/devices/system/cpu/online", "0-3\n"), ("proc/meminfo", "MemTotal:    1000 kB\n")];
        common.iter().chain(files).for_each(|(path, text)| machine.write(path, text));
        machine
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.dir.path().join(path);
        std::fs::create_dir_all(path.parent().expect("a directory")).expect("made");
        std::fs::write(path, text).expect("written");
    }

    fn read(&self, path: &str) -> String {
        std::fs::read_to_string(self.dir.path().join(path)).expect("a file")
    }

    fn cgroups(&self) -> Cgroups {
        Cgroups::new(self.dir.path())
    }
}

const V1: &str = "4:memory:/x/lxc.payload.c1/system.slice/a.service\n3:cpuset:/lxc.payload.c1\n2:pids:/lxc.payload.c1\n\
                  1:cpu,cpuacct:/lxc.payload.c1\n5:freezer:/lxc.payload.c1\n0::/lxc.payload.c1\n";

fn limits() -> Limits {
    Limits { cpus: None, memory: Some(Memory::Percent(50)), processes: Some(7) }
}

fn lines(settings: &[Setting]) -> Vec<String> {
    settings.iter().map(|setting| format!("{} {} {}", u8::from(setting.is_v2), setting.file, setting.value)).collect()
}

#[test]
fn limits_have_the_words_of_the_version_that_each_controller_has() {
    let (old, new) = (Machine::new(&[("proc/self/cgroup", V1)]), Machine::new(&[("proc/self/cgroup", "0::/\n")]));
    let cpus = BTreeSet::from([1, 2]);
    let set = |machine: &Machine, lift| lines(&machine.cgroups().settings(&limits(), Some(&cpus), lift));
    assert_eq!(set(&old, false), ["0 memory.limit_in_bytes 512000", "0 cpuset.cpus 1-2", "0 pids.max 7"]);
    assert_eq!(set(&new, false), ["1 memory.max 512000", "1 cpuset.cpus 1-2", "1 pids.max 7"]);
    let none = |machine: &Machine| lines(&machine.cgroups().settings(&Limits::default(), None, true));
    assert_eq!(none(&old), ["0 memory.limit_in_bytes -1", "0 cpuset.cpus 0-3", "0 pids.max max"]);
    assert_eq!(none(&new), ["1 memory.max max", "1 cpuset.cpus 0-3", "1 pids.max max"]);
    assert_eq!((old.cgroups().is_pure_v2(), new.cgroups().is_pure_v2()), (false, true));
}

#[test]
fn what_is_used_is_that_of_the_whole_container() {
    let old = Machine::new(&[
        ("proc/self/cgroup", V1),
        ("proc/9/cgroup", V1),
        ("sys/fs/cgroup/memory/x/lxc.payload.c1/memory.usage_in_bytes", "5\n"),
        ("sys/fs/cgroup/memory/x/lxc.payload.c1/memory.max_usage_in_bytes", "8\n"),
        ("sys/fs/cgroup/cpuacct/lxc.payload.c1/cpuacct.usage", "77\n"),
        ("sys/fs/cgroup/pids/lxc.payload.c1/pids.current", "3\n"),
        ("sys/fs/cgroup/freezer/lxc.payload.c1/freezer.state", "FROZEN\n"),
    ]);
    let cgroups = old.cgroups();
    assert_eq!(cgroups.memory_of(9), MemoryUse { used: 5, peak: 8, swap: 0 });
    assert_eq!((cgroups.cpu_ns_of(9), cgroups.processes_of(9), cgroups.is_frozen(9)), (77, 3, true));
    let new = Machine::new(&[
        ("proc/self/cgroup", "0::/\n"),
        ("proc/9/cgroup", "0::/lxc.payload.c1/init.scope\n"),
        ("sys/fs/cgroup/lxc.payload.c1/memory.current", "6\n"),
        ("sys/fs/cgroup/lxc.payload.c1/cpu.stat", "usage_usec 5\nuser_usec 4\n"),
        ("sys/fs/cgroup/lxc.payload.c1/cgroup.events", "populated 1\nfrozen 1\n"),
    ]);
    let cgroups = new.cgroups();
    assert_eq!((cgroups.memory_of(9).used, cgroups.cpu_ns_of(9), cgroups.is_frozen(9)), (6, 5000, true));
}

/// runc#3509: lowering the memory below what is used ended programs.
#[test]
fn memory_that_is_in_use_is_not_taken_away() {
    let group = "sys/fs/cgroup/lxc.payload.c1";
    let machine = Machine::new(&[
        ("proc/self/cgroup", "0::/\n"),
        ("proc/9/cgroup", "0::/lxc.payload.c1\n"),
        (&format!("{group}/memory.current"), "500000\n"),
        (&format!("{group}/memory.stat"), "anon 400000\nfile 100000\n"),
        (&format!("{group}/memory.max"), "max\n"),
    ]);
    let set = |value: &str| {
        let setting = Setting { is_v2: true, controller: "memory", file: "memory.max", value: value.to_owned() };
        machine.cgroups().set(9, &setting, "change its limits")
    };
    assert_eq!(set("399999").expect_err("refused").reason, "MemoryInUse");
    assert_eq!(machine.read(&format!("{group}/memory.max")), "max\n");
    set("400000").expect("caches do not count");
    set("max").expect("lifted");
    assert_eq!(machine.read(&format!("{group}/memory.max")), "max");
}
