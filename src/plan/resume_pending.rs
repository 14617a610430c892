//! Resumes creates that were waiting for an offline member: the leader creates the defined objects when every member is
//! online.

use std::collections::BTreeMap;

use super::diff::declared_configs::DeclaredConfigs;
use super::impact::liveness::offline;
use seedbed_kinds as kinds;
use seedbed_model::{
    Change, ClusterState, CollectMap as _, Config, Expect, Key, Liveness, MemberName, Object, Phase, PlacementPolicy,
    Put, Stage, Timestamp, Write,
};

/// The creates that can continue now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingCreates {
    /// The objects, in the order of creation.
    pub keys: Vec<Key>,
    expect: Vec<Expect>,
    changes: Vec<Change>,
}

/// Finds the declared objects that are only defined because a member was offline, once all members are online.
///
/// Definitions that a client made member by member are left alone, because their creator has not requested the global
/// create yet. `None` when there is nothing to do, which costs one iteration over the objects.
pub fn resume_pending(state: &ClusterState, here: &MemberName, liveness: &Liveness) -> Option<PendingCreates> {
    let mut waiting: Vec<&Object> = state.objects.values().filter(|object| is_waiting(object)).collect();
    if waiting.is_empty() {
        return None;
    }
    let members = state.members();
    if !offline(&members, here, liveness).is_empty() {
        return None;
    }
    waiting.sort_by_key(|object| kinds::rank(object.key.kind.as_str()));
    let touched = waiting.iter().map(|object| object.key.clone());
    let expect =
        touched.chain([Key::membership()]).map(|key| Expect::at(key.clone(), state.get(&key).map(Object::version)));
    Some(PendingCreates {
        keys: waiting.iter().map(|object| object.key.clone()).collect(),
        expect: expect.collect(),
        changes: waiting.iter().map(|object| Change::Put(live(object, &members))).collect(),
    })
}

impl PendingCreates {
    /// The log entry that creates the objects.
    pub fn write(self, request: String, at: Timestamp, by: String) -> Write {
        Write { request, at, by, origin: None, expect: self.expect, changes: self.changes }
    }
}

fn is_waiting(object: &Object) -> bool {
    object.phase == Phase::Pending && object.applied.is_some()
}

// A member that joined in the meantime gets its placement with the keys that the manifest declares for it.
fn live(object: &Object, members: &[MemberName]) -> Put {
    let owned = DeclaredConfigs::read(object.applied.as_ref());
    let members = if object.placement_policy == PlacementPolicy::Everywhere { members } else { &[] };
    let mut placements: BTreeMap<MemberName, Config> =
        members.iter().map(|member| (member.clone(), owned.own(member))).collect_map();
    placements.extend(object.member_configs());
    Put {
        key: object.key.clone(),
        placement_policy: object.placement_policy,
        stage: Stage::Live,
        spec: object.spec.clone(),
        applied: None,
        management: None,
        references: object.references.clone(),
        placements,
    }
}
