//! The whole member as one value, as release a5b9871b offers it to other programs. The features do not use it.

mod lifecycle;

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use axum::Router;
use rustls::ServerConfig;
use tokio::net::{TcpListener, UnixListener};
use tokio::runtime::Handle;
use tokio::sync::{Mutex, Notify, watch};

use crate::assembly::Assembly;
use seedbed_api::{ApiError, Environment};
use seedbed_host::released::Host;
use seedbed_host::{ByteStream, Locks, StepsUnderWay};
use seedbed_http::connection::limits::ConnectionLimits;
use seedbed_http::server::bodies::Bodies;
use seedbed_http::{Frontend, Sessions};
use seedbed_membership::shared_certificate;
use seedbed_membership::state::Membership;
use seedbed_model::AttemptMetrics;
use seedbed_service::access::{credentials::Credentials, password::Passwords, strangers::Strangers, trust::Trust};
use seedbed_service::events::Events;
use seedbed_service::failpoints::Failpoints;
use seedbed_service::operations::Operations;
use seedbed_service::peers::connections::Peers;
use seedbed_service::projects::admission::ProjectAdmission;
use seedbed_service::replica::{LocalMember, Replica};
use seedbed_service::telemetry::traces::TraceExporter;
use seedbed_service::{Pair, ServerCore};
use seedbed_workloads::Recordings;

pub use lifecycle::{ClusterLifecycle, LifecycleFuture};

/// A running member. Its fields share their values with the features that own them.
pub struct Server {
    /// This member's replica of the cluster's state.
    pub replica: Arc<Replica>,
    /// The member that this one becomes when the join under way is committed. Its store answers Raft only.
    pub joining: watch::Sender<Option<Arc<LocalMember>>>,
    /// Set while the outcome of an interrupted join or of a departure is unknown: the text says what it waits for.
    pub undecided: watch::Sender<Option<String>>,
    /// The certificates that the store trusts.
    pub trust: Arc<Trust>,
    /// The certificates and keys of this member.
    pub credentials: Arc<Credentials>,
    /// Connections to other members.
    pub peers: Arc<Peers>,
    /// Background operations.
    pub operations: Arc<Operations>,
    /// Locked while the ports of this member change, from opening them until their addresses are stored.
    pub ports: Arc<Mutex<()>>,
    /// Holds entries to the limits and restrictions of projects.
    pub admission: Arc<ProjectAdmission>,
    /// Events for clients and other members.
    pub events: Arc<Events>,
    /// Rate limits for callers that are not trusted.
    pub strangers: Arc<Strangers>,
    /// Hashes and compares passwords.
    pub passwords: Arc<Passwords>,
    /// Where traces of applies go, if anywhere.
    pub traces: Option<TraceExporter>,
    /// The metrics of this member's reconciler since the daemon started.
    pub tally: watch::Sender<AttemptMetrics>,
    /// The progress of this member's long steps.
    pub steps: watch::Sender<StepsUnderWay>,
    /// The host.
    pub host: Host,
    /// The machine as the API describes it.
    pub environment: Environment,
    /// The failpoint of tests.
    pub crash: Failpoints,
    /// Wakes the loop that keeps the liveness report current.
    pub members_changed: Arc<Notify>,
    /// Makes the daemon stop, as a signal does.
    pub shutdown_requested: Arc<Notify>,
    /// Locked while a member is removed.
    pub removals: Arc<Mutex<()>>,
    /// Whether the last scheduled backup of the database has failed.
    pub backup_has_failed: Arc<AtomicBool>,
    /// What programs in this member's instances have written for later.
    pub recordings: Arc<Recordings>,
    /// Held by its name while a backup is written or imported on this member.
    pub backup_locks: Arc<Locks>,
    /// The runtime for Raft and the calls between stores.
    pub peer_runtime: Handle,
    /// The links and sessions of the web page.
    pub sessions: Arc<Sessions>,
    /// The number of connections to the HTTPS port.
    pub connections: Arc<ConnectionLimits>,
    /// The memory that request bodies take.
    pub bodies: Arc<Bodies>,
    /// Forms, joins and leaves clusters.
    pub lifecycle: Arc<dyn ClusterLifecycle>,
    /// Backs up the database, and changes the address of this member.
    pub recovery: Arc<RecoveryControl>,
    membership: Arc<Membership>,
    frontend: Arc<Frontend>,
    router: Router,
}

impl Server {
    pub(crate) fn of(Assembly { membership, workloads, frontend, router, .. }: Assembly) -> Self {
        let core = &membership.server;
        Self {
            replica: Arc::clone(&core.replica),
            joining: core.joining.clone(),
            undecided: core.undecided.clone(),
            trust: Arc::clone(&core.trust),
            credentials: Arc::clone(&core.credentials),
            peers: Arc::clone(&core.peers),
            operations: Arc::clone(&core.operations),
            ports: Arc::clone(&core.ports),
            admission: Arc::clone(&core.admission),
            events: Arc::clone(&core.events),
            strangers: Arc::clone(&core.strangers),
            passwords: Arc::clone(&core.passwords),
            traces: core.traces.clone(),
            tally: core.tally.clone(),
            steps: core.steps.clone(),
            host: core.services().into(),
            environment: core.environment.clone(),
            crash: core.crash,
            members_changed: Arc::clone(&membership.members_changed),
            shutdown_requested: Arc::clone(&membership.shutdown_requested),
            removals: Arc::clone(&membership.removals),
            backup_has_failed: Arc::clone(&membership.backup_has_failed),
            recordings: Arc::clone(&workloads.recordings),
            backup_locks: Arc::clone(&workloads.backup_locks),
            peer_runtime: frontend.peer_runtime.clone(),
            sessions: Arc::clone(&frontend.sessions),
            connections: Arc::clone(&frontend.connections),
            bodies: Arc::clone(&frontend.bodies),
            lifecycle: Arc::new(Arc::clone(&membership)),
            recovery: Arc::new(RecoveryControl(Arc::clone(&membership))),
            membership,
            frontend,
            router,
        }
    }

    /// The subject of an operation that this member runs.
    pub fn subject(&self, description: &'static str) -> seedbed_service::operations::Subject {
        self.membership.server.subject(description)
    }
}

impl Deref for Server {
    type Target = Arc<ServerCore>;

    fn deref(&self) -> &Self::Target {
        &self.membership.server
    }
}

/// The requests of recovery.
pub struct RecoveryControl(Arc<Membership>);

impl RecoveryControl {
    /// A backup of the database.
    pub fn backup(&self) -> LifecycleFuture<'_, ByteStream> {
        Box::pin(seedbed_recovery::backup(&self.0))
    }

    /// Moves this member to another address.
    pub fn renumber(&self, address: String, by: String) -> LifecycleFuture<'_, ()> {
        Box::pin(async move { seedbed_recovery::renumber(&self.0.dir, &self.0.server, &address, &by).await })
    }
}

/// The router for the whole API and the web page.
pub fn router(server: &Arc<Server>) -> Router {
    server.router.clone()
}

/// The router for `core.metrics_address`.
pub fn metrics_router(server: &Arc<Server>) -> Router {
    seedbed_http::metrics_router(&server.frontend)
}

/// Serves a unix socket until `stop` turns true.
pub async fn serve_unix(server: Arc<Server>, router: Router, listener: UnixListener, stop: watch::Receiver<bool>) {
    seedbed_http::serve_unix(Arc::clone(&server.membership.server), router, listener, stop).await;
}

/// Serves HTTPS until `stop` turns true. The handle is that of the runtime for clients.
pub async fn serve_tls(
    server: Arc<Server>,
    service: (Router, Handle),
    listener: TcpListener,
    config: Arc<ServerConfig>,
    stop: watch::Receiver<bool>,
) {
    seedbed_http::serve_tls(Arc::clone(&server.frontend), service, listener, config, stop).await;
}

/// Fetches the pair of the shared certificate from another member. Returns whether this member uses it now.
///
/// # Errors
/// When the store cannot be read, or the certificate cannot be kept.
pub async fn follow_shared_certificate(server: &Server) -> Result<bool, ApiError> {
    shared_certificate::follow(&server.membership).await
}

/// Replaces the shared certificate, and removes the join tokens.
///
/// # Errors
/// When the entry cannot be committed.
pub async fn renew_shared_certificate(server: &Server, by: &str, pair: Pair) -> Result<(), ApiError> {
    shared_certificate::renew(&server.membership, by, pair).await
}
