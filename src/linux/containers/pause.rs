//! Freezes a container while its files are copied or its processes are read. To the instance's own loop it runs on.
//! That loop freezes it too, for a user or a snapshot. The container is thawed when neither the loop nor a pause needs it frozen.

use std::path::Path;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use tokio::time::sleep;

use super::cgroups::Cgroups;
use super::guard::leases;
use super::power;
use super::record::{Folder, Running};
use crate::Runner;
use crate::files::gone;
use crate::process::Process;
use crate::volumes::Paused;
use seedbed_host::{HostError, HostFuture, Locks, NameMarks};
use seedbed_model::{ReasonCode, decode};

/// The file with the daemon that has paused the container. After that daemon's end, the next one thaws it.
const PAUSED_BY: &str = "paused.json";

const POLL_INTERVAL: Duration = Duration::from_millis(5);
const FREEZE_POLLS_MAX: u32 = 200;

/// The pauses of this process, by the folder of their container. They can overlap, and the last one thaws it.
static PAUSES: LazyLock<NameMarks> = LazyLock::new(NameMarks::default);
/// Held while a pause begins or ends, and while the loop freezes or thaws.
static TURNS: LazyLock<Locks> = LazyLock::new(Locks::default);
/// When a container was last frozen again, after it had run during a pause.
static INTERRUPTIONS: parking_lot::Mutex<Vec<(String, Instant)>> = parking_lot::Mutex::new(Vec::new());

/// A container that is frozen until this is ended or dropped.
pub struct Pause {
    /// `None` once it has ended.
    folder: Option<Folder>,
    /// Its mark in [`PAUSES`].
    mark: Option<Arc<()>>,
    begun: Instant,
    runner: Arc<dyn Runner>,
}

/// Whether a running daemon has paused a container.
pub fn is_paused(folder: &Folder) -> bool {
    let text = std::fs::read_to_string(folder.path(PAUSED_BY)).unwrap_or_default();
    decode::text::<Process>(&text).is_ok_and(Process::runs)
}

/// Whether this daemon has a pause of a container, also of one that its loop had frozen already.
pub fn is_under_way(folder: &Folder) -> bool {
    PAUSES.has(&key_of(folder))
}

fn is_abandoned(folder: &Folder) -> bool {
    folder.path(PAUSED_BY).exists() && !is_paused(folder)
}

fn is_frozen(folder: &Folder) -> Option<bool> {
    folder.running().map(|running| power::is_frozen(&Cgroups::new(Path::new("/")), running))
}

/// On version 1 of control groups, `lxc-freeze` sleeps for a second unless the programs stop at once. This polls faster.
async fn freeze_ahead(running: Running) {
    let cgroups = Cgroups::new(Path::new("/"));
    for _ in 0..FREEZE_POLLS_MAX {
        if !cgroups.begin_freeze_v1(running.init.pid) || power::is_frozen(&cgroups, running) {
            return;
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Waits until no daemon has paused a container.
pub async fn until_resumed(folder: &Folder) {
    while is_paused(folder) {
        sleep(POLL_INTERVAL).await;
    }
}

/// Thaws a container that a daemon has paused before it died.
pub async fn resume_abandoned(runner: &dyn Runner, folder: &Folder) -> Result<(), HostError> {
    if !is_abandoned(folder) {
        return Ok(());
    }
    let _turn = TURNS.hold(&key_of(folder)).await;
    if is_abandoned(folder) { thaw(runner, folder).await } else { Ok(()) }
}

/// Freezes a container for its own loop. The end of a pause then leaves it frozen.
pub async fn freeze(runner: &dyn Runner, folder: &Folder, doing: &str) -> Result<(), HostError> {
    let _turn = TURNS.hold(&key_of(folder)).await;
    record_interruption(folder);
    power::freeze(runner, folder, true, doing).await?;
    forget_pause(folder, doing)
}

/// Thaws a container for its own loop, or leaves that to the last of its pauses.
pub async fn unfreeze(runner: &dyn Runner, folder: &Folder, doing: &str) -> Result<(), HostError> {
    let _turn = TURNS.hold(&key_of(folder)).await;
    match is_frozen(folder) {
        Some(true) if is_under_way(folder) => leases::must_hold(folder, doing).and_then(|()| record_pause(folder)),
        Some(true) => power::freeze(runner, folder, false, doing).await,
        _ => Ok(()),
    }
}

/// Comes before every freeze, which would hide from the pauses under way that their container has run.
fn record_interruption(folder: &Folder) {
    let key = key_of(folder);
    if PAUSES.has(&key) && is_frozen(folder) != Some(true) {
        let mut all = INTERRUPTIONS.lock();
        all.retain(|(other, _)| *other != key);
        all.push((key, Instant::now()));
    }
}

fn record_pause(folder: &Folder) -> Result<(), HostError> {
    folder.write(PAUSED_BY, &serde_json::json!(Process::find(std::process::id().cast_signed())).to_string())
}

fn forget_pause(folder: &Folder, doing: &str) -> Result<(), HostError> {
    gone(std::fs::remove_file(folder.path(PAUSED_BY)))
        .map_err(|cause| HostError::transient(doing, ReasonCode::IoFailed, cause))
}

async fn thaw(runner: &dyn Runner, folder: &Folder) -> Result<(), HostError> {
    let doing = format!("thaw the container `{}`", folder.name);
    let mut thawed = Ok(());
    if let Some(running) = folder.running()
        && let Err(error) = power::freeze(runner, folder, false, &doing).await
        && !has_ended(running).await
    {
        thawed = Err(error);
    }
    thawed.and(forget_pause(folder, &doing))
}

/// Whether a container ends within a second. The engine's tools fail for one that is ending.
async fn has_ended(running: Running) -> bool {
    for _ in 0..FREEZE_POLLS_MAX {
        if !running.init.runs() {
            return true;
        }
        sleep(POLL_INTERVAL).await;
    }
    false
}

fn key_of(folder: &Folder) -> String {
    folder.path("").display().to_string()
}

/// Thaws a container, unless another pause goes on, or its loop or the guard has frozen it.
async fn resume(runner: &dyn Runner, folder: &Folder) -> Result<(), HostError> {
    let _turn = TURNS.hold(&key_of(folder)).await;
    if is_under_way(folder) || !is_paused(folder) { Ok(()) } else { thaw(runner, folder).await }
}

impl Pause {
    /// Freezes a container; `None` when it is stopped.
    pub async fn begin(
        state: &Path,
        name: &str,
        runner: &Arc<dyn Runner>,
    ) -> Result<Option<Box<dyn Paused>>, HostError> {
        let folder = Folder::of(state, name)?;
        let _turn = TURNS.hold(&key_of(&folder)).await;
        let Some(running) = folder.running() else { return Ok(None) };
        let new = || Self {
            folder: Some(folder.clone()),
            mark: Some(PAUSES.mark(&key_of(&folder))),
            begun: Instant::now(),
            runner: Arc::clone(runner),
        };
        let doing = format!("freeze the container `{name}`");
        if is_frozen(&folder) == Some(true) {
            // The guard would thaw it in the middle of the copy.
            leases::must_hold(&folder, &doing)?;
            // It takes over the pause of a dead daemon, which would be ended in the middle too.
            if is_abandoned(&folder) {
                record_pause(&folder)?;
            }
            return Ok(Some(Box::new(new())));
        }
        power::until_started(&folder, &doing).await?;
        record_interruption(&folder);
        record_pause(&folder)?;
        let pause = new();
        if !running.init.is_before_exec() {
            freeze_ahead(running).await;
        }
        match power::freeze(runner.as_ref(), &folder, true, &doing).await {
            Ok(()) => Ok(Some(Box::new(pause))),
            Err(_) if has_ended(running).await => Ok(None),
            Err(error) => Err(error),
        }
    }

    async fn finish(mut self) -> Result<(), HostError> {
        let Some(folder) = self.folder.clone() else { return Ok(()) };
        // The guard thaws just after a lease is renewed, which is also when the standby asks for its next round.
        let was_frozen = is_frozen(&folder) == Some(true)
            && !INTERRUPTIONS.lock().iter().any(|(key, at)| *key == key_of(&folder) && *at > self.begun);
        self.mark = None;
        let thawed = resume(self.runner.as_ref(), &folder).await;
        self.folder = None;
        if was_frozen {
            return thawed;
        }
        let doing = format!("keep the container `{}` frozen", folder.name);
        Err(HostError::transient(doing, ReasonCode::SourceRuns, "it was thawed, stopped or restarted meanwhile"))
    }
}

impl Paused for Pause {
    fn end(self: Box<Self>) -> HostFuture<'static, ()> {
        Box::pin(self.finish())
    }
}

impl Drop for Pause {
    fn drop(&mut self) {
        let (Some(folder), Ok(runtime)) = (self.folder.take(), tokio::runtime::Handle::try_current()) else { return };
        self.mark = None;
        let runner = Arc::clone(&self.runner);
        runtime.spawn(async move {
            if let Err(error) = resume(runner.as_ref(), &folder).await {
                tracing::warn!(%error, "a container stays frozen until its next reconcile");
            }
        });
    }
}
