//! Starts and ends containers. The engine's own process stays with each of them, and outlives the daemon.

use std::path::Path;
use std::time::Duration;

use rustix::process::Signal;
use tokio::time::{sleep, timeout};

use super::cgroups::Cgroups;
use super::guard::leases;
use super::record::{Folder, Running};
use crate::process::{Process, numbered};
use crate::{Runner, ToolCommand};
use seedbed_host::HostError;
use seedbed_model::ReasonCode;

/// liblxc has `newuidmap` write down the numbers of a container's users where it finds it, and that refuses what subuid(5) does
/// not give to root. Without it the kernel takes them from root directly.
const WITHOUT_NEWUIDMAP: &str = "/usr/sbin:/sbin";

/// The time limit of `lxc-start`, which compiles an AppArmor profile. That takes over a minute on a slow, busy machine.
const START_MAX: Duration = Duration::from_secs(300);
/// So long the engine may take to clean up after the last process of a container.
const END_MAX: Duration = Duration::from_secs(10);
const STEP: Duration = Duration::from_millis(5);
/// How long after its start an init may still lack its signal handlers.
const HANDLERS_WITHIN: Duration = Duration::from_secs(10);
const REPEAT_EVERY: Duration = Duration::from_millis(100);

/// Starts a container whose files are written. What it says when it fails is the cause.
pub async fn start(runner: &dyn Runner, folder: &Folder, doing: &str) -> Result<Running, HostError> {
    let (home, log) = (folder.home.to_string_lossy(), folder.path("lxc.log").display().to_string());
    // liblxc 6.0.4 writes nothing into a log that only the configuration names.
    let arguments = ["-P", &*home, "-n", &folder.name, "-d", "--logfile", &log, "--logpriority", "error"];
    let command = ToolCommand::new("lxc-start", arguments)
        .within(START_MAX)
        .finding_others_in(WITHOUT_NEWUIDMAP)
        .with_default_signals();
    let output = runner.run(command).await?;
    // When init cannot be executed, `lxc-start` fails while the engine's process still cleans up, which takes long under AppArmor.
    if let Some(failed) = folder.running().filter(|_| !output.is_good())
        && timeout(END_MAX, failed.init.ended()).await.is_ok()
    {
        kill(failed, doing).await?;
    }
    // It may be another start that has succeeded, or still goes on: that of a daemon that was killed.
    if let Some(running) = settle(folder).await? {
        return Ok(running);
    }
    let ended = || "its init process has exited immediately".to_owned();
    let cause = folder.complaint().unwrap_or_else(|| if output.is_good() { ended() } else { output.complaint() });
    Err(HostError::transient(doing, ReasonCode::StartFailed, cause).hinting("see the engine's log of the container"))
}

/// Waits for a start that an earlier daemon has begun, and ends what is left of one.
pub async fn settle(folder: &Folder) -> Result<Option<Running>, HostError> {
    let waited = timeout(END_MAX, async {
        while folder.running().is_none() && !folder.monitors().is_empty() {
            sleep(STEP).await;
        }
    });
    if waited.await.is_err() {
        clear_away(folder).await?;
    }
    Ok(folder.running())
}

async fn clear_away(folder: &Folder) -> Result<(), HostError> {
    for monitor in folder.monitors() {
        monitor.stop(&format!("the engine of the container `{}`", folder.name)).await?;
    }
    Ok(())
}

/// Asks a container to end, and waits.
pub async fn stop(running: Running, within: Duration, doing: &str) -> Result<(), HostError> {
    let stopped = async {
        request_halt(running.init).await.map_err(|cause| HostError::transient(doing, ReasonCode::StopFailed, cause))?;
        ended(running).await;
        Ok(())
    };
    match timeout(within, stopped).await {
        Ok(outcome) => outcome,
        Err(_) => Err(HostError::transient(
            doing,
            ReasonCode::StillRunning,
            format!("it is still running after {} s", within.as_secs()),
        )
        .hinting("give it more time, or stop it with --force")),
    }
}

/// Ends a container at once. The engine's process is ended too when it does not end by itself.
pub async fn kill(running: Running, doing: &str) -> Result<(), HostError> {
    running.init.signal(Signal::KILL).map_err(|cause| HostError::transient(doing, ReasonCode::StopFailed, cause))?;
    if timeout(END_MAX, ended(running)).await.is_err() {
        tracing::warn!(pid = running.monitor.pid, "the engine did not exit after its container; it is killed");
        running.monitor.stop("the engine of the container").await?;
        running.init.stop("the container").await?;
    }
    Ok(())
}

async fn ended(running: Running) {
    for process in [running.init, running.monitor] {
        if process.ended().await.is_err() {
            while process.runs() {
                sleep(STEP).await;
            }
        }
    }
}

/// Waits until a container that is starting has executed its init. The engine answers no request before that, so it could not thaw it.
pub async fn until_started(folder: &Folder, doing: &str) -> Result<(), HostError> {
    let started = async {
        while folder.running().is_some_and(|running| running.init.is_before_exec()) {
            sleep(STEP).await;
        }
    };
    timeout(END_MAX, started)
        .await
        .map_err(|_| HostError::transient(doing, ReasonCode::OutOfOrder, "it is still starting"))
}

/// Freezes or thaws the programs of a container.
pub async fn freeze(runner: &dyn Runner, folder: &Folder, still: bool, doing: &str) -> Result<(), HostError> {
    if !still {
        leases::must_hold(folder, doing)?;
        // The guard freezes a container at any moment, also one that is starting.
        if let Some(starting) = folder.running().filter(|running| running.init.is_before_exec()) {
            Cgroups::new(Path::new("/")).set_frozen(starting.init.pid, false);
            return Ok(());
        }
    }
    let program = if still { "lxc-freeze" } else { "lxc-unfreeze" };
    let command = ToolCommand::new(program, ["-P", &*folder.home.to_string_lossy(), "-n", &folder.name]);
    runner.run(command).await?.checked(doing)?;
    // `lxc-unfreeze` succeeds without effect unless liblxc has recorded the container as frozen. It has not when a daemon was
    // killed in the middle of a freeze, or while another `lxc-unfreeze` is at work.
    if let Some(running) = folder.running().filter(|_| !still) {
        leases::must_hold(folder, doing)?;
        Cgroups::new(Path::new("/")).set_frozen(running.init.pid, false);
    }
    Ok(())
}

/// Whether a container that runs is frozen.
pub fn is_frozen(cgroups: &Cgroups, running: Running) -> bool {
    cgroups.is_frozen(running.init.pid)
}

/// Sends the signal to shut down. The kernel drops a signal for which an init has no handler, so it is repeated for an init
/// that has just started and has none yet.
async fn request_halt(init: Process) -> std::io::Result<()> {
    loop {
        let program = std::fs::read_link(format!("/proc/{}/exe", init.pid)).unwrap_or_default();
        let status = std::fs::read_to_string(format!("/proc/{}/status", init.pid)).unwrap_or_default();
        let signal = halt_signal_of(&program, &status);
        init.signal(signal)?;
        let is_received = ["SigCgt:", "SigBlk:"].iter().any(|set| has_signal(&status, set, signal.as_raw()));
        // The kernel reports start times in hundredths of a second.
        let is_young = leases::now() < Duration::from_millis(init.started * 10) + HANDLERS_WITHIN;
        if is_received || !is_young || timeout(REPEAT_EVERY, init.ended()).await.is_ok() {
            return Ok(());
        }
    }
}

/// Whether a signal is in one of the sets of `/proc/PID/status`.
fn has_signal(status: &str, set: &str, number: i32) -> bool {
    let mask = status.lines().find_map(|line| u64::from_str_radix(line.strip_prefix(set)?.trim(), 16).ok());
    mask.is_some_and(|mask| mask & (1 << (number - 1)) != 0)
}

/// What a container's first program takes for a request to shut down.
fn halt_signal_of(program: &Path, status: &str) -> Signal {
    /// SIGRTMIN+3, as the kernel counts: systemd has it blocked, and reads it.
    const HALT: i32 = 37;
    if let Some(halt) = numbered(HALT).filter(|_| has_signal(status, "SigBlk:", HALT)) {
        return halt;
    }
    if program.file_name().is_some_and(|name| name == "busybox") { Signal::USR2 } else { Signal::POWER }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_init_is_asked_in_its_own_words() {
        let systemd = "Name:\tsystemd\nSigBlk:\t7be3c0fe28014a03\n";
        let signal = |program: &str, status: &str| halt_signal_of(Path::new(program), status).as_raw();
        assert_eq!(signal("/usr/lib/systemd/systemd", &systemd.replace("7be3c0fe28014a03", "0000001000000000")), 37);
        assert_eq!(signal("/bin/busybox", "SigBlk:\t0000000000000000\n"), Signal::USR2.as_raw());
        assert_eq!(signal("/sbin/init", ""), Signal::POWER.as_raw());
    }
}
