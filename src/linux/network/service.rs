//! The DHCP and DNS server of a bridge: started, found again after a restart of the daemon, replaced, stopped.

use std::fs;
use std::net::Ipv4Addr;
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rustix::process::Signal;
use serde::{Deserialize, Serialize};
use tokio::process::{Child, Command};

use super::arguments::{ServerUser, arguments, file};
use super::digest;
use super::watch::Watch;
use crate::SEARCH_PATH;
use crate::files::Files;
use crate::process::Process;
use crate::run::start_failure;
use seedbed_host::{DesiredBridge, HostError, Service, ServiceState};
use seedbed_model::ReasonCode;

const RECORD: &str = "dnsmasq.json";
const START_STEP: Duration = Duration::from_millis(2);
const START_STEPS: u32 = 2500;

#[derive(Serialize, Deserialize)]
struct Record {
    process: Process,
    #[serde(flatten)]
    launch: Launch,
}

/// What a server is started with.
#[derive(Clone, Serialize, Deserialize)]
struct Launch {
    /// The fingerprint of everything that it was started with.
    #[serde(rename = "asked")]
    desired_digest: String,
    arguments: Vec<String>,
    raw: String,
}

/// Compares the server of a bridge with the desired one. `index` is that of the interface.
pub fn state(files: &Files, desired: &DesiredBridge, index: Option<u32>) -> ServiceState {
    let Some((_, desired_digest)) = running(files) else { return ServiceState::Absent };
    let wanted = desired.service.as_ref().map(|service| fingerprint(files, &desired.name, service, index));
    if wanted.is_some() && wanted == desired_digest && !lacks_counts(files) {
        ServiceState::AsDesired
    } else {
        ServiceState::Otherwise
    }
}

/// It is no part of the fingerprint, so that an upgrade restarts only the servers that need it.
fn counts_argument(files: &Files) -> String {
    format!("--addn-hosts={}", files.path(file::COUNTS).display())
}

/// Whether there are names of counts, and a server of an earlier release that does not read them.
pub fn lacks_counts(files: &Files) -> bool {
    files.path(file::COUNTS).exists()
        && files.read::<Record>(RECORD).is_some_and(|it| !it.launch.arguments.contains(&counts_argument(files)))
}

/// Watches the server of a bridge while it runs.
pub fn watch(watch: &Arc<Watch>, files: &Files) {
    let Some(process) = recorded(files) else { return };
    let files = files.clone();
    // Stopping it removes the record.
    watch.watch_server(process, move || recorded(&files) == Some(process));
}

/// The IPv4 address on which the server of a bridge listens.
pub fn ipv4_address(files: &Files) -> Option<Ipv4Addr> {
    let arguments = files.read::<Record>(RECORD)?.launch.arguments;
    arguments.iter().find_map(|argument| argument.strip_prefix("--listen-address=")?.parse().ok())
}

fn recorded(files: &Files) -> Option<Process> {
    files.read::<Record>(RECORD).map(|record| record.process)
}

/// Starts the server of a bridge and waits until it listens. A running one is stopped first, and started again when the
/// new one does not listen.
pub async fn start(files: &Files, bridge: &str, service: &Service, index: Option<u32>) -> Result<(), HostError> {
    let doing = doing(bridge);
    let earlier = files.read::<Record>(RECORD).filter(|record| record.process.runs()).map(|record| record.launch);
    stop(files, bridge).await?;
    files.make_dir(file::HOSTS)?;
    let desired_digest = fingerprint(files, bridge, service, index);
    let arguments = [line(files, bridge, service), vec![counts_argument(files)]].concat();
    let launch = Launch { desired_digest, arguments, raw: service.raw.clone() };
    let Err(error) = launched(files, &launch, &doing).await else { return Ok(()) };
    if let Some(earlier) = earlier {
        match launched(files, &earlier, &doing).await {
            Ok(()) => tracing::warn!(%error, bridge, "the server with the earlier settings runs again"),
            Err(again) => tracing::warn!(error = %again, bridge, "the server with the earlier settings does not start"),
        }
    }
    Err(error)
}

async fn launched(files: &Files, launch: &Launch, doing: &str) -> Result<(), HostError> {
    files.remove(file::PID)?;
    files.write_text(file::RAW, &launch.raw)?;
    let mut child = {
        let _alone = exclude_launches();
        let child = spawn(files, &launch.arguments, doing)?;
        let pid = child.id().and_then(|pid| i32::try_from(pid).ok());
        if let Some(process) = pid.and_then(Process::find) {
            files.write(RECORD, &Record { process, launch: launch.clone() })?;
        }
        child
    };
    listens(files, &mut child, doing).await
}

/// No server is launched while this is held, so the lease file of one that does not run can be edited.
pub fn exclude_launches() -> MutexGuard<'static, ()> {
    static LAUNCHES: Mutex<()> = Mutex::new(());
    LAUNCHES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Whether the server of a bridge has a process.
pub fn runs(files: &Files) -> bool {
    running(files).is_some()
}

/// The server writes its process ID once it listens on all its addresses.
pub fn is_listening(files: &Files) -> bool {
    fs::read_to_string(files.path(file::PID)).is_ok_and(|pid| !pid.trim().is_empty())
}

/// The description of starting the server, for errors.
pub fn doing(bridge: &str) -> String {
    format!("start the DHCP and DNS server of the bridge `{bridge}`")
}

/// Stops the server of a bridge. There need not be one.
pub async fn stop(files: &Files, bridge: &str) -> Result<(), HostError> {
    if let Some((process, _)) = running(files) {
        process.stop(&format!("the DHCP and DNS server of the bridge `{bridge}`")).await?;
    }
    for process in leftovers(files) {
        process.stop(&format!("the DHCP and DNS server that an earlier daemon left for the bridge `{bridge}`")).await?;
    }
    files.remove(RECORD)?;
    files.remove(file::PID)
}

/// Lets the server of a bridge read anew what it keeps for containers. One that does not listen yet reads it later anyway,
/// and the signal could end it.
pub fn reload(files: &Files, bridge: &str) -> Result<(), HostError> {
    let Some((process, _)) = running(files).filter(|_| is_listening(files)) else { return Ok(()) };
    let doing = format!("reload the DHCP and DNS server of the bridge `{bridge}`");
    process.signal(Signal::HUP).map_err(|cause| HostError::transient(doing, ReasonCode::ReloadFailed, cause))
}

/// The running server, with the fingerprint of its settings when that is known.
fn running(files: &Files) -> Option<(Process, Option<String>)> {
    let recorded = files.read::<Record>(RECORD).filter(|record| record.process.runs());
    match recorded {
        Some(record) => Some((record.process, Some(record.launch.desired_digest))),
        // The daemon may have ended between the start and the record.
        None => unrecorded(files).map(|process| (process, None)),
    }
}

fn unrecorded(files: &Files) -> Option<Process> {
    let process = Process::find(fs::read_to_string(files.path(file::PID)).ok()?.trim().parse().ok()?)?;
    process.was_given(&identifying_argument(files)).then_some(process)
}

/// Servers of this directory without a record: it was emptied while they ran.
fn leftovers(files: &Files) -> Vec<Process> {
    // A daemon inside a container may have a state directory with the same path.
    let network = |process: &str| fs::read_link(format!("/proc/{process}/ns/net")).ok();
    let mut all = Process::all_given(&identifying_argument(files));
    all.retain(|it| network(&it.pid.to_string()) == network("thread-self"));
    all
}

/// The argument that identifies the server, because no other one has it.
fn identifying_argument(files: &Files) -> String {
    format!("--pid-file={}", files.path(file::PID).display())
}

// The fingerprint includes the interface and the network namespace, because a server is bound to both: another
// interface of the same name needs a new server.
fn fingerprint(files: &Files, bridge: &str, service: &Service, index: Option<u32>) -> String {
    let line = line(files, bridge, service).join("\0");
    let namespace = fs::read_link("/proc/thread-self/ns/net").unwrap_or_default();
    digest(&[&line, &service.raw, &format!("{index:?}"), &namespace.to_string_lossy()])
}

/// The arguments of the server of a bridge.
pub fn line(files: &Files, bridge: &str, service: &Service) -> Vec<String> {
    let groups = fs::read_to_string("/etc/group").unwrap_or_default();
    let has_nogroup = groups.lines().any(|line| line.starts_with("nogroup:"));
    let run_as = ServerUser { user: "nobody", group: if has_nogroup { "nogroup" } else { "nobody" } };
    let servers = Some(files.path(file::SERVERS)).filter(|path| path.exists());
    let servers = servers.map(|path| format!("--servers-file={}", path.display()));
    arguments(bridge, service, files.dir(), &run_as).into_iter().chain(servers).collect()
}

fn spawn(files: &Files, arguments: &[String], doing: &str) -> Result<Child, HostError> {
    let log = fs::File::create(files.path(file::LOG));
    let log = log.map_err(|cause| HostError::transient(doing, ReasonCode::Unwritable, cause))?;
    Command::new("dnsmasq")
        .args(arguments)
        .env_clear()
        .env("LC_ALL", "C")
        .env("PATH", SEARCH_PATH)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(log)
        // The server outlives the daemon, and must not get signals that are meant for it.
        .process_group(0)
        .spawn()
        .map_err(|cause| start_failure(doing, "dnsmasq", &cause))
}

async fn listens(files: &Files, child: &mut Child, doing: &str) -> Result<(), HostError> {
    for _ in 0..START_STEPS {
        if is_listening(files) {
            return Ok(());
        }
        let ended = child.try_wait().map_err(|cause| HostError::transient(doing, ReasonCode::ToolFailed, cause))?;
        if let Some(status) = ended {
            let message = fs::read_to_string(files.path(file::LOG)).unwrap_or_default();
            let message = message.trim().replace('\n', "; ");
            let is_taken = message.contains("Address already in use");
            let cause = if message.is_empty() { format!("dnsmasq ended with {status}") } else { message };
            let error = HostError::transient(doing, ReasonCode::ServiceFailed, cause);
            return Err(if is_taken {
                error.hinting(
                    "another DNS or DHCP server listens on all addresses: let it listen on its own interfaces only",
                )
            } else {
                error
            });
        }
        tokio::time::sleep(START_STEP).await;
    }
    Err(HostError::transient(doing, ReasonCode::ServiceFailed, "dnsmasq does not listen after 5 s"))
}
