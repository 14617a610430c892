//! Whether an instance has taken up a change of its profiles, which does not change its own generation.

use seedbed_kinds as kinds;
use seedbed_model::{MemberName, Object, Placement, PlacementPolicy};
use seedbed_store::Store;

/// Whether the member of an instance has made its newest generation, but with an earlier version of its profiles.
pub fn lacks_inherited(store: &Store, object: &Object) -> bool {
    let lacks = |(member, placement): (&MemberName, &Placement)| {
        let local = kinds::local_of(object, member, |key| store.get(key));
        local.is_ok_and(|local| local.is_some_and(|local| local.inputs.digest() != placement.inputs))
    };
    object.placement_policy == PlacementPolicy::One && object.is_converged() && object.assigned().any(lacks)
}
