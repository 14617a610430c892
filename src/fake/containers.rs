//! Containers in memory, with the same states as real ones.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::Faults;
use super::files::FakeFiles;
use super::persisted::Persisted;
use super::programs::{self, ProgramContext};
use seedbed_host::{
    ContainerEntry, ContainerLog, ContainerMedium, ContainerState, ContainerStep, Containers, DesiredContainer,
    Disturbance, Ending, Engine, ExecRequest, Execution, FoundFile, HostError, HostFuture, IdRange, Link, Mac,
    MemoryUse, NewFile, ObservedContainer, Power, TerminalSize,
};
use seedbed_model::ReasonCode;

/// The numbers that the users of containers may have.
const IDS: IdRange = IdRange { first: 1_000_000, count: 1_000_000_000 };

/// The containers of a fake machine.
pub struct FakeContainers {
    faults: Faults,
    containers: Persisted<String, FakeContainer>,
    disturbance: Notify,
    has_booted: AtomicBool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct FakeContainer {
    created_from: DesiredContainer,
    started: Option<DesiredContainer>,
    power: Power,
    ended: Option<Ending>,
    files: FakeFiles,
    console: String,
}

impl FakeContainers {
    /// No containers, or those that are kept below `persisted`.
    pub fn new(faults: Faults, persisted: Option<&Path>) -> Self {
        Self {
            faults,
            containers: Persisted::new(persisted, "fake-containers.json"),
            disturbance: Notify::new(),
            has_booted: AtomicBool::new(false),
        }
    }

    /// Whether a container runs.
    pub fn power(&self, name: &str) -> Power {
        self.containers.get().get(name).map_or(Power::Stopped, |container| container.power)
    }

    /// Lets a container end by itself, as `poweroff` and `reboot` in it do; or, with `None`, as a crash does.
    pub fn end(&self, name: &str, ending: Option<Ending>) {
        if let Some(container) = self.containers.get().get_mut(name) {
            container.stop(ending);
        }
        self.disturbance.notify_one();
    }

    /// Loses what a restart of the machine loses: everything that runs, and how other containers had ended.
    pub fn reboot(&self) {
        self.has_booted.store(true, Ordering::Relaxed);
        for container in self.containers.get().values_mut() {
            container.stop(None);
            container.ended = None;
        }
    }

    fn observe_now(&self, desired: &DesiredContainer) -> Result<Option<ObservedContainer>, HostError> {
        self.faults.check("containers.look", &desired.name)?;
        Ok(self.containers.get().get(&desired.name).map(|container| {
            let desired = &desired.with_ids_of(Some(&container.created_from));
            let needs = container.started.as_ref().map(|started| desired.needs_restart(started)).unwrap_or_default();
            ObservedContainer {
                medium: container.medium(desired),
                root: Some(container.created_from.root.clone()),
                power: container.power,
                is_configured: container.created_from == *desired,
                is_limited: container.started.as_ref().is_none_or(|started| started.limits == desired.limits),
                has_devices: container.started.as_ref().is_none_or(|started| started.devices == desired.devices),
                needs_restart: needs.into_iter().map(str::to_owned).collect(),
                ended: container.ended,
            }
        }))
    }

    fn act_now(&self, desired: &DesiredContainer, step: &ContainerStep) -> Result<(), HostError> {
        let doing = format!("{step} (container `{}`)", desired.name);
        self.containers.change(std::slice::from_ref(&desired.name), |all| {
            let there = all.get(&desired.name);
            if let Some(container) = there {
                container.medium(desired).refuse(&doing)?;
            }
            let desired = &desired.with_ids_of(there.map(|container| &container.created_from));
            match step {
                ContainerStep::Configure => configure(all, desired, &doing),
                ContainerStep::Remove if all.get(&desired.name).is_some_and(|it| it.power != Power::Stopped) => {
                    Err(HostError::permanent(doing, ReasonCode::StillRunning, "it runs").hinting("stop it first"))
                }
                ContainerStep::Remove => {
                    all.remove(&desired.name);
                    Ok(())
                }
                step => match all.get_mut(&desired.name) {
                    Some(container) => container.change(desired, step, &doing),
                    None if matches!(step, ContainerStep::Stop { .. } | ContainerStep::Kill) => Ok(()),
                    None => Err(HostError::transient(doing, ReasonCode::OutOfOrder, "it is not configured")),
                },
            }
        })
    }

    fn running(&self, operation: &str, name: &str) -> Result<FakeContainer, HostError> {
        self.faults.check(&format!("containers.{operation}"), name)?;
        let found = self.containers.get().get(name).filter(|container| container.power == Power::Running).cloned();
        let doing = format!("{operation} in the container `{name}`");
        found.ok_or_else(|| {
            HostError::permanent(doing, ReasonCode::NotRunning, "it does not run").hinting("start it first")
        })
    }

    fn with_files<R>(
        &self,
        operation: &str,
        (name, path): (&str, &str),
        work: impl FnOnce(&mut FakeFiles) -> Result<R, (ReasonCode, &'static str)>,
    ) -> Result<R, HostError> {
        self.faults.check(&format!("containers.{operation}"), name)?;
        let doing = format!("{operation} `{path}` of the container `{name}`");
        self.containers.change(&[name.to_owned()], |all| {
            let missing = || {
                HostError::permanent(&doing, ReasonCode::ContainerMissing, format!("there is no container `{name}`"))
            };
            let container = all.get_mut(name).ok_or_else(missing)?;
            work(&mut container.files).map_err(|(reason, cause)| HostError::permanent(&doing, reason, cause))
        })
    }
}

fn configure(
    all: &mut BTreeMap<String, FakeContainer>,
    desired: &DesiredContainer,
    doing: &str,
) -> Result<(), HostError> {
    let others: Vec<&DesiredContainer> =
        all.values().map(|it| &it.created_from).filter(|it| it.name != desired.name).collect();
    let taken: Vec<IdRange> = others.iter().map(|other| other.ids).collect();
    let Some(ids) = desired.ids.chosen(IDS, &taken) else { return Err(IdRange::exhausted(doing)) };
    if let Some(other) = others.iter().find(|other| other.ids.collides(ids)) {
        let cause = format!("the container `{}` has the numbers {} for its users", other.name, other.ids);
        return Err(HostError::permanent(doing, ReasonCode::IdsInUse, cause).hinting("give it other numbers"));
    }
    let created_from = DesiredContainer { ids, ..desired.clone() };
    let new = || FakeContainer {
        created_from: created_from.clone(),
        started: None,
        power: Power::Stopped,
        ended: None,
        files: FakeFiles::default(),
        console: String::new(),
    };
    all.entry(desired.name.clone()).or_insert_with(new).created_from = created_from.clone();
    Ok(())
}

impl FakeContainer {
    fn medium(&self, desired: &DesiredContainer) -> ContainerMedium {
        match self.created_from.uid == desired.uid {
            true => ContainerMedium::Ours,
            false => ContainerMedium::Foreign {
                what: format!("an earlier container `{}` is still there", desired.name),
                hint: "remove it once nobody needs it".to_owned(),
            },
        }
    }

    fn stop(&mut self, ending: Option<Ending>) {
        if self.power != Power::Stopped {
            (self.power, self.started, self.ended) = (Power::Stopped, None, ending);
        }
    }

    fn change(&mut self, desired: &DesiredContainer, step: &ContainerStep, doing: &str) -> Result<(), HostError> {
        match (step, self.power) {
            (ContainerStep::Start, Power::Stopped) if self.created_from != *desired => {
                let cause = "it is not configured as it is to be started";
                return Err(HostError::transient(doing, ReasonCode::OutOfOrder, cause));
            }
            (ContainerStep::Start, Power::Stopped) => {
                (self.power, self.started, self.ended) = (Power::Running, Some(desired.clone()), None);
                self.console = format!("{} has started\r\n", desired.hostname);
            }
            (ContainerStep::Stop { .. } | ContainerStep::Kill, _) => self.stop(Some(Ending::Halt)),
            (ContainerStep::Freeze, Power::Stopped) => {
                return Err(
                    HostError::permanent(doing, ReasonCode::NotRunning, "it does not run").hinting("start it first")
                );
            }
            (ContainerStep::Freeze, _) => self.power = Power::Frozen,
            (ContainerStep::Unfreeze, Power::Frozen) => self.power = Power::Running,
            (ContainerStep::Plug, _) => {
                if let Some(started) = &mut self.started {
                    started.devices.clone_from(&desired.devices);
                }
            }
            (ContainerStep::Limit, _) => {
                if let Some(started) = &mut self.started {
                    started.limits.clone_from(&desired.limits);
                }
            }
            (ContainerStep::Start | ContainerStep::Unfreeze | ContainerStep::Configure | ContainerStep::Remove, _) => {}
        }
        Ok(())
    }

    fn state(&self) -> ContainerState {
        if self.power == Power::Stopped {
            return ContainerState::default();
        }
        let link = |name: &str, kind: &str, hwaddr: Option<Mac>| {
            let (name, kind) = (name.to_owned(), kind.to_owned());
            Link { name, kind, hwaddr, mtu: 1500, up: true, ..Link::default() }
        };
        let nics = self.started.iter().flat_map(DesiredContainer::nics);
        let nics = nics.map(|nic| link(&nic.name, "unknown", Some(nic.hwaddr)));
        ContainerState {
            power: self.power,
            pid: 4242,
            processes: 1,
            cpu_ns: 1_000_000,
            memory: MemoryUse { used: 1 << 20, peak: 1 << 20, swap: 0 },
            links: nics.chain([link("lo", "loopback", None)]).collect(),
        }
    }
}

/// The name of a step in [`FakeHost::fail`](super::FakeHost::fail): `containers.start`.
fn operation(step: &ContainerStep) -> &'static str {
    match step {
        ContainerStep::Configure => "configure",
        ContainerStep::Limit => "limit",
        ContainerStep::Plug => "plug",
        ContainerStep::Start => "start",
        ContainerStep::Stop { .. } => "stop",
        ContainerStep::Kill => "kill",
        ContainerStep::Freeze => "freeze",
        ContainerStep::Unfreeze => "unfreeze",
        ContainerStep::Remove => "remove",
    }
}

impl Containers for FakeContainers {
    fn engine(&self) -> HostFuture<'_, Engine> {
        let engine = Engine { version: "fake".to_owned(), missing: None, ids: Some(IDS) };
        Box::pin(async { self.faults.check("containers.engine", Faults::ANY).map(|()| engine) })
    }

    fn list(&self) -> HostFuture<'_, Vec<ContainerEntry>> {
        Box::pin(async {
            self.faults.check("containers.list", Faults::ANY)?;
            let entry = |(name, container): (&String, &FakeContainer)| ContainerEntry {
                name: name.clone(),
                uid: Some(container.created_from.uid),
                power: container.power,
            };
            Ok(self.containers.get().iter().map(entry).collect())
        })
    }

    fn observe<'a>(&'a self, container: &'a DesiredContainer) -> HostFuture<'a, Option<ObservedContainer>> {
        Box::pin(async { self.observe_now(container) })
    }

    fn act<'a>(&'a self, container: &'a DesiredContainer, step: &'a ContainerStep) -> HostFuture<'a, ()> {
        Box::pin(async {
            self.faults.meet(&format!("containers.{}", operation(step)), &container.name).await?;
            self.act_now(container, step)
        })
    }

    fn users_of(&self, volume: &seedbed_host::VolumeId) -> Vec<String> {
        let uses = |it: &FakeContainer| it.power != Power::Stopped && it.started.iter().any(|it| it.has_volume(volume));
        self.containers.get().iter().filter(|(_, container)| uses(container)).map(|(name, _)| name.clone()).collect()
    }

    fn state<'a>(&'a self, name: &'a str) -> HostFuture<'a, ContainerState> {
        Box::pin(async {
            self.faults.check("containers.state", name)?;
            Ok(self.containers.get().get(name).map(FakeContainer::state).unwrap_or_default())
        })
    }

    fn exec<'a>(&'a self, name: &'a str, program: &'a ExecRequest) -> HostFuture<'a, Execution> {
        Box::pin(async {
            let FakeContainer { created_from, .. } = self.running("exec", name)?;
            let (hostname, mut environment) = (created_from.hostname, created_from.environment);
            environment.extend(program.environment.clone());
            Ok(programs::run(program, ProgramContext { hostname, environment }))
        })
    }

    fn console<'a>(&'a self, name: &'a str, size: TerminalSize) -> HostFuture<'a, Execution> {
        Box::pin(async move {
            let FakeContainer { created_from, .. } = self.running("console", name)?;
            let echo = ExecRequest { command: vec!["cat".to_owned()], terminal: Some(size), ..ExecRequest::default() };
            Ok(programs::run(&echo, ProgramContext { hostname: created_from.hostname, environment: BTreeMap::new() }))
        })
    }

    fn log<'a>(&'a self, name: &'a str, log: ContainerLog) -> HostFuture<'a, Vec<u8>> {
        Box::pin(async move {
            self.faults.check("containers.log", name)?;
            let containers = self.containers.get();
            let text = containers.get(name).filter(|_| log == ContainerLog::Console).map(|it| it.console.clone());
            Ok(text.unwrap_or_default().into_bytes())
        })
    }

    fn clear_log<'a>(&'a self, name: &'a str, log: ContainerLog) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.containers.change(&[name.to_owned()], |all| {
                if let Some(container) = all.get_mut(name).filter(|_| log == ContainerLog::Console) {
                    container.console.clear();
                }
                Ok(())
            })
        })
    }

    fn read_file<'a>(&'a self, name: &'a str, path: &'a str) -> HostFuture<'a, FoundFile> {
        Box::pin(async move { self.with_files("read", (name, path), |files| files.read(path)) })
    }

    fn write_file<'a>(&'a self, name: &'a str, path: &'a str, file: NewFile) -> HostFuture<'a, ()> {
        Box::pin(async move {
            let file = super::files::collected(file).await?;
            self.with_files("write", (name, path), |files| files.write(path, file))
        })
    }

    fn delete_file<'a>(&'a self, name: &'a str, path: &'a str) -> HostFuture<'a, ()> {
        Box::pin(async move { self.with_files("delete", (name, path), |files| files.remove(path)) })
    }

    fn disturbed(&self) -> Disturbance<'_> {
        Box::pin(self.disturbance.notified())
    }

    fn has_booted(&self) -> bool {
        self.has_booted.load(Ordering::Relaxed)
    }

    fn finish_boot(&self) {
        self.has_booted.store(false, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests;
