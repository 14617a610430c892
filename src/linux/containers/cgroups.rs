//! Control groups, in both versions and in the mixture of both: limits, what is used, and whether a container is frozen.

mod usage;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use rustix::mount::{MountFlags, mount};

use crate::Doing;
use seedbed_host::{Cpus, HostError, Limits, MemoryUse};
use seedbed_model::ReasonCode;

/// The control groups of the machine.
#[derive(Clone, Debug)]
pub struct Cgroups {
    /// The root directory, below which the kernel's files are.
    root: PathBuf,
}

/// A limit, as the kernel takes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// Whether the controller is one of version 2.
    pub is_v2: bool,
    /// The controller: `memory`.
    pub controller: &'static str,
    /// The file: `memory.max`.
    pub file: &'static str,
    /// What is written to it.
    pub value: String,
}

/// The file in which a container's limit of memory stands.
const MEMORY_FILES: [&str; 2] = ["memory.limit_in_bytes", "memory.max"];

impl Cgroups {
    /// The control groups of a machine with this root directory.
    pub fn new(root: &Path) -> Self {
        Self { root: root.to_owned() }
    }

    /// Has the kernel's control groups where everybody looks for them. In a network namespace that `ip netns exec` has entered
    /// they are not there: it mounts a new `/sys`. Elsewhere this is the machine's business.
    pub fn must_be_there(&self) -> Result<(), HostError> {
        static MOUNTING: parking_lot::Mutex<()> = parking_lot::Mutex::new(());
        let _nobody_sees_half_of_them = MOUNTING.lock();
        let at = self.root.join("sys/fs/cgroup");
        if std::fs::read_dir(&at).is_ok_and(|mut entries| entries.next().is_some()) {
            return Ok(());
        }
        let namespace = |of: &str| std::fs::read_link(self.root.join("proc").join(of).join("ns/mnt")).ok();
        if namespace("thread-self") == namespace("1") {
            let cause = format!("no control groups are mounted at `{}`", at.display());
            return Err(HostError::permanent("run a container", ReasonCode::NoControlGroups, cause)
                .hinting("mount them: systemd does, and so does the Debian package cgroupfs-mount"));
        }
        self.mount_all(&at)
    }

    fn mount_all(&self, at: &Path) -> Result<(), HostError> {
        let listed = self.read("proc/self/cgroup");
        let hierarchies: Vec<&str> = listed.lines().filter_map(|line| line.split(':').nth(1)).collect();
        if hierarchies == [""] {
            return mount("cgroup2", at, "cgroup2", MountFlags::empty(), None).doing("mount control groups at", at);
        }
        mount("tmpfs", at, "tmpfs", MountFlags::empty(), Some(c"mode=755")).doing("mount control groups at", at)?;
        for controllers in hierarchies {
            let (name, kind) = match controllers.strip_prefix("name=") {
                _ if controllers.is_empty() => ("unified", "cgroup2"),
                Some(name) => (name, "cgroup"),
                None => (controllers, "cgroup"),
            };
            let (at, options) = (at.join(name), std::ffi::CString::new(controllers).unwrap_or_default());
            std::fs::create_dir(&at).doing("make directory", &at)?;
            let options = (!controllers.is_empty()).then_some(options.as_c_str());
            mount(kind, &at, kind, MountFlags::empty(), options).doing("mount control groups at", &at)?;
        }
        Ok(())
    }

    /// Whether a controller is one of version 2 here.
    pub fn is_v2(&self, controller: &str) -> bool {
        let listed = self.read("proc/self/cgroup");
        !listed
            .lines()
            .any(|line| line.split(':').nth(1).is_some_and(|all| all.split(',').any(|one| one == controller)))
    }

    /// Whether all controllers are of version 2.
    pub fn is_pure_v2(&self) -> bool {
        self.read("proc/self/cgroup").lines().all(|line| line.starts_with("0::"))
    }

    /// Limits as the kernel takes them. What has no limit gets `None` written out: only a running container needs that.
    /// `cpus` are those that were chosen, and `all` those of the machine.
    pub fn settings(&self, limits: &Limits, cpus: Option<&BTreeSet<u32>>, lift: bool) -> Vec<Setting> {
        let (all, total) = (self.cpus(), self.memory());
        let memory = limits.memory.map(|memory| memory.bytes(total).to_string());
        let is_v2 = self.is_v2("memory");
        let wanted = [
            ("memory", MEMORY_FILES[usize::from(is_v2)], memory, if is_v2 { "max" } else { "-1" }.to_owned()),
            ("cpuset", "cpuset.cpus", cpus.map(Cpus::list), Cpus::list(&all)),
            ("pids", "pids.max", limits.processes.map(|count| count.to_string()), "max".to_owned()),
        ];
        let settings = wanted.into_iter().filter_map(|(controller, file, value, none)| {
            let value = value.or_else(|| lift.then_some(none))?;
            Some(Setting { is_v2: self.is_v2(controller), controller, file, value })
        });
        settings.collect()
    }

    /// Gives a running container another limit.
    pub fn set(&self, pid: i32, setting: &Setting, doing: &str) -> Result<(), HostError> {
        let Some(group) = self.group(pid, setting.controller) else {
            let cause = format!("the kernel has no controller `{}`", setting.controller);
            return Err(HostError::permanent(doing, ReasonCode::NoControlGroups, cause));
        };
        let wanted: Option<u64> =
            setting.value.parse().ok().filter(|_| setting.is_v2 && setting.controller == "memory");
        let used = number(&group.join("memory.current")).saturating_sub(cached(&group));
        // Version 1 refuses to take memory away that is in use. Version 2 ends programs.
        if wanted.is_some_and(|wanted| wanted < used) {
            return Err(in_use(doing, &setting.value));
        }
        match std::fs::write(group.join(setting.file), &setting.value) {
            Err(cause) if cause.raw_os_error() == Some(libc::EBUSY) => Err(in_use(doing, &setting.value)),
            written => written.doing("write", &group.join(setting.file)),
        }
    }

    /// Limits the swap of a running container, or lifts the limit. Version 1 can only forbid swapping.
    pub fn limit_swap(&self, pid: i32, bytes: Option<u64>, doing: &str) -> Result<(), HostError> {
        let (file, value) = match (self.is_v2("memory"), bytes) {
            (true, bytes) => ("memory.swap.max", bytes.map_or_else(|| "max".to_owned(), |bytes| bytes.to_string())),
            (false, None) => ("memory.swappiness", self.read("proc/sys/vm/swappiness")),
            (false, Some(0)) => ("memory.swappiness", "0".to_owned()),
            (false, Some(_)) => {
                return Err(HostError::permanent(
                    doing,
                    ReasonCode::Unsupported,
                    "a size needs control groups of version 2",
                )
                .hinting("set `limits.memory.swap` to true or false"));
            }
        };
        let path = self.group(pid, "memory").map(|group| group.join(file)).filter(|path| path.exists());
        let Some(path) = path else {
            return Err(HostError::permanent(doing, ReasonCode::NoControlGroups, "the kernel does not account swap")
                .hinting("boot with swapaccount=1, or unset `limits.memory.swap`"));
        };
        std::fs::write(&path, value).doing("write", &path)
    }

    /// Whether the programs of a container are frozen.
    pub fn is_frozen(&self, pid: i32) -> bool {
        let Some(group) = self.group(pid, "freezer") else { return false };
        let read = |file: &str| std::fs::read_to_string(group.join(file)).unwrap_or_default();
        read("freezer.state").trim() == "FROZEN" || read("cgroup.events").lines().any(|line| line == "frozen 1")
    }

    /// Begins to freeze the programs of a container. Returns false on version 2 of control groups.
    pub fn begin_freeze_v1(&self, pid: i32) -> bool {
        let state = self.group(pid, "freezer").map(|group| group.join("freezer.state")).filter(|it| it.exists());
        state.is_some_and(|state| std::fs::write(state, "FROZEN").is_ok())
    }

    /// Begins to freeze the programs of a container, or thaws them. It needs no other process, so nothing can delay it.
    pub fn set_frozen(&self, pid: i32, is_frozen: bool) {
        let Some(group) = self.freezer_of(pid) else { return };
        let (file, value) = match (self.is_v2("freezer"), is_frozen) {
            (true, _) => ("cgroup.freeze", if is_frozen { "1" } else { "0" }),
            (false, _) => ("freezer.state", if is_frozen { "FROZEN" } else { "THAWED" }),
        };
        let _it_may_have_ended = std::fs::write(group.join(file), value);
    }

    /// Removes the groups that the engine leaves on version 1 when a start fails. It creates them in those of process 1.
    pub fn remove_monitor_groups(&self, container: &str) {
        for line in self.read("proc/1/cgroup").lines() {
            let [_, controllers, path] = Vec::from_iter(line.splitn(3, ':'))[..] else { continue };
            let hierarchy = if controllers.is_empty() { "unified" } else { controllers.trim_start_matches("name=") };
            let path = path.trim_end_matches("/init.scope");
            let group = self.root.join(format!("sys/fs/cgroup/{hierarchy}/{path}/lxc.monitor.{container}"));
            let _it_is_absent_or_in_use = std::fs::remove_dir(group);
        }
    }

    /// The ids of all processes of a container.
    pub fn processes_in(&self, pid: i32) -> Vec<i32> {
        let (mut found, mut groups) = (Vec::new(), Vec::from_iter(self.freezer_of(pid)));
        while let Some(group) = groups.pop() {
            let listed = std::fs::read_to_string(group.join("cgroup.procs")).unwrap_or_default();
            found.extend(listed.lines().filter_map(|line| line.parse::<i32>().ok()));
            let entries = std::fs::read_dir(&group).into_iter().flatten().flatten();
            groups.extend(entries.map(|entry| entry.path()).filter(|path| path.is_dir()));
        }
        found
    }

    /// The memory of a container.
    pub fn memory_of(&self, pid: i32) -> MemoryUse {
        let Some(group) = self.group(pid, "memory") else { return MemoryUse::default() };
        let read = |file: &str| number(&group.join(file));
        if self.is_v2("memory") {
            return MemoryUse {
                used: read("memory.current"),
                peak: read("memory.peak"),
                swap: read("memory.swap.current"),
            };
        }
        let used = read("memory.usage_in_bytes");
        let swap = read("memory.memsw.usage_in_bytes").saturating_sub(used);
        MemoryUse { used, peak: read("memory.max_usage_in_bytes"), swap }
    }

    /// How long a container has used processors, in nanoseconds.
    pub fn cpu_ns_of(&self, pid: i32) -> u64 {
        if let Some(group) = self.group(pid, "cpuacct").filter(|group| group.join("cpuacct.usage").exists()) {
            return number(&group.join("cpuacct.usage"));
        }
        let stat =
            self.group(pid, "cpu").map(|group| std::fs::read_to_string(group.join("cpu.stat")).unwrap_or_default());
        let stat = stat.unwrap_or_default();
        let usage = stat.lines().find_map(|line| line.strip_prefix("usage_usec ")?.parse::<u64>().ok());
        usage.unwrap_or(0).saturating_mul(1000)
    }

    /// How many processes and threads a container has.
    pub fn processes_of(&self, pid: i32) -> u64 {
        self.group(pid, "pids").map_or(0, |group| number(&group.join("pids.current")))
    }

    /// The processors that a container may use.
    pub fn cpus_of(&self, pid: i32) -> Option<BTreeSet<u32>> {
        Cpus::of_list(&std::fs::read_to_string(self.group(pid, "cpuset")?.join("cpuset.cpus")).ok()?)
    }

    /// The processors of the machine.
    pub fn cpus(&self) -> BTreeSet<u32> {
        Cpus::of_list(&self.read("sys/devices/system/cpu/online")).unwrap_or_default()
    }

    /// The memory of the machine, in bytes.
    pub fn memory(&self) -> u64 {
        let listed = self.read("proc/meminfo");
        let total =
            listed.lines().find_map(|line| line.strip_prefix("MemTotal:")?.trim().strip_suffix(" kB")?.parse().ok());
        total.unwrap_or(0_u64).saturating_mul(1024)
    }

    /// The group that freezes a container; `None` for a process that is in none of the engine's, such as one that is ending.
    fn freezer_of(&self, pid: i32) -> Option<PathBuf> {
        let is_payload = |name: &std::ffi::OsStr| name.to_string_lossy().starts_with("lxc.payload");
        self.group(pid, "freezer").filter(|group| group.file_name().is_some_and(is_payload))
    }

    /// The control group that has all of a container. Its own processes may be in groups below that.
    fn group(&self, pid: i32, controller: &str) -> Option<PathBuf> {
        let listed = self.read(&format!("proc/{pid}/cgroup"));
        let mut unified = None;
        for line in listed.lines() {
            let mut fields = line.splitn(3, ':').skip(1);
            let (controllers, path) = (fields.next()?, fields.next()?);
            if controllers.split(',').any(|one| one == controller) {
                return Some(self.root.join("sys/fs/cgroup").join(controller).join(payload(path)));
            }
            if controllers.is_empty() {
                unified = Some(payload(path));
            }
        }
        let at = self.root.join("sys/fs/cgroup");
        let at = if at.join("unified").is_dir() { at.join("unified") } else { at };
        unified.map(|path| at.join(path))
    }

    fn read(&self, path: &str) -> String {
        std::fs::read_to_string(self.root.join(path)).unwrap_or_default()
    }
}

/// The part of a path that the engine has made for the container: `lxc.payload.c1` of `/lxc.payload.c1/init.scope`.
fn payload(path: &str) -> PathBuf {
    let parts: Vec<&str> = path.split('/').filter(|part| !part.is_empty()).collect();
    let end = parts.iter().position(|part| part.starts_with("lxc.payload")).map_or(parts.len(), |at| at + 1);
    parts[..end].iter().collect()
}

/// Memory that the kernel gives back when it is needed.
fn cached(group: &Path) -> u64 {
    let stat = std::fs::read_to_string(group.join("memory.stat")).unwrap_or_default();
    stat.lines().find_map(|line| line.strip_prefix("file ")?.parse().ok()).unwrap_or(0)
}

fn number(path: &Path) -> u64 {
    std::fs::read_to_string(path).ok().and_then(|text| text.trim().parse().ok()).unwrap_or(0)
}

fn in_use(doing: &str, value: &str) -> HostError {
    HostError::transient(doing, ReasonCode::MemoryInUse, format!("its programs use more than {value} bytes"))
        .hinting("stop some of them, or restart it")
}

#[cfg(test)]
mod tests;
