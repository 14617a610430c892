//! The parts of a member that all features share. No part refers to the whole, or to a feature.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use tokio::sync::{Mutex, watch};

use super::access::credentials::Credentials;
use super::access::password::Passwords;
use super::access::strangers::Strangers;
use super::access::trust::Trust;
use super::events::Events;
use super::failpoints::Failpoints;
use super::operations::handle::Cancel;
use super::operations::{Operations, Subject};
use super::peers::connections::Peers;
use super::plans::shown::ShownPlan;
use super::projects::admission::ProjectAdmission;
use super::replica::{LocalMember, Replica};
use super::telemetry::traces::TraceExporter;
use crate::commit::marks::MarkIndex;
use seedbed_api::{ApiError, Environment};
use seedbed_host::{ClusterServices, Host, MemberServices, StepsUnderWay};
use seedbed_model::{AttemptMetrics, Config};

/// Opens and closes the ports of this member.
pub trait Listeners: Send + Sync {
    /// Listens on the addresses that these keys name, and nowhere else. A port that is open already stays open.
    fn set<'a>(&'a self, own: &'a Config) -> BoxFuture<'a, Result<(), ApiError>>;
}

/// The shared parts. A feature keeps its own state beside them.
pub struct ServerCore {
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
    /// The ports. They are changed through [`listen_on`](crate::cluster::listen::listen_on).
    pub listeners: Arc<dyn Listeners>,
    /// Holds entries to the limits and restrictions of projects.
    pub admission: Arc<ProjectAdmission>,
    /// The plan that a client was shown last.
    pub shown_plan: ShownPlan,
    /// The values that are marked as secret.
    pub marks: MarkIndex,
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
    /// The objects of this member whose last scheduled snapshot has failed, each with the cause.
    pub failed_snapshots: parking_lot::Mutex<std::collections::BTreeMap<seedbed_model::Key, String>>,
    /// The host.
    pub host: Host,
    /// What the actuators of this member need from the cluster.
    pub cluster: ClusterServices,
    /// The machine as the API describes it.
    pub environment: Environment,
    /// The failpoint of tests.
    pub crash: Failpoints,
}

impl ServerCore {
    /// The host together with the services of the cluster, for actuators.
    pub fn services(&self) -> MemberServices {
        MemberServices { host: self.host.clone(), cluster: self.cluster.clone() }
    }

    /// The subject of an operation that this member runs. It concerns no object, belongs to no project and cannot be
    /// cancelled unless the caller changes that.
    pub fn subject(&self, description: &'static str) -> Subject {
        let node = self.replica.node();
        let member = (node.id, node.name.clone());
        Subject { description, resources: Default::default(), project: None, cancel: Cancel::Never, member }
    }
}
