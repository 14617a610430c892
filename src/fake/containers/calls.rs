//! The calls of the trait `Containers`, each with its simulated failures.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::mpsc;

use super::{FakeContainer, FakeContainers, IDS};
use crate::Faults;
use crate::programs::{self, ProgramContext};
use seedbed_host::{
    ByteSink, ByteStream, ContainerEntry, ContainerLog, ContainerState, ContainerStep, ContainerUsage, Containers,
    DesiredContainer, Disturbance, Engine, ExecRequest, Execution, FoundContent, FoundFile, GuestSocket, HostError,
    HostFuture, NewFile, ObservedContainer, Power, TerminalSize,
};
use seedbed_model::ReasonCode;

/// The name of a step in [`FakeHost::fail`](crate::FakeHost::fail): `containers.start`.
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

    /// A simulated container listens on a port while it has the file `/ports/PORT`, whose content is the response.
    fn connect<'a>(&'a self, name: &'a str, port: u16) -> HostFuture<'a, (ByteStream, ByteSink)> {
        Box::pin(async move {
            match self.running("connect", name)?.files.read(&format!("/ports/{port}")).map(|found| found.content) {
                Ok(FoundContent::File { bytes, .. }) => Ok((bytes, Box::pin(tokio::io::sink()) as ByteSink)),
                _ => Err(HostError::transient(format!("connect to port {port}"), ReasonCode::IoFailed, "refused")),
            }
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
            let file = crate::files::collected(file).await?;
            self.with_files("write", (name, path), |files| files.write(path, file))
        })
    }

    fn delete_file<'a>(&'a self, name: &'a str, path: &'a str) -> HostFuture<'a, ()> {
        Box::pin(async move { self.with_files("delete", (name, path), |files| files.remove(path)) })
    }

    fn power_of<'a>(&'a self, name: &'a str) -> HostFuture<'a, Power> {
        Box::pin(async { self.faults.check("containers.state", name).map(|()| self.power(name)) })
    }

    fn has_sftp(&self) -> bool {
        false
    }

    fn serve_sftp<'a>(&'a self, name: &'a str, _: ByteStream, _: ByteSink) -> HostFuture<'a, ()> {
        let doing = format!("serve the files of the container `{name}`");
        Box::pin(async { Err(HostError::permanent(doing, ReasonCode::Unsupported, "a simulated host has no SFTP")) })
    }

    /// A simulated container has no control groups to measure.
    fn usage<'a>(&'a self, _: &'a str) -> HostFuture<'a, Option<ContainerUsage>> {
        Box::pin(async { Ok(None) })
    }

    fn configured(&self, name: &str) -> Option<DesiredContainer> {
        let FakeContainer { created_from, settings, .. } = self.containers.get().get(name)?.clone();
        Some(DesiredContainer { settings: settings.unwrap_or_default(), ..created_from })
    }

    fn shutdown_timeout(&self, name: &str) -> Duration {
        Duration::from_secs(self.configured(name).map(|it| it.settings.halt).unwrap_or_default().timeout_s.into())
    }

    /// Simulated volumes are copied at once.
    fn is_paused(&self, _: &str) -> bool {
        false
    }

    /// A simulated container takes no interface away from its machine.
    fn has_taken(&self, _: &str) -> bool {
        false
    }

    /// A simulated container runs no program that could call the guest API.
    fn guest_sockets(&self) -> Option<mpsc::UnboundedReceiver<GuestSocket>> {
        None
    }

    fn disturbed(&self) -> Disturbance<'_> {
        Box::pin(self.disturbance.notified())
    }

    fn stability(&self, _: &str) -> seedbed_host::Stability {
        seedbed_host::Stability::STABLE
    }

    fn has_booted(&self) -> bool {
        self.has_booted.load(Ordering::Relaxed)
    }

    fn finish_boot(&self) {
        self.has_booted.store(false, Ordering::Relaxed);
    }
}
