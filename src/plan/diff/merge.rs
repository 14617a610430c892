//! Three-way merge of specs: stored, last applied, declared.

use std::borrow::Cow;

use serde_json::{Map, Value};

use super::declared_configs::is_of_members;
use super::merged_values;
use super::unset::is_unset;
use crate::context::Mode;
use seedbed_kinds::Kind;
use seedbed_kinds::directives;
use seedbed_kinds::instance::service::{FILES, HEALTH};
use seedbed_model::{Declared, Object, Spec};

/// The lists that `[]` empties, also if no declaration has filled them.
const EMPTIED: [&str; 4] = ["ingress", "egress", "ports", "profiles"];

/// Whether a value is a list that is declared to be empty.
pub fn empties_list(field: &str, value: &Value) -> bool {
    EMPTIED.contains(&field) && value.as_array().is_some_and(Vec::is_empty)
}

/// The spec after the manifest is applied.
///
/// Empty strings, lists and maps count as undeclared. An empty string in a map unsets the key once; a value that the
/// system chooses for it afterwards stays. [`Mode::Declarative`] replaces a device as a whole, because a merge by key
/// could combine `nictype` with `network`, which exclude each other.
pub fn merge(stored: &Spec, applied: Option<&Spec>, declared: &Spec, mode: Mode) -> Spec {
    let nothing = Map::new();
    let before = applied.filter(|_| mode == Mode::Declarative).map_or(&nothing, |spec| &spec.0);
    let mut merged = stored.0.clone();
    for (field, was) in before.iter().filter(|(field, was)| !is_of_members(field, was)) {
        if !declared.0.contains_key(field) {
            remove_previous(&mut merged, field, was);
        }
    }
    for (field, value) in &declared.0 {
        match (value, before.get(field)) {
            // Keys of two checks could exclude each other.
            (Value::Object(map), _) if field == HEALTH && !map.is_empty() => {
                merged.insert(field.clone(), value.clone());
            }
            (Value::Object(map), was) => {
                let was = was.and_then(Value::as_object).unwrap_or(&nothing);
                let base = merged.get_mut(field).and_then(Value::as_object_mut).map(std::mem::take).unwrap_or_default();
                let entries = merge_map(base, was, map, if field == FILES { Mode::Declarative } else { mode });
                if entries.is_empty() && !merged.contains_key(field) {
                    continue;
                }
                merged.insert(field.clone(), Value::Object(entries));
            }
            // An empty list is not the same as the default: an instance without any profile.
            (Value::Array(_), Some(_)) if is_unset(value) => {
                merged.insert(field.clone(), value.clone());
            }
            (_, None) if mode == Mode::Declarative && empties_list(field, value) => {
                merged.insert(field.clone(), value.clone());
            }
            (value, Some(was)) if is_unset(value) => remove_previous(&mut merged, field, was),
            // Where nothing is stored, an empty list is not the same as the default: an instance without any profile.
            (Value::Array(_), None) if is_unset(value) => {
                merged.entry(field.clone()).or_insert_with(|| value.clone());
            }
            (value, None) if is_unset(value) => {}
            (value, _) => {
                merged.insert(field.clone(), value.clone());
            }
        }
    }
    Spec(merged)
}

/// The spec of a stored object after a manifest declares `declared`, before the system chooses values. Values that it
/// chose for an earlier declaration are unset together with that declaration.
pub fn merge_stored(kind: &dyn Kind, stored: &Object, declared: &Spec, mode: Mode) -> Spec {
    let last = merged_values::declaration(stored);
    let applied = last.as_deref().map(|applied| with_filled_in(kind, stored, applied));
    directives::without(&stored.key, merge(&stored.spec, applied.as_deref(), declared, mode))
}

/// Gives the keys that a declaration leaves out the values that they have in `earlier`.
pub fn keep_left_out(spec: &mut Spec, earlier: &Spec, declared: &Declared) {
    let mut kept = earlier.config();
    kept.retain(|name, _| declared.left_out.contains(name));
    if !kept.is_empty() {
        spec.set_config(&kept.overlaid(&spec.config()));
    }
}

fn with_filled_in<'a>(kind: &dyn Kind, stored: &Object, applied: &'a Spec) -> Cow<'a, Spec> {
    let mut declared = Cow::Borrowed(applied);
    if applied.0.iter().any(|(field, was)| is_of_members(field, was)) {
        declared.to_mut().0.retain(|field, was| !is_of_members(field, was));
    }
    let filled_in = kind.filled_in(&stored.key, &declared, &stored.spec);
    if filled_in.is_empty() {
        return Cow::Borrowed(applied);
    }
    let held = stored.spec.config();
    let mut config = applied.config();
    config.extend(filled_in.into_iter().filter_map(|key| Some((key.clone(), held.get(&key)?.clone()))));
    let mut applied = applied.clone();
    applied.set_config(&config);
    Cow::Owned(applied)
}

fn merge_map(
    mut base: Map<String, Value>,
    was: &Map<String, Value>,
    declared: &Map<String, Value>,
    mode: Mode,
) -> Map<String, Value> {
    for (key, _) in was.iter().filter(|(key, _)| !declared.contains_key(*key)) {
        base.remove(key);
    }
    for (key, value) in declared {
        match (value, base.get_mut(key)) {
            (Value::Object(inner), Some(Value::Object(kept))) if mode == Mode::Merge => {
                kept.extend(inner.clone());
            }
            // An empty value has been unset by the last apply, so a value that exists now was chosen afterwards.
            (Value::String(text), _) if text.is_empty() => {
                if was.get(key) != Some(value) {
                    base.remove(key);
                }
            }
            _ => {
                base.insert(key.clone(), value.clone());
            }
        }
    }
    base
}

// Values of the last applied declaration are removed; values that others have added stay.
fn remove_previous(merged: &mut Map<String, Value>, field: &str, was: &Value) {
    match (merged.get_mut(field), was) {
        (Some(Value::Object(map)), Value::Object(was)) => {
            map.retain(|key, _| !was.contains_key(key));
        }
        (Some(_), Value::Object(_)) | (None, _) => {}
        (Some(_), _) => {
            merged.remove(field);
        }
    }
}

/// Writes out what the stored object means by lacking a key that no declaration has named, so that no value is chosen for it.
pub fn with_absent(kind: &dyn Kind, mut merged: Spec, stored: &Object) -> Spec {
    let absent = kind.absent_values(&stored.key, &merged);
    for (name, means) in absent {
        let all = [Some(&merged), Some(&stored.spec), stored.applied.as_ref()];
        let is_named = all.iter().flatten().any(|spec| spec.config().value(name).is_some());
        if !is_named && kind.absent_values(&stored.key, &stored.spec).contains(&(name, means)) {
            merged.set_config(&merged.config().overlaid(&[(name, means)].into()));
        }
    }
    merged
}

/// A preseed that leaves a subnet open, with `auto` or an empty value, keeps the subnet and the NAT that its first run has chosen.
pub fn keep_chosen(kind: &dyn Kind, merged: &mut Spec, declared: &Spec, stored: &Object) {
    let subnets = declared.config_entries().filter(|(name, _)| kind.handling().subnets.contains(name));
    for (family, _) in subnets.filter_map(|(name, _)| name.split_once('.')) {
        let (mut chosen, names) = (stored.spec.config(), kind.filled_in(&stored.key, declared, &stored.spec));
        chosen.retain(|name, _| name.starts_with(family) && names.contains(name));
        merged.set_config(&chosen.overlaid(&merged.config()));
    }
}
