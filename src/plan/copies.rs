//! Which members are to have an object that one member has already, such as an image that a client has sent to it.

use std::collections::BTreeSet;

use super::scheduler::{Load, Request, SchedulerInput, candidates, choose};
use seedbed_kinds::Requirements;
use seedbed_model::{
    Assignment, ClusterState, Condition, Config, Generation, Key, Liveness, MemberName, Object, Placement,
    PlacementPhase, PlacementPolicy, Timestamp,
};

/// `first`, and as many others as the policy asks for: those with the fewest objects of the kind. `state` has all
/// objects of the kind, and the members.
pub fn copies(
    key: &Key,
    policy: PlacementPolicy,
    first: &MemberName,
    state: &ClusterState,
    liveness: &Liveness,
) -> BTreeSet<MemberName> {
    let placement = Placement {
        config: Config::default(),
        assignment: Assignment::Assigned,
        phase: PlacementPhase::Pending,
        observed: Generation::default(),
        applied_generation: Generation::default(),
        inputs: String::new(),
        condition: Condition::waiting(Timestamp::default()),
    };
    let draft = Object { placements: [(first.clone(), placement)].into(), ..Object::blank(key.clone()) };
    further_copies(&draft, policy, first, state, liveness)
}

/// The members that have an object, and as many others as the policy still asks for. `here` is the member that decides.
pub fn further_copies(
    object: &Object,
    policy: PlacementPolicy,
    here: &MemberName,
    state: &ClusterState,
    liveness: &Liveness,
) -> BTreeSet<MemberName> {
    let joined = state.members();
    let members = if joined.is_empty() { vec![here.clone()] } else { joined };
    let cluster = SchedulerInput { state, members: &members, liveness, here };
    let placing =
        Request { policy, named: BTreeSet::new(), stored: Some(object), requirements: Requirements::default() };
    // It has one member in any case.
    choose(&placing, &candidates(&object.key.kind, cluster, &Load::default())).unwrap_or_else(|_| [here.clone()].into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::{LastSeen, Phase};

    fn member(name: &str) -> Object {
        Object { phase: Phase::Created, ..Object::blank(Key::member(&name.into())) }
    }

    #[test]
    fn the_member_that_has_it_keeps_it_and_others_get_copies() {
        let objects = ["a", "b", "c", "d"].map(member).map(|object| (object.key.clone(), object)).into();
        let state = ClusterState { objects, ..ClusterState::default() };
        let seen = LastSeen { heard: Timestamp(0), reachable: true };
        let members = ["a", "b", "c"].map(|name| (MemberName::from(name), seen)).into();
        let liveness = Liveness { at: Timestamp(0), members };
        let copies = |count, first: &str| -> Vec<String> {
            let key = Key::new("image", "i");
            let copies = copies(&key, PlacementPolicy::Replicas(count), &first.into(), &state, &liveness);
            copies.into_iter().map(|member| member.0).collect()
        };
        assert_eq!(copies(1, "c"), ["c"]);
        assert_eq!(copies(2, "c"), ["a", "c"]);
        assert_eq!(copies(u32::MAX, "c"), ["a", "b", "c"], "d is offline");
    }
}
