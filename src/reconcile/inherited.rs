//! Whether an object has taken up a change of its inputs, which does not change its own generation: an instance of its profiles, a
//! bridge of its ACLs.

use seedbed_kinds as kinds;
use seedbed_model::{MemberName, Object, Placement};
use seedbed_store::Store;

/// Whether a member has made the newest generation of an object, but with an earlier version of its inputs.
pub fn lacks_inherited(store: &Store, object: &Object) -> bool {
    lacks_inherited_on(store, object, |_| true)
}

/// The same for some of the members.
pub fn lacks_inherited_on(store: &Store, object: &Object, counts: impl Fn(&MemberName) -> bool) -> bool {
    let lacks = |(member, placement): (&MemberName, &Placement)| {
        let local = kinds::local_of(object, member, |key| store.get(key));
        local.is_ok_and(|local| local.is_some_and(|local| local.inputs.digest() != placement.inputs))
    };
    let may_inherit = kinds::of(&object.key).is_some_and(|kind| !kind.names().is_empty());
    may_inherit && object.is_converged() && object.assigned().filter(|(member, _)| counts(member)).any(lacks)
}
