//! The lifecycle of a daemon: open, serve, stop.

use std::os::unix::fs::{PermissionsExt as _, chown};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::UnixListener;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{Mutex, Notify, watch};
use tokio::time::timeout;

use super::context::DaemonContext;
use super::error::DaemonError;
use super::form::join_journal::Prepared;
use super::form::{self, DaemonLifecycle};
use super::images::{ClusterImages, OtherMembers};
use super::options::{DaemonOptions, HostChoice};
use super::peer_runtime::PeerRuntime;
use super::ports::Ports;
use super::restart::{program, turn};
use super::sources::Loader;
use super::state_dir::StateDir;
use super::transport::HttpsTransport;
use super::{certificate, initial_records, machine, notify, recovery};
use seedbed_fake::FakeHost;
use seedbed_host::{ClusterClock, Host, Locks};
use seedbed_http::{router, serve_guests, serve_unix};
use seedbed_linux::{self as linux, SystemClock, limits};
use seedbed_model::AttemptMetrics;
use seedbed_service::access::password::Passwords;
use seedbed_service::recovery::kept_snapshots::KeptSnapshots;
use seedbed_service::roles::shutdown::announce_stop;
use seedbed_service::transfer::peers::MemberVolumes;
use seedbed_service::{
    Bodies, ConnectionLimits, Credentials, Events, Operations, Peers, Recordings, Replica, Server, Strangers, Trust,
    configuration, listen_keys, step_down,
};
use seedbed_store::{StoreError, reserve};

/// The time limit for the transfer of leadership and vote: it must not delay a machine that shuts down.
const HANDOVER_LIMIT: Duration = Duration::from_secs(4);
/// The time that running requests get at the end.
const ANSWER_LIMIT: Duration = Duration::from_millis(500);

const RESERVE_INTERVAL: Duration = Duration::from_secs(10);

/// A running daemon.
pub struct Daemon {
    server: Arc<Server>,
    daemon: Arc<DaemonContext>,
    stop: watch::Sender<bool>,
    socket: PathBuf,
}

/// Runs a daemon until it gets a signal to stop, or fails.
///
/// # Errors
/// When it cannot start, or when its store has stopped, as with a full disk.
pub async fn run(options: DaemonOptions) -> Result<(), DaemonError> {
    let mut terminate =
        signal(SignalKind::terminate()).map_err(|source| DaemonError::disk("wait for signals of", "/", source))?;
    let mut interrupt =
        signal(SignalKind::interrupt()).map_err(|source| DaemonError::disk("wait for signals of", "/", source))?;
    limits::prepare();
    linux::tool_group::enable();
    tokio::spawn(limits::trim_after_growth());
    let notify_socket = options.notify_socket.clone();
    let daemon = Daemon::start(options).await?;
    tokio::spawn(keep_reserve(daemon.daemon.dir.database()));
    if let Some(socket) = notify_socket {
        notify::ready(&socket);
    }
    let ended = tokio::select! {
        _ = terminate.recv() => Ok(()),
        () = daemon.server().shutdown_requested.notified() => Ok(()),
        _ = interrupt.recv() => Ok(()),
        () = turn::until_restart(daemon.server()), if !daemon.server().peers.is_isolated => {
            tracing::info!("restarting as the installed program");
            daemon.stop().await;
            // A signal that has come meanwhile would be lost with this process image.
            return tokio::select! {
                biased;
                _ = terminate.recv() => Ok(()),
                _ = interrupt.recv() => Ok(()),
                () = std::future::ready(()) => Err(program::execute()),
            };
        }
        why = store_stopped(daemon.server()) => Err(DaemonError::Stopped(why)),
    };
    tracing::info!("stopping");
    daemon.stop().await;
    ended
}

/// Reserves disk space for the database, and does so again after it was used or the database was replaced.
async fn keep_reserve(database: PathBuf) {
    loop {
        let dir = database.clone();
        if let Ok(Err(error)) = tokio::task::spawn_blocking(move || reserve::refill(&dir)).await {
            tracing::debug!(%error, "cannot reserve space for the database");
        }
        tokio::time::sleep(RESERVE_INTERVAL).await;
    }
}

/// Returns when the current store, or that of a running join, has failed.
async fn store_stopped(server: &Server) -> StoreError {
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
        let dir = StateDir::open(&options.state_dir)?;
        let loader = Arc::new(Loader::new(&options.sources, &options.state_dir)?);
        let host = host(&options, &dir);
        let clock = Arc::new(ClusterClock::new(Arc::clone(&host.clock)));
        let credentials = Arc::new(credentials(&dir)?);
        let trust = Arc::new(Trust::default());
        let peers = Arc::new(Peers::new(Arc::clone(&credentials), Arc::clone(&trust), dir.is_for_inspection()));
        let daemon = Arc::new(DaemonContext {
            dir,
            timing: options.timing.clone(),
            peer_runtime: PeerRuntime::start()?,
            transport: Arc::new(HttpsTransport::new(Arc::clone(&peers))),
            ports: Ports::default(),
            loader,
            loops: Mutex::new(None),
            busy: Mutex::new(()),
        });
        let node = daemon.open_place(credentials.server(), host.clock.as_ref()).await?;
        let events = Arc::new(Events::default());
        let lifecycle = Arc::clone(&daemon);
        let server = Arc::new_cyclic(|server| Server {
            replica: Replica::new(node, Arc::clone(&clock), Arc::clone(&host.clock)),
            joining: watch::Sender::new(None),
            undecided: watch::Sender::new(None),
            members_changed: Notify::new(),
            shutdown_requested: Notify::new(),
            trust,
            credentials,
            peers,
            peer_runtime: daemon.peer_runtime.handle().clone(),
            operations: Operations::new(Arc::clone(&events), clock),
            recordings: Recordings::default(),
            backup_locks: Locks::default(),
            backup_has_failed: Default::default(),
            ports: Mutex::default(),
            removals: Mutex::default(),
            admission: Default::default(),
            events,
            strangers: Strangers::default(),
            sessions: Default::default(),
            connections: ConnectionLimits::new(limits::files_max()),
            bodies: Bodies::default(),
            passwords: Passwords::default(),
            traces: options.traces.clone(),
            tally: watch::Sender::new(AttemptMetrics::default()),
            steps: watch::Sender::default(),
            host: Host {
                image_source: Arc::new(OtherMembers::new(server.clone())),
                after_step: options.crash.after_step(&options.state_dir),
                image_catalog: Arc::new(ClusterImages::new(server.clone())),
                volume_peers: Arc::new(MemberVolumes(server.clone())),
                volumes: Arc::new(KeptSnapshots { volumes: Arc::clone(&host.volumes), server: server.clone() }),
                ..host
            },
            environment: machine::environment(),
            crash: options.crash,
            recovery: Arc::new(recovery::Control { daemon: Arc::clone(&daemon), server: server.clone() }),
            lifecycle: Arc::new(DaemonLifecycle::new(lifecycle, server.clone())),
        });
        Self::serve(daemon, server, options.group.as_deref()).await
    }

    async fn serve(daemon: Arc<DaemonContext>, server: Arc<Server>, group: Option<&str>) -> Result<Self, DaemonError> {
        let router = daemon.ports.router.get_or_init(|| router(&server)).clone();
        let socket = daemon.dir.socket();
        let listener = listen_unix(&socket, group)?;
        server.trust.refresh(&server.replica.store());
        let (stop, stopped) = watch::channel(false);
        if let Some(sockets) = server.host.containers.guest_sockets() {
            tokio::spawn(serve_guests(sockets, stopped.clone()));
        }
        match daemon.dir.prepared()? {
            None => {
                recovery::begin(&daemon, &server).await?;
                forget_left_cluster(&daemon, &server)?;
                open_ports(&daemon, &server).await?;
                daemon.restart_loops(&server).await;
            }
            Some(prepared) => wait_for_the_cluster(&daemon, &server, &prepared).await?,
        }
        recovery::spawn_tasks(Arc::clone(&daemon), Arc::clone(&server), stopped.clone());
        tokio::spawn(serve_unix(Arc::clone(&server), router, listener, stopped));
        tracing::info!(member = %server.replica.node().name, socket = %socket.display(), "ready");
        Ok(Self { server, daemon, stop, socket })
    }

    /// The server inside the daemon, for tests that need more than the API.
    pub fn server(&self) -> &Arc<Server> {
        &self.server
    }

    /// Transfers the leadership, ends the loops, and closes the store.
    pub async fn stop(self) {
        let node = self.server.replica.node();
        announce_stop(&self.server).await;
        match timeout(HANDOVER_LIMIT, step_down(&self.server)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(error = %error.message, "the lead or the vote was not handed over"),
            Err(_) => tracing::warn!("the lead was not handed over in time; the others elect a new leader"),
        }
        self.stop.send_replace(true);
        self.server.events.end();
        if let Some(joining) = self.server.joining.send_replace(None) {
            joining.store.shutdown().await;
        }
        self.daemon.end_loops().await;
        if let Err(error) = self.daemon.ports.close(&self.server).await {
            tracing::warn!(error = %error.message, "cannot close the ports");
        }
        // Running requests get their answers. Long polls do not delay a machine that shuts down.
        if timeout(ANSWER_LIMIT, self.stop.closed()).await.is_err() {
            tracing::debug!("requests were still running and are cut off");
        }
        node.store.shutdown().await;
        self.daemon.peer_runtime.end();
        // The socket goes last: `seedbed shutdown` takes that for the end.
        if let Err(error) = std::fs::remove_file(&self.socket) {
            tracing::debug!(%error, "the socket was gone already");
        }
        self.daemon.dir.unlock();
    }
}

/// A daemon that is dropped without [`stop`](Self::stop) ends as by `kill -9`.
impl Drop for Daemon {
    fn drop(&mut self) {
        self.daemon.peer_runtime.end();
    }
}

fn host(options: &DaemonOptions, dir: &StateDir) -> Host {
    match options.host {
        HostChoice::Linux if !dir.is_for_inspection() => linux::host(&options.state_dir),
        HostChoice::Linux | HostChoice::Fake => FakeHost::kept_in(&options.state_dir).host_with(Arc::new(SystemClock)),
    }
}

fn credentials(dir: &StateDir) -> Result<Credentials, DaemonError> {
    let server = match dir.pair("server")? {
        Some(pair) => pair,
        None if dir.database().exists() && dir.path("server.key").exists() => {
            return Err(DaemonError::Unreadable { path: dir.path("server.crt"), detail: "it is missing".to_owned() });
        }
        None => {
            let pair = certificate::of_machine(initial_records::hostname().as_str())?;
            dir.set_pair("server", Some(&pair))?;
            pair
        }
    };
    Ok(Credentials::new(server, dir.pair("cluster")?))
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

/// Removes the cluster's certificate of a member that was stopped while it left its cluster. Only the single member of
/// a Raft group knows that it is in no cluster: the state of any other may be behind.
fn forget_left_cluster(daemon: &DaemonContext, server: &Server) -> Result<(), DaemonError> {
    let is_alone = server.replica.store().is_alone() && !server.replica.is_clustered().map_err(DaemonError::Api)?;
    if is_alone {
        daemon.dir.set_pair("cluster", None)?;
        server.credentials.set_cluster(None);
    }
    Ok(())
}

/// After an interrupted join, takes part in the cluster only as far as needed to learn the outcome.
async fn wait_for_the_cluster(
    daemon: &DaemonContext,
    server: &Arc<Server>,
    prepared: &Prepared,
) -> Result<(), DaemonError> {
    server.undecided.send_replace(Some(form::waits_for(prepared)));
    form::stand_by(daemon, server, prepared).await.map_err(DaemonError::Api)?;
    server.lifecycle.listen(&prepared.contacts.listen).await.map_err(DaemonError::Api)?;
    let server = Arc::clone(server);
    tokio::spawn(async move { server.lifecycle.resume().await });
    Ok(())
}

/// Opens the ports. A failure stops the start, because it would go unnoticed otherwise. A member whose configuration
/// has not arrived yet listens where it joined its cluster, so that the configuration can arrive.
async fn open_ports(daemon: &DaemonContext, server: &Arc<Server>) -> Result<(), DaemonError> {
    let name = server.replica.node().name.clone();
    let config = listen_keys(&configuration(&server.replica, &name).map_err(DaemonError::Api)?);
    let owner = daemon.dir.owner(&daemon.dir.database())?;
    let first = owner.map(|owner| owner.listen).filter(|_| !server.replica.store().is_alone()).unwrap_or_default();
    server.lifecycle.listen(&first.overlaid(&config)).await.map_err(DaemonError::Api)
}
