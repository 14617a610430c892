//! The lifecycle of a daemon: open, serve, stop.

use std::os::unix::fs::{PermissionsExt as _, chown};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use seedbed_replication::ReplicationService;
use tokio::net::UnixListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::assembly::{Assembly, assemble};
use crate::options::DaemonOptions;
use crate::{halt, notify};
use seedbed_api::ApiError;
use seedbed_host::task;
use seedbed_http::serve_unix;
use seedbed_linux::limits;
use seedbed_membership::error::DaemonError;
use seedbed_membership::state::Membership;
use seedbed_membership::{announce_stop, execute_installed_program, startup, step_down, until_restart};
use seedbed_model::Config;
use seedbed_reconcile::background::{BackgroundLoop, LoopDriver, NextRound, Schedule};
use seedbed_service::ServerCore;
use seedbed_store::{StoreError, reserve};
use seedbed_workloads::serve_guests;

/// The time limit for the transfer of leadership and vote: it must not delay a machine that shuts down.
const HANDOVER_LIMIT: Duration = Duration::from_secs(4);
/// The time that running requests get at the end.
const ANSWER_LIMIT: Duration = Duration::from_millis(500);

const RESERVE_INTERVAL: Duration = Duration::from_secs(10);

/// A running daemon.
pub struct Daemon {
    server: Arc<ServerCore>,
    /// For the tests that list its routes.
    #[cfg(test)]
    pub(crate) router: axum::Router,
    pub(crate) membership: Arc<Membership>,
    replication: Arc<ReplicationService>,
    /// The loops that outlive a store.
    loops: Option<LoopDriver>,
    stop: watch::Sender<bool>,
    socket: PathBuf,
}

/// Runs a daemon until it gets a signal to stop, or fails.
///
/// # Errors
/// When it cannot start, or when its store has stopped, as with a full disk.
pub async fn run(options: DaemonOptions) -> Result<(), DaemonError> {
    let listen = |kind| signal(kind).map_err(|source| DaemonError::disk("wait for signals of", "/", source));
    let (mut terminate, mut interrupt) = (listen(SignalKind::terminate())?, listen(SignalKind::interrupt())?);
    let mut power = listen(SignalKind::from_raw(halt::SIGPWR))?;
    limits::prepare();
    seedbed_host::tool_group::enable();
    task::spawn(limits::trim_after_growth());
    let notify_socket = options.notify_socket.clone();
    let mut daemon = Daemon::start(options).await?;
    let reserve = DiskReserve(daemon.membership.dir.database());
    if let Some(loops) = &mut daemon.loops {
        loops.start(reserve);
    }
    if let Some(socket) = &notify_socket {
        notify::ready(socket);
    }
    let mut is_halting = false;
    let ended = tokio::select! {
        _ = terminate.recv() => {
            is_halting = notify_socket.is_some() && halt::is_systemd_stopping().await;
            Ok(())
        }
        _ = power.recv() => {
            is_halting = true;
            Ok(())
        }
        () = daemon.membership.shutdown_requested.notified() => Ok(()),
        _ = interrupt.recv() => Ok(()),
        () = until_restart(daemon.server()), if !daemon.server().peers.is_isolated => {
            tracing::info!("restarting as the installed program");
            daemon.stop().await;
            // A signal that has come meanwhile would be lost with this process image.
            return tokio::select! {
                biased;
                _ = terminate.recv() => Ok(()),
                _ = interrupt.recv() => Ok(()),
                () = std::future::ready(()) => Err(execute_installed_program()),
            };
        }
        why = store_stopped(daemon.server()) => Err(DaemonError::Stopped(why)),
    };
    tracing::info!("stopping");
    let probes = Arc::clone(&daemon.server().cluster.probes);
    let leaving: Vec<String> = probes.announced().into_iter().filter(|_| is_halting).map(|(name, ..)| name).collect();
    let _until_it_has_stopped = probes.drain(&leaving).await;
    if is_halting {
        seedbed_replication::hand_over(&daemon.replication).await;
    }
    daemon.stop().await;
    ended
}

/// Reserves disk space for the database, and does so again after it was used or the database was replaced.
struct DiskReserve(PathBuf);

impl BackgroundLoop for DiskReserve {
    const SCHEDULE: Schedule = Schedule::named("disk-reserve");

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let dir = self.0.clone();
        // A full disk is a condition of the member already.
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || reserve::refill(&dir)).await {
            tracing::debug!(%error, "cannot reserve space for the database");
        }
        Ok(NextRound::After(RESERVE_INTERVAL))
    }
}

/// Returns when the current store, or that of a running join, has failed.
async fn store_stopped(server: &ServerCore) -> StoreError {
    let (mut places, mut joins) = (server.replica.node.subscribe(), server.joining.subscribe());
    loop {
        let (place, join) = (Arc::clone(&places.borrow_and_update()), joins.borrow_and_update().clone());
        let joining = async {
            match &join {
                Some(join) => join.store.stopped().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            why = place.store.stopped() => return why,
            why = joining => return why,
            _ = places.changed() => {}
            _ = joins.changed() => {}
        }
    }
}

impl Daemon {
    /// Opens everything and serves; returns when requests are answered.
    ///
    /// # Errors
    /// When the daemon cannot start. Nothing is left running then.
    pub async fn start(options: DaemonOptions) -> Result<Self, DaemonError> {
        let assembly = assemble(&options).await?;
        let Assembly { membership, replication, router } = &assembly;
        let (server, socket) = (&membership.server, membership.dir.socket());
        let listener = listen_unix(&socket, options.group.as_deref())?;
        server.trust.refresh(&server.replica.store());
        let (stop, stopped) = watch::channel(false);
        if let Some(sockets) = server.host.containers.guest_sockets() {
            task::spawn(serve_guests(sockets, stopped.clone()));
        }
        match membership.dir.prepared()? {
            None => {
                seedbed_recovery::begin(membership).await?;
                startup::take_part(membership).await?;
            }
            Some(prepared) => startup::wait_for_the_cluster(membership, &prepared).await?,
        }
        let mut loops = LoopDriver::without_store(server.replica.loops.clone());
        seedbed_recovery::start_loops(membership, &mut loops);
        task::spawn(serve_unix(Arc::clone(server), router.clone(), listener, stopped));
        tracing::info!(member = %server.replica.node().name, socket = %socket.display(), "ready");
        Ok(Self {
            server: Arc::clone(server),
            #[cfg(test)]
            router: router.clone(),
            membership: Arc::clone(membership),
            replication: Arc::clone(replication),
            loops: Some(loops),
            stop,
            socket,
        })
    }

    /// The server inside the daemon, for tests that need more than the API.
    pub fn server(&self) -> &Arc<ServerCore> {
        &self.server
    }

    /// Transfers the leadership, ends the loops, and closes the store.
    pub async fn stop(mut self) {
        let node = self.server.replica.node();
        announce_stop(&self.server).await;
        match timeout(HANDOVER_LIMIT, step_down(&self.server)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(error = %error.message, "the leadership or the vote was not handed over"),
            Err(_) => tracing::warn!("the leadership was not handed over in time; the others elect a new leader"),
        }
        self.stop.send_replace(true);
        self.server.events.end();
        if let Some(loops) = self.loops.take() {
            loops.end().await;
        }
        if let Some(joining) = self.server.joining.send_replace(None) {
            joining.store.shutdown().await;
        }
        self.membership.end_loops().await;
        seedbed_replication::last_rounds(&self.replication).await;
        if let Err(error) = self.server.listeners.set(&Config::default()).await {
            tracing::warn!(error = %error.message, "cannot close the ports");
        }
        // Running requests get their answers. Long polls do not delay a machine that shuts down.
        if timeout(ANSWER_LIMIT, self.stop.closed()).await.is_err() {
            tracing::debug!("requests were still running and are cut off");
        }
        node.store.shutdown().await;
        self.membership.stores.peer_runtime.end();
        // The socket goes last: `seedbed shutdown` takes that for the end.
        if let Err(error) = std::fs::remove_file(&self.socket) {
            tracing::debug!(%error, "the socket was gone already");
        }
        self.membership.dir.unlock();
    }
}

/// A daemon that is dropped without [`stop`](Self::stop) ends as by `kill -9`.
impl Drop for Daemon {
    fn drop(&mut self) {
        self.membership.stores.peer_runtime.end();
    }
}

/// Opens the unix socket. One that a killed daemon has left is removed first, which is safe because the directory is
/// locked.
fn listen_unix(path: &std::path::Path, group: Option<&str>) -> Result<UnixListener, DaemonError> {
    let failed = |doing: &'static str| move |source| DaemonError::disk(doing, path, source);
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(failed("remove")(error)),
        Ok(()) | Err(_) => {}
    }
    let listener = UnixListener::bind(path).map_err(failed("listen on"))?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o660)).map_err(failed("protect"))?;
    if let Some(group) = group {
        chown(path, None, Some(group_id(group)?)).map_err(failed("give the group its socket"))?;
    }
    Ok(listener)
}

/// The id of a group. `getent` uses the sources in `nsswitch.conf`: groups of a directory service are in no file.
fn group_id(group: &str) -> Result<u32, DaemonError> {
    let mut getent = std::process::Command::new("getent");
    let output = getent
        .args(["--", "group", group])
        .stdin(std::process::Stdio::null())
        .output()
        .map_err(|source| DaemonError::disk("run", "getent", source))?;
    let entry = String::from_utf8_lossy(&output.stdout);
    let number = entry.trim_end().split(':').nth(2).and_then(|number| number.parse().ok());
    number.filter(|_| output.status.success()).ok_or_else(|| DaemonError::NoGroup(group.to_owned()))
}
