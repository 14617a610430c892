//! The frozen trait of containers. Its desired container has no settings: two further methods compare and set them.

use std::collections::BTreeMap;
use std::future::{pending, ready};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::mpsc::UnboundedReceiver;

use super::frozen_trait::{Adapted, Shared};
use crate::{
    ByteSink, ByteStream, ContainerEntry, ContainerLog, ContainerSettings, ContainerState, ContainerStep,
    ContainerUsage, Device, Disturbance, Engine, ExecRequest, Execution, FoundFile, GuestSocket, HaltPolicy,
    HostFuture, IdRange, Limits, NewFile, Nic, ObservedContainer, Power, TerminalSize, VolumeId,
};
use seedbed_model::Revision;

/// The desired state of a container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DesiredContainer {
    /// The name on the machine: `web1`, `shop_web1`.
    pub name: String,
    /// Distinguishes the container from an earlier one of the same name.
    pub uid: Revision,
    /// The host name inside.
    pub hostname: String,
    /// The architecture, as the kernel names it: `x86_64`.
    pub architecture: String,
    /// The root volume.
    pub root: VolumeId,
    /// The user and group ids on the machine, or [`IdRange::ANY`].
    pub ids: IdRange,
    /// The resource limits.
    pub limits: Limits,
    /// The environment of its programs.
    pub environment: BTreeMap<String, String>,
    /// The devices by name.
    pub devices: BTreeMap<String, Device>,
    /// Whether it may have containers of its own.
    pub nesting: bool,
}

impl DesiredContainer {
    /// The minimum that is needed to find, stop and remove a container.
    pub fn bare(name: String, uid: Revision) -> Self {
        Self::of(&crate::DesiredContainer::bare(name, uid))
    }

    /// The differences from `started` that take effect only with a restart.
    pub fn needs_restart(&self, started: &Self) -> Vec<&'static str> {
        self.current().needs_restart(&started.current())
    }

    /// The same with the ids that the container has already, unless others are requested.
    #[must_use]
    pub fn with_ids_of(&self, known: Option<&Self>) -> Self {
        Self::of(&self.current().with_ids_of(known.map(Self::current).as_ref()))
    }

    /// The interfaces.
    pub fn nics(&self) -> impl Iterator<Item = &Nic> {
        self.devices.values().filter_map(|device| if let Device::Nic(nic) = device { Some(nic) } else { None })
    }

    fn of(current: &crate::DesiredContainer) -> Self {
        let crate::DesiredContainer {
            name,
            uid,
            hostname,
            architecture,
            root,
            ids,
            limits,
            environment,
            devices,
            nesting,
            ..
        } = current.clone();
        Self { name, uid, hostname, architecture, root, ids, limits, environment, devices, nesting }
    }

    fn current(&self) -> crate::DesiredContainer {
        let Self { name, uid, hostname, architecture, root, ids, limits, environment, devices, nesting } = self.clone();
        let bare = crate::DesiredContainer::bare(name, uid);
        crate::DesiredContainer { hostname, architecture, root, ids, limits, environment, devices, nesting, ..bare }
    }

    /// The current type with the settings that the machine has recorded, so that they stay as they are.
    fn current_on(&self, containers: &dyn crate::Containers) -> crate::DesiredContainer {
        let settings = containers.configured(&self.name).map(|it| it.settings).unwrap_or_default();
        crate::DesiredContainer { settings, ..self.current() }
    }
}

frozen_trait! {
    /// The containers of one machine.
    Containers = crate::Containers;
    unchanged {
        /// The container engine, or what is missing for it.
        fn engine() -> HostFuture<'a, Engine>;
        /// Every container, in the order of their names.
        fn list() -> HostFuture<'a, Vec<ContainerEntry>>;
        /// The power state, usage and interfaces of a container.
        fn state(name: &'a str) -> HostFuture<'a, ContainerState>;
        /// Runs a program in a running container.
        fn exec(name: &'a str, program: &'a ExecRequest) -> HostFuture<'a, Execution>;
        /// Attaches to the console of a running container.
        fn console(name: &'a str, size: TerminalSize) -> HostFuture<'a, Execution>;
        /// The latest part of a log.
        fn log(name: &'a str, log: ContainerLog) -> HostFuture<'a, Vec<u8>>;
        /// Empties a log.
        fn clear_log(name: &'a str, log: ContainerLog) -> HostFuture<'a, ()>;
        /// Reads a file, link or directory of a container, running or not.
        fn read_file(name: &'a str, path: &'a str) -> HostFuture<'a, FoundFile>;
        /// Creates or overwrites a file, link or directory of a container, running or not.
        fn write_file(name: &'a str, path: &'a str, file: NewFile) -> HostFuture<'a, ()>;
        /// Removes a file, link or empty directory of a container, running or not.
        fn delete_file(name: &'a str, path: &'a str) -> HostFuture<'a, ()>;
        /// Whether `serve_sftp` answers. The default is no.
        fn has_sftp() -> bool = false;
        /// Answers SFTP requests until they end. The default answers none.
        fn serve_sftp(name: &'a str, requests: ByteStream, replies: ByteSink) -> HostFuture<'a, ()> = Box::pin(ready(Ok(())));
        /// The resource usage of a running container. The default measures none.
        fn usage(name: &'a str) -> HostFuture<'a, Option<ContainerUsage>> = Box::pin(ready(Ok(None)));
        /// Waits until a container has ended. The default waits forever.
        fn disturbed() -> Disturbance<'a> = Box::pin(pending());
        /// How long a container gets to shut down before it is killed.
        fn shutdown_timeout(name: &str) -> Duration = Duration::from_secs(HaltPolicy::default().timeout_s.into());
        /// The names of the running containers that have a volume. The default is none.
        fn users_of(volume: &VolumeId) -> Vec<String> = Vec::new();
        /// The guest API sockets of all containers, for the first caller. The default has none.
        fn guest_sockets() -> Option<UnboundedReceiver<GuestSocket>> = None;
        /// Whether the machine has booted since `finish_boot`. The default is no.
        fn has_booted() -> bool = false;
        /// Records that the member has tried to restore everything that it had before the boot.
        fn finish_boot() = ();
    }
    changed(this) {
        /// The state of a container; `None` when nothing of this name exists.
        fn observe(container: &'a DesiredContainer) -> HostFuture<'a, Option<ObservedContainer>>
            => Box::pin(async move { this.observe(&container.current_on(this)).await });
        /// Does one step, which may be repeated after a crash.
        fn act(container: &'a DesiredContainer, step: &'a ContainerStep) -> HostFuture<'a, ()>
            => Box::pin(async move { this.act(&container.current_on(this), step).await });
        /// Whether a running container has these settings. The default is yes.
        fn has_settings(name: &str, settings: &ContainerSettings) -> bool = true
            => this.configured(name).is_some_and(|configured| configured.settings == *settings);
        /// Gives a configured container these settings. The default ignores them.
        fn set_settings(name: &'a str, settings: &'a ContainerSettings) -> HostFuture<'a, ()> = Box::pin(ready(Ok(())))
            => Box::pin(async move {
                let Some(configured) = this.configured(name) else { return Ok(()) };
                let container = crate::DesiredContainer { settings: settings.clone(), ..configured };
                this.act(&container, &ContainerStep::Configure).await
            });
    }
    adapted {
        fn stability(&self, _: &str) -> crate::Stability {
            crate::Stability::STABLE
        }

        fn observe<'a>(&'a self, container: &'a crate::DesiredContainer) -> HostFuture<'a, Option<ObservedContainer>> {
            Box::pin(async move {
                let mut observed = self.0.observe(&DesiredContainer::of(container)).await?;
                if let Some(running) = observed.as_mut().filter(|observed| observed.power != Power::Stopped)
                    && !self.0.has_settings(&container.name, &container.settings)
                {
                    (running.is_configured, running.has_devices) = (false, false);
                }
                Ok(observed)
            })
        }

        fn act<'a>(&'a self, container: &'a crate::DesiredContainer, step: &'a ContainerStep) -> HostFuture<'a, ()> {
            Box::pin(async move {
                if matches!(step, ContainerStep::Configure | ContainerStep::Start) {
                    self.0.set_settings(&container.name, &container.settings).await?;
                }
                self.0.act(&DesiredContainer::of(container), step).await
            })
        }

        fn power_of<'a>(&'a self, name: &'a str) -> HostFuture<'a, Power> {
            Box::pin(async move { Ok(self.0.state(name).await?.power) })
        }

        fn is_paused(&self, _: &str) -> bool {
            false
        }

        fn configured(&self, _: &str) -> Option<crate::DesiredContainer> {
            None
        }

        fn connect<'a>(&'a self, name: &'a str, _: u16) -> HostFuture<'a, (ByteStream, ByteSink)> {
            let (doing, cause) = (format!("connect to the container `{name}`"), "this host has no such operation");
            Box::pin(ready(Err(crate::HostError::permanent(doing, seedbed_model::ReasonCode::Unsupported, cause))))
        }

        fn has_taken(&self, _: &str) -> bool {
            false
        }
    }
}
