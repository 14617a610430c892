//! This member's replica of the cluster's state: its store, its identity, the clock that all members share, and the
//! leader's last liveness report.

use std::sync::Arc;
use std::time::Instant;

use tokio::sync::watch;

use super::error::store_failed;
use seedbed_api::ApiError;
use seedbed_host::{Clock, ClusterClock};
use seedbed_model::{Key, LivenessReport, MemberId, MemberName, Object, Phase, Timestamp};
use seedbed_reconcile::background::LoopStatuses;
use seedbed_store::Store;

/// The field of the member list's record that holds the id of the cluster.
pub const CLUSTER_ID: &str = "id";

/// This member: its identity and its store. Joining and leaving a cluster replace both.
pub struct LocalMember {
    /// Its replicated state.
    pub store: Store,
    /// Its name.
    pub name: MemberName,
    /// Its Raft identity.
    pub id: MemberId,
}

/// A liveness report of the leader.
#[derive(Clone, Debug)]
pub struct HeardReport {
    /// The report.
    pub report: LivenessReport,
    /// When it arrived.
    pub at: Instant,
}

impl HeardReport {
    /// A report that arrives now.
    pub fn now(report: LivenessReport) -> Self {
        Self { report, at: Instant::now() }
    }
}

/// This member's replica of the cluster's state.
pub struct Replica {
    /// This member now.
    pub node: watch::Sender<Arc<LocalMember>>,
    /// The last liveness report.
    pub liveness_report: watch::Sender<HeardReport>,
    /// The clock that all members share.
    pub clock: Arc<ClusterClock>,
    /// The clock of this machine.
    machine_clock: Arc<dyn Clock>,
    /// The status of the loops that work on it.
    pub loops: LoopStatuses,
}

impl Replica {
    /// The replica of a member without a liveness report yet.
    pub fn new(node: LocalMember, clock: Arc<ClusterClock>, machine_clock: Arc<dyn Clock>) -> Self {
        Self {
            node: watch::Sender::new(Arc::new(node)),
            liveness_report: watch::Sender::new(HeardReport::now(LivenessReport::default())),
            clock,
            machine_clock,
            loops: LoopStatuses::default(),
        }
    }

    /// This member now.
    pub fn node(&self) -> Arc<LocalMember> {
        Arc::clone(&self.node.borrow())
    }

    /// Its store now.
    pub fn store(&self) -> Store {
        self.node.borrow().store.clone()
    }

    /// A future that ends when an object of these kinds changes from now on, or when the store is replaced. It does not keep the
    /// store open.
    pub fn next_change(&self, kinds: &[&str]) -> impl Future<Output = ()> + Send + use<> {
        let mut nodes = self.node.subscribe();
        let mut changes = nodes.borrow_and_update().store.changes(kinds);
        changes.mark_seen();
        async move {
            tokio::select! {
                Ok(()) = changes.changed() => {}
                _ = nodes.changed() => {}
            }
        }
    }

    /// The time on the clock that all members share.
    pub fn now(&self) -> Timestamp {
        self.clock.now()
    }

    /// Converts a time of the shared clock to this machine's clock, for messages to people.
    pub fn own_time(&self, time: Timestamp) -> Timestamp {
        self.clock.own(time)
    }

    /// The time on the clock of this machine.
    pub fn machine_time(&self) -> Timestamp {
        self.machine_clock.now()
    }

    /// The id of the cluster. It is generated at the bootstrap and never changes.
    pub fn cluster_id(&self) -> Result<String, ApiError> {
        let membership = self.store().get(&Key::membership()).map_err(store_failed)?;
        let id = membership.map(|record| record.spec.text(CLUSTER_ID).to_owned()).filter(|id| !id.is_empty());
        id.ok_or_else(|| ApiError::failed("the first records of this member are missing: restart the daemon"))
    }

    /// The members' records, without those that are still joining.
    pub fn members(&self) -> Result<Vec<Object>, ApiError> {
        let mut members = self.store().list(Key::MEMBER).map_err(store_failed)?;
        members.retain(|member| member.phase == Phase::Created);
        Ok(members)
    }

    /// One member's record.
    pub fn member(&self, name: &MemberName) -> Result<Object, ApiError> {
        let found = self.store().get(&Key::member(name)).map_err(store_failed)?;
        found
            .filter(|member| member.phase == Phase::Created)
            .ok_or_else(|| ApiError::not_found("Cluster member not found"))
    }

    /// The member that a client names. A server without a cluster shows the location `none`, and clients send that back.
    pub fn named_member(&self, name: Option<MemberName>) -> Option<MemberName> {
        name.filter(|name| name.as_str() != "none" || self.member(name).is_ok())
    }

    /// Whether this member is in a cluster.
    pub fn is_clustered(&self) -> Result<bool, ApiError> {
        let membership = self.store().get(&Key::membership()).map_err(store_failed)?;
        let enabled = membership.and_then(|record| record.spec.0.get("enabled")?.as_bool());
        Ok(enabled.unwrap_or(false))
    }
}
