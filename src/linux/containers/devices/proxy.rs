//! Starts, finds and stops the processes of proxy devices.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::{Child, Command};

use crate::containers::exit_watch::ExitWatch;
use crate::containers::record::Folder;
use crate::process::Process;
use crate::proxy::{COMMAND, ProxyConfig, READY, remove_if_stale};
use seedbed_host::{HostError, IdRange, Proxy, ProxyMode};
use seedbed_model::ReasonCode;

const START_MAX: Duration = Duration::from_secs(30);

/// Starts the process of a device, and waits until it listens.
pub async fn start(
    folder: &Folder,
    (name, proxy): (&str, &Proxy),
    init: Process,
    ids: IdRange,
    doing: &str,
) -> Result<(), HostError> {
    let failed = |cause: io::Error| HostError::transient(doing, ReasonCode::ProxyFailed, cause);
    let mut child = spawn(&folder.name, name).map_err(failed)?;
    // It does nothing without its order, and ends when that does not come: none runs that is not written down.
    if let Some(process) = child.id().and_then(|pid| Process::find(pid.cast_signed())) {
        folder.remember_proxy(name, process)?;
    }
    let order = ProxyConfig { proxy: proxy.clone(), init, ids };
    let answer = tokio::time::timeout(START_MAX, give(&mut child, &order)).await;
    let Err(cause) = answer.unwrap_or_else(|late| Err(late.into())) else { return Ok(()) };
    let _it_may_have_ended = child.start_kill();
    Err(failed(cause).hinting("it is tried again until it works, or the device is changed or removed"))
}

/// The process of a device, if it runs.
pub fn find(folder: &Folder, name: &str) -> Option<Process> {
    // After a restart of the machine another one may have both its number and its start time.
    folder.proxy(name).filter(|process| process.runs() && process.was_given(COMMAND) && process.was_given(&folder.name))
}

/// Ends the process of a device, and removes its socket from the machine.
pub async fn stop(exit_watch: &ExitWatch, folder: &Folder, (name, proxy): (&str, &Proxy)) -> Result<(), HostError> {
    if let Some(process) = find(folder, name) {
        exit_watch.forget(process);
        process.stop(&format!("the proxy device `{name}` of the container `{}`", folder.name)).await?;
    } else if let Some(process) = folder.proxy(name) {
        // One that is ending has lost its arguments before it lets go of its sockets.
        let _it_is_another_one = tokio::time::timeout(Duration::from_secs(1), process.ended()).await;
    }
    if let Some(path) = proxy.listen.file().filter(|_| proxy.mode == ProxyMode::Inbound)
        && let Err(error) = remove_if_stale(path)
    {
        tracing::warn!(%error, path, "the socket of a proxy device stays");
    }
    Ok(())
}

fn spawn(container: &str, device: &str) -> io::Result<Child> {
    // This very program, also when its file has been replaced since.
    let mut command = Command::new("/proc/self/exe");
    command.arg0("seedbed").args([COMMAND, container, device]).env_clear().current_dir("/");
    // It must not get signals that are meant for the daemon.
    command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()
}

async fn give(child: &mut Child, order: &ProxyConfig) -> io::Result<()> {
    let (mut input, output) = child.stdin.take().zip(child.stdout.take()).ok_or(io::ErrorKind::BrokenPipe)?;
    input.write_all(&serde_json::to_vec(order)?).await?;
    drop(input);
    match BufReader::new(output).lines().next_line().await? {
        Some(line) if line == READY => Ok(()),
        line => Err(io::Error::other(line.unwrap_or_else(|| "its process has exited without a message".to_owned()))),
    }
}
