//! Members in the form of LXD's API, and changes of their records.

use std::collections::BTreeMap;

use super::groups::Groups;
use crate::api::{ApiError, ClusterMember, ClusterMemberPut};
use crate::kinds::member::Member;
use crate::model::{
    Key, Liveness, LogTrouble, MemberCondition, MemberId, MemberName, Object, Outdated, Spec, Timestamp,
};
use crate::service::error::store_failed;
use crate::service::events::rfc3339;
use crate::service::objects::records;
use crate::service::replica::Replica;
use crate::store::Role;

pub const COLLECTION: &str = "cluster/members";

/// The status of a member that is online but has trouble with its log.
const DEGRADED: &str = "Degraded";

/// The member's record with the fields of the request.
pub fn with_changes(object: &Object, new: ClusterMemberPut) -> Result<Spec, ApiError> {
    let mut record: Member = records::typed(object)?;
    let ClusterMemberPut { roles, failure_domain, description, config, groups } = new;
    record.roles = roles.into_iter().filter(|role| !role.starts_with("database")).collect();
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

/// Refuses new database roles, because Raft assigns those. Clients send them back unchanged.
pub fn check_roles(replica: &Replica, object: &Object, new: &ClusterMemberPut) -> Result<(), ApiError> {
    let given = View::new(replica)?.database_roles(object);
    let asked: Vec<&String> = new.roles.iter().filter(|role| role.starts_with("database")).collect();
    match asked.iter().find(|role| !given.contains(role)) {
        Some(role) => Err(ApiError::bad_request(format!("The {role:?} role cannot be added at this time"))),
        None => Ok(()),
    }
}

/// The data for showing members.
pub struct View {
    voters: Vec<MemberId>,
    leader: Option<MemberId>,
    liveness: Liveness,
    outdated: Option<Outdated>,
    troubles: BTreeMap<MemberName, LogTrouble>,
    groups: Groups,
    me: MemberName,
    offline_after_ms: u64,
}

impl View {
    /// Reads the current data.
    pub fn new(replica: &Replica) -> Result<Self, ApiError> {
        let node = replica.node();
        let peers = node.store.peers();
        let leadership = node.store.leadership().borrow().clone();
        let leader = if leadership.is_me { Some(node.id) } else { leadership.leader.map(|leader| leader.id) };
        let outdated = replica.outdated();
        Ok(Self {
            voters: peers.iter().filter(|peer| peer.role == Role::Voter).map(|peer| peer.peer.id).collect(),
            // On an outdated replica the current leader is unknown.
            leader: leader.filter(|_| outdated.is_none()),
            liveness: replica.liveness(),
            outdated,
            troubles: replica.log_troubles(),
            groups: Groups::read(replica)?,
            me: node.name.clone(),
            offline_after_ms: offline_after_ms(replica)?,
        })
    }

    /// One member in the form of LXD's API.
    pub fn show(&self, object: &Object) -> Result<ClusterMember, ApiError> {
        let record: Member = records::typed(object)?;
        let mut roles = self.database_roles(object);
        let database = !roles.is_empty();
        roles.extend(record.roles.iter().cloned());
        let (status, message) = self.status(&MemberName(object.key.name.clone()));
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
        (*name != self.me && self.liveness.at.since_ms(seen.heard) >= self.offline_after_ms).then_some(seen.heard)
    }

    fn conditions(&self, name: &MemberName) -> Vec<MemberCondition> {
        self.troubles.get(name).map(|trouble| trouble.condition(name)).into_iter().collect()
    }

    fn database_roles(&self, object: &Object) -> Vec<String> {
        let id = object.spec.0.get("id").and_then(serde_json::Value::as_u64).map(MemberId);
        let Some(id) = id else { return Vec::new() };
        let mut roles = Vec::new();
        if self.leader == Some(id) {
            roles.push("database-leader".to_owned());
        }
        roles.push(if self.voters.contains(&id) { "database" } else { "database-standby" }.to_owned());
        roles
    }

    fn status(&self, name: &MemberName) -> (&'static str, String) {
        let online = match self.troubles.get(name) {
            Some(trouble) => (DEGRADED, trouble.to_string()),
            None => ("Online", "Fully operational".to_owned()),
        };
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
        let silence = format!("No heartbeat for {} ({})", seconds(silent_ms), rfc3339(seen.heard));
        match &self.outdated {
            _ if seen.reachable => online,
            Some(_) => ("Unknown", silence),
            None if silent_ms < self.offline_after_ms => online,
            None => ("Offline", silence),
        }
    }
}

fn seconds(ms: u64) -> String {
    format!("{}.{}s", ms / 1000, ms % 1000 / 100)
}

/// `cluster.offline_threshold` in milliseconds.
pub fn offline_after_ms(replica: &Replica) -> Result<u64, ApiError> {
    let config = replica.store().get(&Key::server()).map_err(store_failed)?.map(|object| object.spec.config());
    let seconds = config.and_then(|config| config.value("cluster.offline_threshold")?.parse::<u64>().ok());
    Ok(seconds.unwrap_or(20) * 1000)
}

fn or_default(text: String) -> String {
    if text.is_empty() { "default".to_owned() } else { text }
}
