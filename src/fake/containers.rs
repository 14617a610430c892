//! Containers in memory, with the same states as real ones.

mod calls;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use serde::{Deserialize, Serialize};
use tokio::sync::Notify;

use super::Faults;
use super::files::FakeFiles;
use super::persisted::Persisted;
use seedbed_host::{
    ContainerMedium, ContainerSettings, ContainerState, ContainerStep, DesiredContainer, Ending, HostError, IdRange,
    Link, Mac, MemoryUse, ObservedContainer, Power,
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
    /// `None` for a container of an earlier release.
    #[serde(default)]
    settings: Option<ContainerSettings>,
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
            let (settings, desired) = (&desired.settings, &as_recorded(desired, Some(container)));
            let has_settings =
                container.power == Power::Stopped || container.settings.as_ref().is_none_or(|it| it == settings);
            let needs = container.started.as_ref().map(|started| desired.needs_restart(started)).unwrap_or_default();
            ObservedContainer {
                medium: container.medium(desired),
                root: Some(container.created_from.root.clone()),
                power: container.power,
                is_configured: container.created_from == *desired && has_settings,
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
            let (settings, desired) = (&desired.settings, &as_recorded(desired, there));
            let done = match step {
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
            };
            let sets_them = done.is_ok() && matches!(step, ContainerStep::Configure | ContainerStep::Start);
            if let Some(container) = all.get_mut(&desired.name).filter(|_| sets_them) {
                container.settings = Some(settings.clone());
            }
            done
        })
    }

    fn running(&self, operation: &str, name: &str) -> Result<FakeContainer, HostError> {
        self.faults.check(&format!("containers.{operation}"), name)?;
        let found = self.containers.get().get(name).filter(|container| container.power == Power::Running).cloned();
        let doing = format!("{operation} in the container `{name}`");
        found.ok_or_else(|| {
            HostError::permanent(doing, ReasonCode::NotRunning, "it is not running").hinting("start it first")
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

/// `desired` in the form of the recorded state: with the ids that it has already, and without its settings.
fn as_recorded(desired: &DesiredContainer, existing: Option<&FakeContainer>) -> DesiredContainer {
    let with_ids = desired.with_ids_of(existing.map(|container| &container.created_from));
    DesiredContainer { settings: ContainerSettings::default(), ..with_ids }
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
        let cause = format!("the container `{}` has the user IDs {}", other.name, other.ids);
        return Err(HostError::permanent(doing, ReasonCode::IdsInUse, cause).hinting("give it another ID range"));
    }
    let created_from = DesiredContainer { ids, ..desired.clone() };
    let new = || FakeContainer {
        created_from: created_from.clone(),
        started: None,
        power: Power::Stopped,
        ended: None,
        files: FakeFiles::default(),
        console: String::new(),
        settings: None,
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
                    HostError::permanent(doing, ReasonCode::NotRunning, "it is not running").hinting("start it first")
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

#[cfg(test)]
mod tests;
