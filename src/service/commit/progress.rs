//! How far members are with an object, from what they have reported of its newest generation.

use seedbed_model::{Condition, MemberName, Object, Phase, PlacementPhase, PlacementPolicy};

/// How far an object is.
pub enum Progress {
    /// Every member has made it, or it waits for a member that is offline.
    Done,
    /// Members are at work.
    Running,
    /// A member has reported that it cannot make it.
    Failed(String),
}

/// How far one member is with an object.
pub fn progress_on(object: &Object, member: &MemberName) -> Progress {
    let Some(placement) = object.placements.get(member).filter(|_| object.phase != Phase::Pending) else {
        return Progress::Done;
    };
    match placement.phase {
        _ if placement.observed != object.generation => Progress::Running,
        PlacementPhase::Created => Progress::Done,
        PlacementPhase::Errored => {
            Progress::Failed(format!("{} on {member}: {}", object.key, placement.condition.message))
        }
        PlacementPhase::Pending => Progress::Running,
    }
}

/// How far all members are with an object.
pub fn progress(object: &Object) -> Progress {
    progress_with(object, |condition| &condition.message)
}

/// [`progress`], with a choice of the text for a failure.
pub fn progress_with(object: &Object, text: fn(&Condition) -> &str) -> Progress {
    if object.placement_policy == PlacementPolicy::Record || object.phase == Phase::Pending || object.is_converged() {
        return Progress::Done;
    }
    if let Some(text) = object.recovery_hint() {
        return Progress::Failed(text);
    }
    if object.is_lost() {
        return Progress::Failed(format!("{} is lost: the member that had it has left the cluster", object.key));
    }
    let failed: Vec<String> = object
        .placements
        .iter()
        .filter(|(_, placement)| placement.observed == object.generation && placement.phase == PlacementPhase::Errored)
        .map(|(member, placement)| format!("{} on {member}: {}", object.key, text(&placement.condition)))
        .collect();
    if failed.is_empty() { Progress::Running } else { Progress::Failed(failed.join("; ")) }
}
