//! Reads the state that this feature depends on, and writes its records.

use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::replication::{MEMBERS, Replication, ReplicationPhase, ReplicationSettings};
use seedbed_kinds::standby::InstanceFiles;
use seedbed_model::{
    Change, ClusterState, CollectMap as _, Expect, Generation, Key, MemberName, Object, PlacementPhase, ReadSet,
    ReasonCode, Spec, suggest,
};
use serde::Serialize;
use serde_json::json;

use crate::lease::RecordView;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::KeptData;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::profile::Profile;
use seedbed_kinds::project::Project;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_service::blocking::block_in_place;
use seedbed_service::commit::{Changes, commit_once};
use seedbed_service::objects::records::record;
use seedbed_service::{Replica, ServerCore, store_failed};
use seedbed_store::Role;

/// The author of this feature's own entries.
pub const AUTHOR: &str = "failover";
/// The most objects that one entry of a loop changes.
pub const CHANGES_MAX: usize = 200;

/// The kinds that leases and addresses depend on.
pub const OWN_KINDS: [&str; 3] = [Replication::KIND, KeptData::KIND, NetworkForward::KIND];
/// The kinds from which the records are derived.
pub const ALL_KINDS: [&str; 9] = [
    Evacuation::KIND,
    Replication::KIND,
    KeptData::KIND,
    NetworkForward::KIND,
    Instance::KIND,
    StorageVolume::KIND,
    Profile::KIND,
    Project::KIND,
    Key::MEMBER,
];

/// One change with its precondition.
pub type CheckedChange = (Expect, Change);

/// A stored replication record.
#[derive(Clone, Debug)]
pub struct StoredReplication {
    pub it: Replication,
    pub view: RecordView,
}

impl StoredReplication {
    pub fn of(record: &Object) -> Option<Self> {
        let it = Replication::of(record)?;
        Some(Self { view: RecordView { phase: it.phase, version: record.version() }, it })
    }

    pub fn all(state: &ClusterState) -> impl Iterator<Item = Self> {
        state.of_kind(Replication::KIND).filter_map(Self::of)
    }

    /// The record of an instance that a user has named.
    pub fn named(instance: &Key, state: &ClusterState) -> Result<Self, ApiError> {
        if state.get(instance).is_none() {
            return Err(ApiError::not_found(format!("there is no {instance}; to see all: {}", suggest!("list"))));
        }
        let is_declared = || ReplicationSettings::of(&InstanceFiles::of(state.get(instance)?, state)?.expanded.config);
        let text = || match is_declared() {
            Some(_) => {
                format!(
                    "{instance} has no replica while it is being created or moved; see: {}",
                    suggest!("status {}", instance)
                )
            }
            None => format!("{instance} has no replica: set `{MEMBERS}`, and see: {}", suggest!("failover list")),
        };
        state.get(&Replication::key(instance)).and_then(Self::of).ok_or_else(|| ApiError::bad_request(text()))
    }

    /// The change of this record to other content.
    pub fn change_to(&self, next: &Replication) -> CheckedChange {
        (self.unchanged(), put(Replication::key(&self.it.instance), next))
    }

    pub fn unchanged(&self) -> Expect {
        Expect::at(Replication::key(&self.it.instance), Some(self.view.version))
    }

    pub fn in_phase(&self, phase: ReplicationPhase) -> CheckedChange {
        self.change_to(&self.it.in_phase(phase))
    }
}

/// All objects of these kinds.
pub fn read(replica: &Replica, kinds: &[&str]) -> Result<ClusterState, ApiError> {
    let reads = ReadSet { kinds: kinds.iter().map(|kind| (*kind).into()).collect(), ..ReadSet::default() };
    block_in_place(|| replica.store().part(&|_| reads.clone())).map_err(store_failed)
}

/// The same with everything that was acknowledged before the call.
pub async fn read_current(replica: &Replica, kinds: &[&str]) -> Result<ClusterState, ApiError> {
    replica.store().read_index().await.map_err(store_failed)?;
    read(replica, kinds)
}

/// The change that stores a record.
pub fn put(key: Key, content: &impl Serialize) -> Change {
    record(key, Spec(json!(content).as_object().cloned().unwrap_or_default().into_iter().collect_map()))
}

/// The change that drops a record or an object, without any action of its member.
pub fn forget(object: &Object) -> CheckedChange {
    (Expect::unchanged(object), Change::Forget { key: object.key.clone() })
}

/// Commits changes of a loop as one entry, if there are any.
pub async fn commit(server: &ServerCore, changes: impl IntoIterator<Item = CheckedChange>) -> Result<(), ApiError> {
    let changes: (Vec<_>, Vec<_>) = changes.into_iter().take(CHANGES_MAX).unzip();
    if changes.1.is_empty() { Ok(()) } else { commit_once(server, AUTHOR, changes).await.map(drop) }
}

/// Commits changes that expect a record unchanged. The loops of three members write to it at any time, so this decides again
/// for a later version in one of these phases, with the same tenure, standby and parts.
pub async fn commit_on_record(
    server: &ServerCore,
    by: &str,
    (first, phases): (&StoredReplication, &[ReplicationPhase]),
    decide: &(dyn Fn(&StoredReplication) -> Result<Changes, ApiError> + Sync),
) -> Result<(), ApiError> {
    let is_accepted = |it: &Replication| {
        (it.uid, &it.standby, &it.parts) == (first.it.uid, &first.it.standby, &first.it.parts)
            && phases.contains(&it.phase)
    };
    let mut stored = first.clone();
    loop {
        let refusal = match commit_once(server, by, decide(&stored)?).await {
            Err(refusal) if refusal.status == 409 => refusal,
            outcome => return outcome.map(drop),
        };
        let record = server.replica.store().get(&Replication::key(&first.it.instance)).map_err(store_failed)?;
        let later = record.as_ref().and_then(StoredReplication::of);
        stored = later.filter(|later| later.view != stored.view && is_accepted(&later.it)).ok_or(refusal)?;
    }
}

pub fn member_of(object: &Object) -> Option<&MemberName> {
    object.assigned().next().map(|(member, _)| member)
}

pub fn voter_count(replica: &Replica) -> usize {
    replica.store().peers().iter().filter(|peer| peer.role == Role::Voter).count()
}

/// Why an instance that is new on its member has not started; `None` while its member has not said so.
pub fn start_failure(instance: &Object) -> Option<&str> {
    let (_, it) = instance.assigned().find(|(_, it)| it.applied_generation == Generation(0))?;
    (it.phase == PlacementPhase::Errored || it.condition.reason == ReasonCode::AwaitsOthers)
        .then_some(&it.condition.message)
}
