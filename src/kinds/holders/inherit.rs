//! An object takes over the data of another one.

use crate::data::{DataState, InstanceIdentity, inherited_identity, through};
use crate::instance::Instance;
use crate::registry::Resource as _;
use seedbed_model::{Object, Spec};

/// Gives a spec the id of `old`, whose data it takes over.
pub fn inherit(spec: &mut Spec, old: &Object) {
    let needs_identity = old.key.kind.as_str() == Instance::KIND && inherited_identity(spec).is_none();
    DataState::edit(spec, |data| {
        data.lineage = through(old);
        if needs_identity && let Ok(typed) = old.spec.read() {
            data.identity = Some(InstanceIdentity::of(old, &typed));
        }
    });
}
