//! What is kept of containers, below `containers` of the state directory: the desired state of each, how it was started, and what the
//! engine's hooks have written of who runs.

mod sources;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::Doing;
use crate::files::Files;
use crate::process::{Process, boot_id};
use seedbed_host::{
    ContainerSettings, DesiredContainer, Device, DeviceNode, DirectNic, Ending, HostError, IdRange, Mac, StartOptions,
    VolumeId,
};
use seedbed_model::ReasonCode;

const DESIRED: &str = "asked.json";
const STARTED: &str = "started.json";
const SETTINGS: &str = "settings.json";
const OPTIONS: &str = "options.json";
const NODES: &str = "nodes.json";
const INTERFACES: &str = "interfaces.json";
const SWAP: &str = "swap.json";
const RECURSIVE: &str = "recursive.json";
const SHARED: &str = "shares-ids";
const FILTERED: &str = "filtered";
const ENDED: &str = "ended";
const UNFINISHED: &str = "unfinished.json";
const LINKS: &str = "links.json";
const PROXIES: &str = "proxies.json";

/// Names are no longer than this: the engine makes control groups of them.
const NAME_MAX: usize = 200;

/// What is kept of one container.
#[derive(Clone, Debug)]
pub struct Folder {
    /// The container's name.
    pub name: String,
    /// All containers: what the engine calls its path. It must be spelled the same whenever the engine is asked.
    pub home: PathBuf,
    files: Files,
}

/// The processes of a container that runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Running {
    /// The engine's own process, which ends last.
    pub monitor: Process,
    /// The first process of the container.
    pub init: Process,
}

/// A macvlan, physical or routed interface of which a container may have any part.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AttachedNic {
    pub nic: DirectNic,
    /// Its index in the container, once that is known.
    pub index: Option<u32>,
    /// What a physical interface was on the machine.
    pub lent: Option<LentLink>,
    pub is_complete: bool,
}

/// The settings that a physical interface gets back.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LentLink {
    pub name: String,
    pub hwaddr: Option<Mac>,
    pub mtu: u32,
    pub up: bool,
}

/// Where all containers are kept.
pub fn home(state: &Path) -> PathBuf {
    let spelled = state.canonicalize().or_else(|_| std::path::absolute(state));
    spelled.unwrap_or_else(|_| state.to_owned()).join(crate::files::CONTAINERS)
}

/// Every container that anything is kept of.
pub fn all(state: &Path) -> Result<Vec<Folder>, HostError> {
    let home = home(state);
    let entries = match fs::read_dir(&home) {
        Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        other => other.doing("list", &home)?,
    };
    let mut found = Vec::new();
    for entry in entries {
        let name = entry.doing("list", &home)?.file_name().to_string_lossy().into_owned();
        found.extend(Folder::of(state, &name));
    }
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

/// All running containers that use a volume.
pub fn users_of(state: &Path, volume: &VolumeId) -> impl Iterator<Item = String> {
    let uses = |folder: &Folder| folder.running().is_some() && folder.started().is_some_and(|it| it.has_volume(volume));
    all(state).unwrap_or_default().into_iter().filter(uses).map(|folder| folder.name)
}

impl Folder {
    /// What is kept of the container of this name.
    ///
    /// # Errors
    /// When the name is a path, or means something to the engine.
    pub fn of(state: &Path, name: &str) -> Result<Self, HostError> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.');
        if name.is_empty() || name.len() > NAME_MAX || name.starts_with(['-', '.']) || !name.bytes().all(is_plain) {
            let cause = format!("`{}` is not a valid container name", name.escape_debug());
            return Err(HostError::permanent("work on a container", ReasonCode::InvalidName, cause)
                .hinting("use letters, digits, `-`, `_` and `.`"));
        }
        let home = home(state);
        Ok(Self { name: name.to_owned(), files: Files::in_dir(home.join(name)), home })
    }

    /// The path of a file.
    pub fn path(&self, file: &str) -> PathBuf {
        self.files.path(file)
    }

    /// Whether anything is kept.
    pub fn exists(&self) -> bool {
        self.files.exist()
    }

    /// The desired state of the container, without its settings.
    pub fn desired(&self) -> Option<DesiredContainer> {
        self.files.read(DESIRED)
    }

    /// Writes down its desired state.
    pub fn set_desired(&self, desired: &DesiredContainer) -> Result<(), HostError> {
        self.files.write(DESIRED, desired)
    }

    /// The settings; `None` for a container that release a5b9871b has started.
    pub fn settings(&self) -> Option<ContainerSettings> {
        self.files.read(SETTINGS)
    }

    /// Records the settings.
    pub fn set_settings(&self, settings: &ContainerSettings) -> Result<(), HostError> {
        if settings.shares_ids {
            self.write(SHARED, "")?;
        }
        if self.settings().as_ref() == Some(settings) { Ok(()) } else { self.files.write(SETTINGS, settings) }
    }

    /// Whether others may have its range of ids. That ends when it is given a range of its own, not with its settings.
    pub fn shares_ids(&self) -> bool {
        self.path(SHARED).exists()
    }

    /// Writes down that it has a range of its own.
    pub fn stop_sharing_ids(&self) -> Result<(), HostError> {
        self.files.remove(SHARED)
    }

    /// `desired` in the form of the `recorded` state: with the ids that it has already, and without its settings.
    pub fn as_recorded(&self, desired: &DesiredContainer, recorded: Option<&DesiredContainer>) -> DesiredContainer {
        let with_ids = desired.with_ids_of(recorded.filter(|_| !self.shares_ids()));
        DesiredContainer { settings: ContainerSettings::default(), ..with_ids }
    }

    /// The numbers of its next start, and those that it runs with.
    pub fn ids(&self) -> Vec<IdRange> {
        let started = self.running().and_then(|_| self.started());
        self.desired().into_iter().chain(started).map(|container| container.ids).collect()
    }

    /// The options that it was started with.
    pub fn started_options(&self) -> StartOptions {
        self.files.read(OPTIONS).unwrap_or_default()
    }

    /// Writes them down.
    pub fn set_started_options(&self, options: &StartOptions) -> Result<(), HostError> {
        if self.started_options() == *options { Ok(()) } else { self.files.write(OPTIONS, options) }
    }

    /// The device nodes that it has got since its start.
    pub fn nodes(&self) -> BTreeMap<String, DeviceNode> {
        self.files.read(NODES).unwrap_or_default()
    }

    /// Writes them down.
    pub fn set_nodes(&self, nodes: &BTreeMap<String, DeviceNode>) -> Result<(), HostError> {
        self.files.write(NODES, nodes)
    }

    /// Its macvlan, physical and routed interfaces.
    pub fn interfaces(&self) -> BTreeMap<String, AttachedNic> {
        self.files.read(INTERFACES).unwrap_or_default()
    }

    /// Writes one down, or strikes it out.
    pub fn set_interface(&self, name: &str, attached: Option<&AttachedNic>) -> Result<(), HostError> {
        let mut all = self.interfaces();
        all.remove(name);
        all.extend(attached.map(|attached| (name.to_owned(), attached.clone())));
        self.files.write(INTERFACES, &all)
    }

    /// The limit of swap that it has got since its start.
    pub fn swap_bytes(&self) -> Option<u64> {
        self.files.read(SWAP).flatten()
    }

    /// Writes it down.
    pub fn set_swap_bytes(&self, bytes: Option<u64>) -> Result<(), HostError> {
        self.files.write(SWAP, &bytes)
    }

    /// The disks that it has got with the mounts below their sources.
    pub fn recursive_disks(&self) -> BTreeSet<String> {
        self.files.read(RECURSIVE).unwrap_or_default()
    }

    /// Records them.
    pub fn set_recursive_disks(&self, names: &BTreeSet<String>) -> Result<(), HostError> {
        if self.recursive_disks() == *names { Ok(()) } else { self.files.write(RECURSIVE, names) }
    }

    /// Whether the machine may have filters for its interfaces.
    pub fn is_filtered(&self) -> bool {
        self.path(FILTERED).exists()
    }

    /// Records that.
    pub fn set_filtered(&self, is_filtered: bool) -> Result<(), HostError> {
        if is_filtered { self.write(FILTERED, "") } else { self.files.remove(FILTERED) }
    }

    /// How it was started; its limits and devices are those that it has now.
    pub fn started(&self) -> Option<DesiredContainer> {
        self.files.read(STARTED)
    }

    /// Writes down what it runs with.
    pub fn start(&self, desired: &DesiredContainer) -> Result<(), HostError> {
        self.files.write(STARTED, desired)
    }

    /// The devices that somebody has begun to attach or detach.
    pub fn unfinished(&self) -> Vec<String> {
        self.files.read(UNFINISHED).unwrap_or_default()
    }

    /// Writes down that the container may have any part of a device.
    pub fn begin_device(&self, name: &str, device: &Device) -> Result<(), HostError> {
        self.files.add_to(UNFINISHED, &name.to_owned())?;
        let Some(mut started) = self.started() else { return Ok(()) };
        started.devices.insert(name.to_owned(), device.clone());
        self.start(&started)
    }

    /// Writes down that it has all of the device, or nothing.
    pub fn end_device(&self, name: &str, is_attached: bool) -> Result<(), HostError> {
        if !is_attached && let Some(mut started) = self.started() {
            started.devices.remove(name);
            self.start(&started)?;
        }
        self.files.take_from(UNFINISHED, &name.to_owned())
    }

    /// The machine's ends of the interfaces that were added since the start: their names and indexes.
    pub fn links(&self) -> BTreeMap<String, u32> {
        self.files.read(LINKS).unwrap_or_default()
    }

    /// Writes down one of them.
    pub fn remember_link(&self, name: &str, index: u32) -> Result<(), HostError> {
        self.files.put_into(LINKS, name, index)
    }

    /// The process that was started last for a proxy device.
    pub fn proxy(&self, name: &str) -> Option<Process> {
        self.files.read::<BTreeMap<String, _>>(PROXIES)?.remove(name)
    }

    /// Writes down the process of a proxy device.
    pub fn remember_proxy(&self, name: &str, process: Process) -> Result<(), HostError> {
        self.files.put_into(PROXIES, name, process)
    }

    /// Writes a file for the engine.
    pub fn write(&self, file: &str, text: &str) -> Result<(), HostError> {
        self.files.write_text(file, text)
    }

    /// Forgets what was said of an earlier start. Who runs stays: a start that was cut short goes on by itself.
    pub fn begin(&self) -> Result<(), HostError> {
        ["lxc.log", "hook.log", UNFINISHED, LINKS, PROXIES, NODES, SWAP]
            .iter()
            .try_for_each(|file| self.files.remove(file))
    }

    /// Forgets everything.
    pub fn forget(&self) -> Result<(), HostError> {
        self.files.forget()
    }

    /// Who runs; `None` when nobody does any more.
    pub fn running(&self) -> Option<Running> {
        let text = fs::read_to_string(self.path("run")).ok()?;
        let running = running(&text, &boot_id())?;
        (running.monitor.runs() || running.init.runs()).then_some(running)
    }

    /// How it ended; `None` when it did so in an earlier life of the machine.
    pub fn ended(&self) -> Option<Ending> {
        ending(&self.ending_record(), &boot_id())
    }

    /// What the hook has recorded of the last ending; empty when there is none.
    pub fn ending_record(&self) -> String {
        fs::read_to_string(self.path(ENDED)).unwrap_or_default()
    }

    /// Replaces that record.
    pub fn set_ending_record(&self, record: &str) -> Result<(), HostError> {
        self.write(ENDED, record)
    }

    /// Processes of the engine that start or keep this very container, whatever is written down.
    pub fn monitors(&self) -> Vec<Process> {
        let home = self.home.display();
        let title = format!("[lxc monitor] {home} {}\0", self.name);
        let start = format!("lxc-start\0-P\0{home}\0-n\0{}\0", self.name);
        Process::all_with(|line| line.starts_with(&title) || line.contains(&start))
    }

    /// What the engine has complained about, the cause first.
    pub fn complaint(&self) -> Option<String> {
        let read = |file: &str| fs::read_to_string(self.path(file)).unwrap_or_default();
        let hook = read("hook.log").trim().replace('\n', "; ");
        if hook.is_empty() { complaint(&read("lxc.log")) } else { Some(hook) }
    }
}

/// What the hook has written down when a container ended: how, and the machine's life.
fn ending(text: &str, boot: &str) -> Option<Ending> {
    match text.trim().split_once('\n')? {
        ("stop", then) if then == boot.trim() => Some(Ending::Halt),
        ("reboot", then) if then == boot.trim() => Some(Ending::Reboot),
        _ => None,
    }
}

/// The processes that the hook has written down: a line for the machine's present life, and the state of both processes.
fn running(text: &str, boot: &str) -> Option<Running> {
    let mut lines = text.lines();
    (lines.next()? == boot.trim()).then_some(())?;
    Some(Running { monitor: Process::of_stat(lines.next()?)?, init: Process::of_stat(lines.next()?)? })
}

/// The first error in a log of the engine, without where in its source it arose.
fn complaint(log: &str) -> Option<String> {
    let line = log.lines().find(|line| line.contains(" ERROR "))?;
    let parts: Vec<&str> = line.split(" - ").skip(2).map(str::trim).collect();
    Some(if parts.is_empty() { line.to_owned() } else { parts.join(": ") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_of_an_earlier_life_of_the_machine_is_none() {
        let stat = |pid: i32| format!("{pid} (lxc-start) S 1 7 7 0 -1 4194624 1 0 0 0 0 0 0 0 20 0 1 0 {pid}00 9 9\n");
        let text = format!("boot\n{}{}", stat(5), stat(6));
        let process = |pid: i32| Process { pid, started: u64::from(pid.unsigned_abs()) * 100 };
        assert_eq!(running(&text, "boot\n"), Some(Running { monitor: process(5), init: process(6) }));
        assert_eq!((running(&text, "another"), running("", "boot"), running("boot\n5 (", "boot")), (None, None, None));
    }

    #[test]
    fn how_a_container_ended_is_forgotten_when_the_machine_is_restarted() {
        let told = |text: &str| ending(text, "boot\n");
        assert_eq!((told("stop\nboot\n"), told("reboot\nboot\n")), (Some(Ending::Halt), Some(Ending::Reboot)));
        for text in ["stop\nearlier\n", "stop\n", "", "nonsense\nboot\n"] {
            assert_eq!(told(text), None, "{text:?}");
        }
    }

    #[test]
    fn the_first_error_is_the_cause() {
        let log = "lxc-start c1 20261221023525.8 WARN     conf - ../src/lxc/conf.c:lxc_map_ids:3628 - newuidmap\n\
                   lxc-start c1 20261221023525.8 ERROR    utils - ../src/lxc/utils.c:open:3 - No such file or directory - Failed to mount \"/x\"\n\
                   lxc-start c1 20261221023525.9 ERROR    start - ../src/lxc/start.c:lxc_spawn:1910 - Failed to spawn\n";
        assert_eq!(complaint(log).as_deref(), Some("No such file or directory: Failed to mount \"/x\""));
        assert_eq!(complaint(""), None);
    }

    #[test]
    fn names_are_no_paths_and_no_options() {
        for name in ["", ".", "..", "../x", "a/b", "-n", ".hidden", "a b", "a\nb", "ä", &"a".repeat(201)] {
            assert_eq!(Folder::of(Path::new("/x"), name).expect_err("refused").reason, "InvalidName", "{name}");
        }
        assert_eq!(
            Folder::of(Path::new("/x"), "shop_web-1.a").expect("a name").path("run"),
            Path::new("/x/containers/shop_web-1.a/run")
        );
    }
}
