//! The keys, devices and files that the earlier declaration alone would not remove: a merge records no declaration of what it adds,
//! and a secret stays when it is left out.

use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_model::{Object, Spec};
use serde_json::{Map, Value};

/// One entry of a map in a spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddedEntry {
    field: &'static str,
    pub name: String,
}

impl AddedEntry {
    /// Those that an object has `now`, and its `target` has not.
    pub fn all(target: &Object, now: &Object) -> Vec<Self> {
        let of_field = |field| {
            let names = now.spec.0.get(field).and_then(Value::as_object).into_iter().flat_map(Map::keys);
            names.map(move |name| Self { field, name: name.clone() })
        };
        let stays = |it: &Self| {
            let is_declared = now.applied.as_ref().is_some_and(|applied| it.is_in(applied));
            let is_computed = it.name.starts_with("volatile.") || it.name.starts_with("image.");
            !it.is_in(&target.spec) && !is_computed && (!is_declared || it.field == "config" && is_secret_key(&it.name))
        };
        ["config", "devices", FILES].into_iter().flat_map(of_field).filter(stays).collect()
    }

    pub fn is_in(&self, spec: &Spec) -> bool {
        spec.0.get(self.field).is_some_and(|map| map.get(&self.name).is_some())
    }

    /// Declares it with the empty value, which removes it.
    pub fn unset(&self, declared: &mut Spec) {
        declared.0.entry(self.field).or_insert(Value::Null)[&self.name] = "".into();
    }
}
