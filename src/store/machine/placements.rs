//! The placements of an object after a change, and the phase that follows from them.

use std::collections::BTreeMap;

use seedbed_model::{
    Assignment, CollectMap as _, Condition, Config, Generation, MemberName, Object, Phase, Placement, PlacementPhase,
    PlacementPolicy, Put, Stage, Timestamp,
};

/// The phase of an object after a put.
pub(super) fn phase_after(put: &Put, old: Option<Phase>) -> Phase {
    match (put.stage, put.placement_policy) {
        (Stage::Define, _) => Phase::Pending,
        (Stage::Live, PlacementPolicy::Record) => Phase::Created,
        (Stage::Live, _) => match old {
            Some(Phase::Created) => Phase::Created,
            Some(Phase::Pending | Phase::Creating | Phase::Errored | Phase::Deleting) | None => Phase::Creating,
        },
    }
}

/// Updates an object after a member has left for good. If the members of the object are chosen, the placement becomes
/// lost: an object must not become Created because none of its placements is left. An object on every member only loses
/// the placement.
pub(super) fn forget(object: &mut Object, member: &MemberName, at: Timestamp) {
    let is_leaving = |placement: &Placement| placement.assignment == Assignment::Withdrawn;
    match object.placements.get_mut(member) {
        Some(placement)
            if object.placement_policy.is_chosen() && object.phase != Phase::Deleting && !is_leaving(placement) =>
        {
            placement.assignment = Assignment::Lost;
            placement.condition = Condition::lost(at);
        }
        Some(_) | None => {
            object.placements.remove(member);
        }
    }
}

/// The placements after a put. Existing ones keep what their members have reported. When an object moves, its old
/// members keep their placements until they have removed it. A put without members leaves a lost object lost.
pub(super) fn placed(
    put: &Put,
    old_phase: Option<Phase>,
    mut old: BTreeMap<MemberName, Placement>,
    at: Timestamp,
) -> BTreeMap<MemberName, Placement> {
    let place = |(member, config): (&MemberName, &Config)| {
        let condition = match put.stage {
            Stage::Define => Condition::defined(at),
            Stage::Live => Condition::waiting(at),
        };
        let placement = match old.remove(member) {
            // The member may have removed it already, or it is a new member under the name of a lost one: the object is
            // created again.
            Some(old) if old.assignment != Assignment::Assigned => {
                let (assignment, phase, applied_generation) =
                    (Assignment::Assigned, PlacementPhase::Pending, Generation(0));
                Placement { config: config.clone(), assignment, phase, applied_generation, condition, ..old }
            }
            // The member has not reported yet: the store has set the condition, and now replaces it.
            Some(old) if old.observed == Generation(0) => Placement { config: config.clone(), condition, ..old },
            Some(old) => Placement { config: config.clone(), ..old },
            None => Placement {
                config: config.clone(),
                assignment: Assignment::Assigned,
                phase: PlacementPhase::Pending,
                observed: Generation(0),
                applied_generation: Generation(0),
                inputs: String::new(),
                condition,
            },
        };
        (member.clone(), placement)
    };
    let mut placements: BTreeMap<MemberName, Placement> = put.placements.iter().map(place).collect_map();
    if put.placement_policy.is_chosen() {
        let was_live = old_phase.is_some_and(|phase| phase != Phase::Pending);
        let is_placed = !placements.is_empty();
        placements.extend(old.into_iter().filter_map(|(member, old)| match old.assignment {
            // A loss is reported until the object has a member again.
            Assignment::Lost => (!is_placed).then_some((member, old)),
            Assignment::Assigned | Assignment::Withdrawn => {
                let may_remain = was_live || old.observed > Generation(0);
                may_remain.then_some((member, Placement { assignment: Assignment::Withdrawn, ..old }))
            }
        }));
    }
    placements
}

/// Whether a member may have created something for the object. Once the object is live, a member may have acted without
/// having reported it; to drop the record would leave behind what it created.
pub(super) fn may_be_created(object: &Object) -> bool {
    let touched =
        |placement: &Placement| placement.phase != PlacementPhase::Pending || placement.observed > Generation(0);
    let is_live = object.phase != Phase::Pending;
    object.placement_policy != PlacementPolicy::Record
        && !object.placements.is_empty()
        && (is_live || object.placements.values().any(touched))
}

/// The phase of an object, rolled up from its placements. A Created object stays Created during updates, even failed
/// ones, as long as a member has it: its placements show the update.
pub(super) fn rolled_up(object: &Object) -> Phase {
    let has_failed =
        |placement: &Placement| placement.observed == object.generation && placement.phase == PlacementPhase::Errored;
    let is_nowhere = object.placement_policy.is_chosen() && object.assigned().next().is_none();
    match object.phase {
        Phase::Pending | Phase::Deleting => object.phase,
        Phase::Creating | Phase::Created | Phase::Errored if is_nowhere => Phase::Errored,
        Phase::Created => Phase::Created,
        Phase::Creating | Phase::Errored => {
            if object.assigned().all(|(_, placement)| placement.has_made(object.generation)) {
                Phase::Created
            } else if object.assigned().any(|(_, placement)| has_failed(placement)) {
                Phase::Errored
            } else {
                Phase::Creating
            }
        }
    }
}
