//! Members in the form of LXD's API, and changes of their records.

use std::collections::{BTreeMap, BTreeSet};

use super::groups::Groups;
use super::maintenance_status::Maintenance;
use super::member_records::MemberRecords;
use super::roles::RoleAssignment;
use crate::events::rfc3339;
use crate::objects::records;
use crate::replica::Replica;
use seedbed_api::{ApiError, ClusterMember, ClusterMemberPut};
use seedbed_kinds::member::Member;
use seedbed_kinds::member::roles::{CLIENT, CONTROL_PLANE, LEADER, STANDBY, VOTER, is_automatic};
use seedbed_model::{
    Liveness, LogFault, MemberCondition, MemberConditions, MemberId, MemberName, Object, Outdated, Spec, Timestamp,
};
use seedbed_store::Role;

pub const COLLECTION: &str = "cluster/members";

/// The status of a member that is online but has trouble with its log.
const DEGRADED: &str = "Degraded";

/// The member's record with the fields of the request.
pub fn with_changes(object: &Object, new: ClusterMemberPut) -> Result<Spec, ApiError> {
    let mut record: Member = records::typed(object)?;
    let ClusterMemberPut { roles, failure_domain, description, config, groups } = new;
    record.roles = roles.into_iter().filter(|role| !is_automatic(role)).collect();
    (record.failure_domain, record.description, record.config) = (failure_domain, description, config);
    record.groups = groups;
    records::revalidated(object, records::spec_of(&record)?)
}

pub fn editable(object: &Object, groups: &Groups) -> Result<ClusterMemberPut, ApiError> {
    let Member { roles, failure_domain, description, config, .. } = records::typed(object)?;
    Ok(ClusterMemberPut {
        roles,
        failure_domain: or_default(failure_domain),
        description,
        config,
        groups: groups.of(object)?.into_iter().collect(),
    })
}

/// Refuses changes of the roles that the cluster assigns. A client that `has_read` the member sends them back; others
/// may leave them out.
pub fn check_roles(replica: &Replica, object: &Object, new: &ClusterMemberPut, has_read: bool) -> Result<(), ApiError> {
    let given = MembersView::new(replica)?.database_roles(object);
    let refused = |role: &str, change: &str, instead: &str| {
        let text = format!("The {role:?} role cannot be {change} at this time: give the member the role {instead:?}");
        Err(ApiError::bad_request(text))
    };
    if let Some(role) = new.roles.iter().find(|role| is_automatic(role) && !given.contains(role)) {
        return refused(role, "added", CONTROL_PLANE);
    }
    if let Some(role) = given.iter().find(|role| has_read && *role != LEADER && !new.roles.contains(role)) {
        return refused(role, "dropped", CLIENT);
    }
    Ok(())
}

/// The data for showing members.
pub struct MembersView {
    voters: Vec<MemberId>,
    standbys: BTreeSet<MemberId>,
    leader: Option<MemberId>,
    liveness: Liveness,
    outdated: Option<Outdated>,
    faults: BTreeMap<MemberName, LogFault>,
    conditions: MemberConditions,
    silent_since: BTreeMap<MemberName, Timestamp>,
    groups: Groups,
    maintenance: Maintenance,
    me: MemberName,
    offline_after_ms: u64,
}

impl MembersView {
    /// Reads the current data.
    pub fn new(replica: &Replica) -> Result<Self, ApiError> {
        let node = replica.node();
        let peers = node.store.peers();
        let leadership = node.store.leadership().borrow().clone();
        let leader = if leadership.is_me { Some(node.id) } else { leadership.leader.map(|leader| leader.id) };
        let (outdated, records) = (replica.outdated(), MemberRecords::read(replica)?);
        let silent_since = replica.liveness_report.borrow().report.silent_since.clone();
        Ok(Self {
            voters: peers.iter().filter(|peer| peer.role == Role::Voter).map(|peer| peer.peer.id).collect(),
            standbys: RoleAssignment::new(replica, &records).standbys(),
            // On an outdated replica the current leader is unknown.
            leader: leader.filter(|_| outdated.is_none()),
            liveness: replica.liveness(),
            outdated,
            faults: replica.log_faults(),
            conditions: replica.machine_conditions(),
            silent_since,
            maintenance: Maintenance::new(&records, node.store.level()),
            me: node.name.clone(),
            offline_after_ms: records.offline_after_ms(),
            groups: Groups::new(records),
        })
    }

    /// The records of all members.
    pub fn members(&self) -> &[Object] {
        self.groups.members()
    }

    /// One member in the form of LXD's API.
    pub fn show(&self, object: &Object) -> Result<ClusterMember, ApiError> {
        let record: Member = records::typed(object)?;
        let mut roles = self.database_roles(object);
        let database = !roles.is_empty();
        roles.extend(record.roles.iter().cloned());
        let (status, message) = self.status(&MemberName(object.key.name.clone()));
        let is_well = status == "Online" && self.outdated.is_none();
        let (status, message) = self.maintenance.status(object).filter(|_| is_well).unwrap_or((status, message));
        Ok(ClusterMember {
            server_name: object.key.name.clone(),
            url: if record.address.is_empty() { String::new() } else { format!("https://{}", record.address) },
            database,
            status: status.to_owned(),
            message,
            roles,
            architecture: record.architecture,
            failure_domain: or_default(record.failure_domain),
            description: record.description,
            config: record.config,
            offline_since: self.offline_since(&MemberName(object.key.name.clone())).map(rfc3339),
            conditions: self.conditions(&MemberName(object.key.name.clone())),
            groups: self.groups.of(object)?.into_iter().collect(),
        })
    }

    fn offline_since(&self, name: &MemberName) -> Option<Timestamp> {
        let seen = self.liveness.members.get(name).filter(|seen| !seen.reachable && self.outdated.is_none())?;
        let since = self.silent_since.get(name).copied().unwrap_or(seen.heard);
        (*name != self.me && self.liveness.at.since_ms(seen.heard) >= self.offline_after_ms).then_some(since)
    }

    fn conditions(&self, name: &MemberName) -> Vec<MemberCondition> {
        let of_log = self.faults.get(name).map(|fault| fault.condition(name));
        of_log.into_iter().chain(self.conditions.get(name).cloned().unwrap_or_default()).collect()
    }

    fn database_roles(&self, object: &Object) -> Vec<String> {
        let id = object.spec.0.get("id").and_then(serde_json::Value::as_u64).map(MemberId);
        let Some(id) = id else { return Vec::new() };
        let roles = [
            (LEADER, self.leader == Some(id)),
            (VOTER, self.voters.contains(&id)),
            (STANDBY, self.standbys.contains(&id)),
        ];
        roles.into_iter().filter(|(_, has)| *has).map(|(role, _)| role.to_owned()).collect()
    }

    fn status(&self, name: &MemberName) -> (&'static str, String) {
        let messages: Vec<String> = self.conditions(name).into_iter().map(|condition| condition.message).collect();
        let online = (
            if self.faults.contains_key(name) { DEGRADED } else { "Online" },
            if messages.is_empty() { "Fully operational".to_owned() } else { messages.join("; ") },
        );
        if *name == self.me {
            let old = self
                .outdated
                .as_ref()
                .map(|outdated| ("Online", format!("{outdated}, for {}", seconds(outdated.age_ms))));
            return old.unwrap_or(online);
        }
        // For a reachable member `heard` is recent; for the others it is the time of the last heartbeat.
        let Some(seen) = self.liveness.members.get(name) else {
            let word = if self.outdated.is_some() { "Unknown" } else { "Offline" };
            return (word, "no heartbeat yet".to_owned());
        };
        let silent_ms = self.liveness.at.since_ms(seen.heard);
        let since = self.silent_since.get(name).copied().unwrap_or(seen.heard);
        let silence = format!("No heartbeat for {} ({})", seconds(silent_ms), rfc3339(since));
        match &self.outdated {
            _ if seen.reachable => online,
            Some(_) => ("Unknown", silence),
            None if silent_ms < self.offline_after_ms => (online.0, silence),
            None => ("Offline", silence),
        }
    }
}

fn seconds(ms: u64) -> String {
    format!("{}.{}s", ms / 1000, ms % 1000 / 100)
}

fn or_default(text: String) -> String {
    if text.is_empty() { "default".to_owned() } else { text }
}
