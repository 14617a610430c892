//! The server: a composition of the parts that requests need. No part refers to the server itself.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use tokio::runtime::Handle;
use tokio::sync::{Mutex, Notify, watch};

use super::access::bodies::Bodies;
use super::access::connection_limits::ConnectionLimits;
use super::access::credentials::Credentials;
use super::access::password::Passwords;
use super::access::sessions::Sessions;
use super::access::strangers::Strangers;
use super::access::trust::Trust;
use super::cluster::lifecycle::ClusterLifecycle;
use super::events::Events;
use super::failpoints::Failpoints;
use super::instances::recordings::Recordings;
use super::operations::handle::Cancel;
use super::operations::{Operations, Subject};
use super::peers::connections::Peers;
use super::projects::admission::ProjectAdmission;
use super::recovery::control::RecoveryControl;
use super::replica::{LocalMember, Replica};
use super::telemetry::traces::TraceExporter;
use seedbed_api::Environment;
use seedbed_host::{Host, Locks, StepsUnderWay};
use seedbed_model::AttemptMetrics;

/// The shared state of all request handlers.
pub struct Server {
    /// This member's replica of the cluster's state.
    pub replica: Replica,
    /// The member that this one becomes when the join under way is committed. Its store answers Raft only.
    pub joining: watch::Sender<Option<Arc<LocalMember>>>,
    /// Set while the outcome of an interrupted join or of a departure is unknown: the text says what it waits for.
    pub undecided: watch::Sender<Option<String>>,
    /// Wakes the loop that keeps the liveness report current.
    pub members_changed: Notify,
    /// Makes the daemon stop, as a signal does.
    pub shutdown_requested: Notify,
    /// The certificates that the store trusts.
    pub trust: Arc<Trust>,
    /// The certificates and keys of this member.
    pub credentials: Arc<Credentials>,
    /// Connections to other members.
    pub peers: Arc<Peers>,
    /// The runtime for Raft and the calls between stores. Other work would delay heartbeats.
    pub peer_runtime: Handle,
    /// Background operations.
    pub operations: Operations,
    /// What programs in this member's instances have written for later.
    pub recordings: Recordings,
    /// Held by its name while a backup is written or imported on this member.
    pub backup_locks: Locks,
    /// Whether the last attempt at a scheduled backup of the database has failed.
    pub backup_has_failed: AtomicBool,
    /// Locked while the ports of this member change, from opening them until their addresses are stored.
    pub ports: Mutex<()>,
    /// Locked while a member is removed: two removals must not each count on the vote that the other one takes.
    pub removals: Mutex<()>,
    /// Holds entries to the limits and restrictions of projects.
    pub admission: ProjectAdmission,
    /// Events for clients and other members.
    pub events: Arc<Events>,
    /// Rate limits for callers that are not trusted.
    pub strangers: Strangers,
    /// The links and sessions of the web page.
    pub sessions: Sessions,
    /// The number of connections to the HTTPS port.
    pub connections: Arc<ConnectionLimits>,
    /// The memory that request bodies take.
    pub bodies: Bodies,
    /// Hashes and compares passwords.
    pub passwords: Passwords,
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
    /// Forms, joins and leaves clusters.
    pub lifecycle: Arc<dyn ClusterLifecycle>,
    /// Backs up and restores the database, and changes the address of this member.
    pub recovery: Arc<dyn RecoveryControl>,
}

impl Server {
    /// The subject of an operation that this member runs. It concerns no object, belongs to no project and cannot be
    /// cancelled unless the caller changes that.
    pub fn subject(&self, description: &'static str) -> Subject {
        let node = self.replica.node();
        let member = (node.id, node.name.clone());
        Subject { description, resources: Default::default(), project: None, cancel: Cancel::Never, member }
    }
}
