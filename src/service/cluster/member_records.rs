//! What is stored about the members, read at one revision.

use crate::api::ApiError;
use crate::kinds::Resource as _;
use crate::kinds::cluster_group::ClusterGroup;
use crate::kinds::records::maintenance::Evacuation;
use crate::kinds::server::offline_threshold_ms;
use crate::model::{Config, Key, Object, Phase, ReadSet};
use crate::service::error::store_failed;
use crate::service::replica::Replica;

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
