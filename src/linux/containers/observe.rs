//! The observed state of containers, from their records and their processes.

mod file_systems;

use super::pause;
use super::record::{Folder, Running};
use super::{LinuxContainers, interfaces, power};
use seedbed_host::{
    ContainerMedium, ContainerState, ContainerUsage, DesiredContainer, HostError, ObservedContainer, Power,
};
use seedbed_model::ReasonCode;

impl LinuxContainers {
    /// The power of a container, for which a pause does not count. One that a dead daemon has left ends here.
    pub(super) async fn power_beside_pause(&self, folder: &Folder, running: Option<Running>) -> Power {
        if running.is_some()
            && self.cgroups.must_be_there().is_ok()
            && let Err(error) = pause::resume_abandoned(self.runner.as_ref(), folder).await
        {
            tracing::warn!(%error, "a container that an earlier daemon has paused stays frozen");
        }
        match self.power(running) {
            Power::Frozen if pause::is_paused(folder) => Power::Running,
            power => power,
        }
    }

    pub(super) fn power(&self, running: Option<Running>) -> Power {
        // An earlier daemon may have started it, and mounted them for itself alone.
        if running.is_some()
            && let Err(error) = self.cgroups.must_be_there()
        {
            tracing::debug!(%error, "a frozen container looks like one that runs");
        }
        match running {
            None => Power::Stopped,
            Some(running) if power::is_frozen(&self.cgroups, running) => Power::Frozen,
            Some(_) => Power::Running,
        }
    }

    pub(super) async fn observe_now(&self, desired: &DesiredContainer) -> Result<Option<ObservedContainer>, HostError> {
        let folder = Folder::of(&self.state, &desired.name)?;
        if !folder.exists() {
            return Ok(None);
        }
        let running = folder.running();
        if let Some(running) = running {
            self.exit_watch.watch(running.monitor);
        }
        let (recorded, started) = (folder.desired(), folder.started().filter(|_| running.is_some()));
        let (settings, desired) = (&desired.settings, &folder.as_recorded(desired, recorded.as_ref()));
        let has_settings = running.is_none() || settings.are_met_by(folder.settings().as_ref());
        let mut needs_restart = started.as_ref().map(|started| desired.needs_restart(started)).unwrap_or_default();
        if started.is_some() {
            needs_restart.extend(settings.start.differences(&folder.started_options()));
        }
        Ok(Some(ObservedContainer {
            medium: medium(desired, recorded.as_ref(), &folder),
            root: recorded.as_ref().map(|recorded| recorded.root.clone()),
            power: self.power_beside_pause(&folder, running).await,
            is_configured: recorded.as_ref() == Some(desired) && has_settings,
            is_limited: started.is_none_or(|started| started.limits == desired.limits),
            has_devices: self.has_devices(&folder, desired, settings, running.is_some()).await,
            needs_restart: needs_restart.into_iter().map(str::to_owned).collect(),
            ended: if running.is_none() { folder.ended() } else { None },
        }))
    }

    pub(super) async fn state_now(&self, name: &str) -> Result<ContainerState, HostError> {
        let running = Folder::of(&self.state, name)?.running();
        let Some(running) = running else { return Ok(ContainerState::default()) };
        let pid = running.init.pid;
        let links = interfaces::links_of(pid).await;
        if !running.init.runs() {
            return Ok(ContainerState::default());
        }
        Ok(ContainerState {
            power: self.power(Some(running)),
            pid,
            processes: self.cgroups.processes_of(pid),
            cpu_ns: self.cgroups.cpu_ns_of(pid),
            memory: self.cgroups.memory_of(pid),
            links: links?,
        })
    }

    pub(super) async fn usage_now(&self, name: &str) -> Result<Option<ContainerUsage>, HostError> {
        let folder = Folder::of(&self.state, name)?;
        let (Some(running), Some(desired)) = (folder.running(), folder.desired()) else { return Ok(None) };
        let (cgroups, state) = (self.cgroups.clone(), self.state.clone());
        // The file system of a disk may be slow to answer.
        let measured = tokio::task::spawn_blocking(move || {
            let usage = cgroups.usage_of(running.init.pid);
            let is_its_own = running.init.runs();
            is_its_own.then(|| ContainerUsage { file_systems: file_systems::of(&state, &desired), ..usage })
        });
        measured.await.map_err(|cause| {
            HostError::transient(format!("measure the container `{name}`"), ReasonCode::Panicked, cause)
        })
    }
}

/// Whether what is recorded under the name of a container was made for this very instance.
pub fn medium(desired: &DesiredContainer, recorded: Option<&DesiredContainer>, folder: &Folder) -> ContainerMedium {
    match recorded {
        Some(recorded) if recorded.uid != desired.uid => ContainerMedium::Foreign {
            what: format!("an earlier container `{}` is still there", desired.name),
            hint: format!("once nobody needs it, stop it and remove `{}`", folder.path("").display()),
        },
        // Without a record, something was only begun.
        Some(_) | None => ContainerMedium::Ours,
    }
}
