//! A corrected file replaces the keys of a pool or a network whose creation has failed.
//!
//! A preseed only adds keys, and leaves no declaration from which a later apply could tell that one was removed. The key that
//! has caused the failure would stay for ever.

use super::merged_values;
use crate::context::{HostedBy, Mode, PlanInput};
use crate::rules::ownership;
use seedbed_kinds::data::holds_data;
use seedbed_model::{Declared, Generation, MemberName, Object, Phase, PlacementPhase, PlacementPolicy};

/// Whether a host may hold a part of the object. A record exists as soon as it is stored.
pub fn is_created(object: &Object) -> bool {
    object.placement_policy == PlacementPolicy::Record
        || object.phase == Phase::Created
        || holds_data(object)
        || object.placements.values().any(|placement| placement.applied_generation > Generation(0))
}

/// Whether the declaration replaces all keys of the object.
pub fn is_replaced(stored: &Object, declared: &Declared, input: &PlanInput<'_>) -> bool {
    stored.phase == Phase::Errored && !is_created(stored) && is_correction(stored, declared, input)
}

/// Whether it replaces the keys of one member. Where others have the object, the file must name the member: its keys may come
/// from a file of its own.
pub fn is_replaced_on(member: &MemberName, stored: &Object, declared: &Declared, input: &PlanInput<'_>) -> bool {
    let own = stored.placements.get(member);
    own.is_some_and(|own| own.phase == PlacementPhase::Errored && own.applied_generation == Generation(0))
        && (!is_created(stored) || declared.members.contains_key(member))
        && is_correction(stored, declared, input)
}

/// With a stored declaration, the three-way merge removes the keys, and keeps those that somebody has set as a repair.
fn is_correction(stored: &Object, declared: &Declared, input: &PlanInput<'_>) -> bool {
    let is_first =
        !merged_values::is_declared(stored) && ownership::mode(declared, input.context.mode) == Mode::Declarative;
    input.hosts == HostedBy::Seedbed
        && stored.placement_policy == PlacementPolicy::Everywhere
        && input.explicit.contains(&stored.key)
        && (is_first || input.context.mode == Mode::Merge)
}
