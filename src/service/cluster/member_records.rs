//! What is stored about the members, read at one revision.

use crate::error::store_failed;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::cluster_group::ClusterGroup;
use seedbed_kinds::records::maintenance::Evacuation;
use seedbed_kinds::server::offline_threshold_ms;
use seedbed_model::{Config, Key, Object, Phase, ReadSet};

/// The objects from which the roles, the groups and the statuses of members follow, in the order of their keys.
pub struct MemberRecords {
    /// The members that have joined.
    pub members: Vec<Object>,
    /// The evacuations that are under way or done.
    pub evacuations: Vec<Object>,
    /// The stored cluster groups.
    pub groups: Vec<Object>,
    /// The keys of the server that all members share.
    pub config: Config,
}

impl MemberRecords {
    /// Reads them from this member's replica, in one transaction.
    ///
    /// # Errors
    /// When the replica cannot be read.
    pub fn read(replica: &Replica) -> Result<Self, ApiError> {
        let kinds = [Key::MEMBER, Evacuation::KIND, ClusterGroup::KIND];
        let read_set =
            ReadSet { keys: [Key::server()].into(), kinds: kinds.map(Into::into).into(), ..ReadSet::default() };
        let mut objects = replica.store().part(&|_| read_set.clone()).map_err(store_failed)?.objects;
        let config = objects.remove(&Key::server()).map(|server| server.spec.config()).unwrap_or_default();
        let mut rest: Vec<Object> = objects.into_values().collect();
        let [mut members, evacuations, groups]: [Vec<Object>; 3] =
            kinds.map(|kind| rest.extract_if(.., |object| object.key.kind.as_str() == kind).collect());
        members.retain(|member| member.phase == Phase::Created);
        Ok(Self { members, evacuations, groups, config })
    }

    /// For how long a member may be silent before it is offline.
    pub fn offline_after_ms(&self) -> u64 {
        offline_threshold_ms(&self.config)
    }
}
