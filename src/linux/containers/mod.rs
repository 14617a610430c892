//! Containers of this machine, on the command-line tools of liblxc.
//!
//! The desired state of a container is written down in its folder; the engine's configuration is made from that each time it is
//! started. The engine's own process keeps it from then on, and two hooks write down who runs and how it ended, so that a daemon
//! that comes later knows as much as the one that started it.

mod boot;
mod cgroups;
mod config;
mod devices;
mod engine;
mod exec;
mod exit_watch;
mod files;
mod guard;
mod guest_sockets;
mod inside;
mod interfaces;
mod lingering_users;
mod logs;
mod lxcfs;
mod observe;
mod pause;
mod power;
mod prepare;
mod record;
mod start;
mod tail;
mod terminal;
mod volume_users;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OnceCell, mpsc};

use super::Runner;
use super::network::Kernel;
use super::volumes::Drivers;
use cgroups::Cgroups;
use exit_watch::ExitWatch;
use guest_sockets::GuestSockets;
use logs::{clear_log, read_log};
use observe::medium;
use record::{Folder, Running};
use seedbed_host::{
    ByteSink, ByteStream, ContainerEntry, ContainerLog, ContainerState, ContainerStep, Containers, DesiredContainer,
    Disturbance, Engine, ExecRequest, Execution, FoundFile, GuestSocket, HostError, HostFuture, IdRange, Locks,
    NewFile, ObservedContainer, Power, Stability, TerminalSize,
};
use seedbed_model::{CollectMap as _, ReasonCode};

pub use guard::{GUARD_COMMAND, LinuxGuard, run_guard};
pub use volume_users::RunningContainers;

/// The containers of this machine.
pub struct LinuxContainers {
    state: PathBuf,
    runner: Arc<dyn Runner>,
    kernel: Arc<Kernel>,
    drivers: Arc<Drivers>,
    cgroups: Cgroups,
    locks: Locks,
    exit_watch: Arc<ExitWatch>,
    guest_sockets: GuestSockets,
    /// What the engine has said of itself, once it has nothing missing.
    engine: OnceCell<Engine>,
    /// The numbers of every container by its name, once they were read. Two are never given the same ones, however many are
    /// configured at once. One that runs with other numbers than those of its next start has both.
    ids: Mutex<Option<BTreeMap<String, Vec<IdRange>>>>,
    /// Whether the kernel translates the owners of files, by pool: trying it out takes time.
    translates: Mutex<BTreeMap<String, bool>>,
}

impl LinuxContainers {
    /// Keeps what belongs to containers below `state_dir`. Programs are run through `runner`.
    pub fn new(state_dir: &Path, runner: Arc<dyn Runner>, kernel: Arc<Kernel>, drivers: Arc<Drivers>) -> Self {
        Self {
            state: state_dir.to_owned(),
            runner,
            kernel,
            drivers,
            cgroups: Cgroups::new(Path::new("/")),
            locks: Locks::default(),
            exit_watch: Arc::default(),
            guest_sockets: GuestSockets::default(),
            engine: OnceCell::new(),
            ids: Mutex::default(),
            translates: Mutex::default(),
        }
    }

    async fn engine_now(&self) -> Engine {
        if let Some(engine) = self.engine.get() {
            return engine.clone();
        }
        let engine = engine::engine(self.runner.as_ref(), &self.cgroups).await;
        if engine.missing.is_none() {
            let _somebody_was_faster = self.engine.set(engine.clone());
        }
        engine
    }

    async fn act_now(&self, desired: &DesiredContainer, step: &ContainerStep) -> Result<(), HostError> {
        let folder = Folder::of(&self.state, &desired.name)?;
        let doing = format!("{step} (container `{}`)", desired.name);
        let _held = self.locks.hold(&desired.name).await;
        let (recorded, running) = (folder.desired(), folder.running());
        medium(desired, recorded.as_ref(), &folder).refuse(&doing)?;
        // The range of ids depends on the settings, so they come first.
        if matches!(step, ContainerStep::Configure | ContainerStep::Start) {
            folder.set_settings(&desired.settings)?;
            running.map_or(Ok(()), |_| self.guest_sockets.update(&folder))?;
        }
        let desired = &folder.as_recorded(desired, recorded.as_ref());
        if matches!(step, ContainerStep::Configure | ContainerStep::Stop { .. } | ContainerStep::Kill) {
            let _a_full_disk_must_not_prevent_a_stop = start::stability::reset(&folder);
        }
        match (step, running) {
            (ContainerStep::Configure, _) => self.configure(&folder, desired, &doing),
            // Its init has just ended, and the engine still cleans up.
            (ContainerStep::Start, Some(ending)) if !ending.init.runs() => {
                self.expecting_the_end(ending, power::kill(ending, &doing)).await?;
                self.start(&folder, desired, &doing).await
            }
            (ContainerStep::Start | ContainerStep::Plug, Some(running)) => self.plug(&folder, desired, running).await,
            (ContainerStep::Start, None) => self.start(&folder, desired, &doing).await,
            (ContainerStep::Remove, None) => self.unplug(&folder).await.and_then(|()| self.remove(&folder)),
            (ContainerStep::Remove, Some(_)) => {
                Err(HostError::permanent(doing, ReasonCode::StillRunning, "it runs").hinting("stop it first"))
            }
            (ContainerStep::Limit, Some(running)) => self.limit(&folder, desired, running, &doing),
            (ContainerStep::Stop { within }, Some(running)) => {
                self.unfreeze(&folder, running, &doing).await?;
                self.expecting_the_end(running, power::stop(running, *within, &doing)).await?;
                self.unplug(&folder).await
            }
            (ContainerStep::Kill, Some(running)) => {
                match guard::leases::has_ended(&folder) {
                    true => guard::process::kill_frozen(&folder, running, &self.cgroups)?,
                    false => self.unfreeze(&folder, running, &doing).await?,
                }
                self.expecting_the_end(running, power::kill(running, &doing)).await?;
                self.unplug(&folder).await
            }
            (ContainerStep::Freeze, Some(_)) => pause::freeze(self.runner.as_ref(), &folder, &doing).await,
            (ContainerStep::Unfreeze, Some(_)) => pause::unfreeze(self.runner.as_ref(), &folder, &doing).await,
            (ContainerStep::Freeze, None) => Err(not_running(doing)),
            (_, None) => self.unplug(&folder).await,
        }
    }

    /// Ends a container. Nobody has to be told of that.
    async fn expecting_the_end(
        &self,
        running: Running,
        ending: impl Future<Output = Result<(), HostError>>,
    ) -> Result<(), HostError> {
        self.exit_watch.forget(running.monitor);
        let ended = ending.await;
        if ended.is_err() {
            self.exit_watch.watch(running.monitor);
        }
        ended
    }

    fn configure(&self, folder: &Folder, desired: &DesiredContainer, doing: &str) -> Result<(), HostError> {
        let mut ids = self.ids.lock();
        let ids = match &mut *ids {
            Some(ids) => ids,
            unread => {
                let recorded = record::all(&self.state)?.into_iter();
                unread.insert(recorded.map(|folder| (folder.name.clone(), folder.ids())).collect_map())
            }
        };
        let others = || {
            let others = ids.iter().filter(|(name, _)| **name != desired.name);
            others.flat_map(|(name, all)| all.iter().map(move |taken| (name, *taken)))
        };
        let taken: Vec<IdRange> = others().map(|(_, taken)| taken).collect();
        let Some(own) = desired.ids.chosen(engine::machine_ids(), &taken) else {
            return Err(IdRange::exhausted(doing));
        };
        let is_shared = folder.shares_ids() && own == desired.ids && !desired.is_privileged();
        if is_shared {
            engine::must_be_for_containers(own, doing)?;
        }
        // Another container may have stopped sharing this one's range, and still run with it.
        let shares =
            |name: &str| folder.ids().contains(&own) || Folder::of(&self.state, name).is_ok_and(|it| it.shares_ids());
        let collides =
            |(name, taken): &(&String, IdRange)| taken.collides(own) && !(is_shared && *taken == own && shares(name));
        if let Some((name, taken)) = others().find(collides) {
            let cause = format!("the container `{name}` has the user IDs {taken}");
            return Err(HostError::permanent(doing, ReasonCode::IdsInUse, cause).hinting("give it another ID range"));
        }
        folder.set_desired(&DesiredContainer { ids: own, ..desired.clone() })?;
        ids.insert(desired.name.clone(), folder.ids());
        if is_shared { Ok(()) } else { folder.stop_sharing_ids() }
    }

    fn remove(&self, folder: &Folder) -> Result<(), HostError> {
        let mut ids = self.ids.lock();
        folder.forget()?;
        ids.as_mut().map(|ids| ids.remove(&folder.name));
        Ok(())
    }

    /// Thaws a container for its end, also during a pause.
    async fn unfreeze(&self, folder: &Folder, running: Running, doing: &str) -> Result<(), HostError> {
        match power::is_frozen(&self.cgroups, running) {
            true => power::freeze(self.runner.as_ref(), folder, false, doing).await,
            false => Ok(()),
        }
    }

    fn running(&self, name: &str, doing: &str) -> Result<(Folder, Running), HostError> {
        let folder = Folder::of(&self.state, name)?;
        let running = folder.running().filter(|running| running.init.runs());
        running.map(|running| (folder, running)).ok_or_else(|| not_running(format!("{doing} the container `{name}`")))
    }

    fn log_path(&self, name: &str, log: ContainerLog) -> Result<PathBuf, HostError> {
        Ok(Folder::of(&self.state, name)?.path(match log {
            ContainerLog::Console => "console.log",
            ContainerLog::Engine => "lxc.log",
        }))
    }
}

fn not_running(doing: String) -> HostError {
    HostError::permanent(doing, ReasonCode::NotRunning, "it is not running").hinting("start it first")
}

impl Containers for LinuxContainers {
    fn engine(&self) -> HostFuture<'_, Engine> {
        Box::pin(async { Ok(self.engine_now().await) })
    }

    fn list(&self) -> HostFuture<'_, Vec<ContainerEntry>> {
        Box::pin(async {
            let entry = |folder: Folder| {
                let power = self.power(folder.running());
                ContainerEntry { uid: folder.desired().map(|recorded| recorded.uid), name: folder.name, power }
            };
            Ok(record::all(&self.state)?.into_iter().map(entry).collect())
        })
    }

    fn observe<'a>(&'a self, container: &'a DesiredContainer) -> HostFuture<'a, Option<ObservedContainer>> {
        Box::pin(self.observe_now(container))
    }

    fn act<'a>(&'a self, container: &'a DesiredContainer, step: &'a ContainerStep) -> HostFuture<'a, ()> {
        Box::pin(self.act_now(container, step))
    }

    fn state<'a>(&'a self, name: &'a str) -> HostFuture<'a, ContainerState> {
        Box::pin(self.state_now(name))
    }

    fn power_of<'a>(&'a self, name: &'a str) -> HostFuture<'a, Power> {
        Box::pin(async {
            let folder = Folder::of(&self.state, name)?;
            Ok(self.power_beside_pause(&folder, folder.running().filter(|it| it.init.runs())).await)
        })
    }

    fn is_paused(&self, name: &str) -> bool {
        Folder::of(&self.state, name).is_ok_and(|folder| pause::is_under_way(&folder))
    }

    fn exec<'a>(&'a self, name: &'a str, program: &'a ExecRequest) -> HostFuture<'a, Execution> {
        Box::pin(async move {
            pause::until_resumed(&Folder::of(&self.state, name)?).await;
            let (folder, _) = self.running(name, "run a program in")?;
            let environment = folder.desired().map(|recorded| recorded.environment).unwrap_or_default();
            exec::exec(&folder, program, &environment)
        })
    }

    fn connect<'a>(&'a self, name: &'a str, port: u16) -> HostFuture<'a, (ByteStream, ByteSink)> {
        Box::pin(async move { interfaces::connect(self.running(name, "connect to")?.1.init, port).await })
    }

    fn console<'a>(&'a self, name: &'a str, size: TerminalSize) -> HostFuture<'a, Execution> {
        Box::pin(async move { exec::console(&self.running(name, "attach to")?.0, size) })
    }

    fn log<'a>(&'a self, name: &'a str, log: ContainerLog) -> HostFuture<'a, Vec<u8>> {
        Box::pin(async move { Ok(read_log(&self.log_path(name, log)?)) })
    }

    fn clear_log<'a>(&'a self, name: &'a str, log: ContainerLog) -> HostFuture<'a, ()> {
        Box::pin(async move { clear_log(&self.log_path(name, log)?) })
    }

    fn read_file<'a>(&'a self, name: &'a str, path: &'a str) -> HostFuture<'a, FoundFile> {
        Box::pin(self.read_now(name, path))
    }

    fn write_file<'a>(&'a self, name: &'a str, path: &'a str, file: NewFile) -> HostFuture<'a, ()> {
        Box::pin(self.write_now(Self::inside, (name, path), file))
    }

    fn push_file<'a>(&'a self, name: &'a str, path: &'a str, file: NewFile) -> HostFuture<'a, ()> {
        Box::pin(self.write_now(Self::inside_for_client, (name, path), file))
    }

    fn delete_file<'a>(&'a self, name: &'a str, path: &'a str) -> HostFuture<'a, ()> {
        Box::pin(self.delete_now(name, path))
    }

    fn has_sftp(&self) -> bool {
        true
    }

    fn serve_sftp<'a>(&'a self, name: &'a str, from: ByteStream, to: ByteSink) -> HostFuture<'a, ()> {
        let doing = format!("serve the files of the container `{name}`");
        Box::pin(async move {
            let open = || self.inside_for_client(name, &doing);
            inside::sftp::serve(&Folder::of(&self.state, name)?, open, (from, to), &doing).await
        })
    }

    fn usage<'a>(&'a self, name: &'a str) -> HostFuture<'a, Option<seedbed_host::ContainerUsage>> {
        Box::pin(self.usage_now(name))
    }

    fn disturbed(&self) -> Disturbance<'_> {
        Box::pin(self.exit_watch.next())
    }

    fn configured(&self, name: &str) -> Option<DesiredContainer> {
        let folder = Folder::of(&self.state, name).ok()?;
        Some(DesiredContainer { settings: folder.settings().unwrap_or_default(), ..folder.desired()? })
    }

    fn shutdown_timeout(&self, name: &str) -> std::time::Duration {
        let settings = Folder::of(&self.state, name).ok().and_then(|folder| folder.settings());
        std::time::Duration::from_secs(settings.unwrap_or_default().halt.timeout_s.into())
    }

    fn users_of(&self, volume: &seedbed_host::VolumeId) -> Vec<String> {
        record::users_of(&self.state, volume).collect()
    }

    fn refuse_lingering_user<'a>(&'a self, volume: &'a seedbed_host::VolumeId) -> HostFuture<'a, ()> {
        Box::pin(async move {
            match self.open_volume(volume).await {
                Err(error) if crate::volumes::is_missing(&error) => return Ok(()),
                opened => opened?,
            }
            lingering_users::refuse(&self.state, &self.runner, volume, &format!("move the volume `{volume}`")).await
        })
    }

    fn has_taken(&self, interface: &str) -> bool {
        let mut attached = record::all(&self.state).unwrap_or_default().into_iter().flat_map(|it| it.interfaces());
        attached.any(|(_, it)| it.lent.is_some_and(|lent| lent.name == interface))
    }

    fn guest_sockets(&self) -> Option<mpsc::UnboundedReceiver<GuestSocket>> {
        self.guest_sockets.take(record::all(&self.state).unwrap_or_default())
    }

    fn stability(&self, name: &str) -> Stability {
        Folder::of(&self.state, name).map_or(Stability::STABLE, |folder| start::stability::of(&folder))
    }

    fn check_start(&self, container: &DesiredContainer) -> Result<(), HostError> {
        prepare::check_settings(&container.settings, &format!("restart the container `{}`", container.name)).map(drop)
    }

    fn check_machine(&self) -> HostFuture<'_, ()> {
        Box::pin(self.must_run_containers("run a container"))
    }

    fn halt(&self) -> HostFuture<'_, ()> {
        Box::pin(self.stop_for_halt())
    }

    fn has_booted(&self) -> bool {
        boot::has_booted(&self.state)
    }

    fn finish_boot(&self) {
        boot::finish(&self.state);
    }
}

#[cfg(test)]
mod tests;
