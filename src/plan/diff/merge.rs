//! Three-way merge of specs: stored, last applied, declared.

use std::borrow::Cow;

use serde_json::{Map, Value};

use crate::context::Mode;
use seedbed_kinds::directives;
use seedbed_kinds::instance::service::{FILES, HEALTH};
use seedbed_kinds::tables::key_table::is_secret_key;
use seedbed_kinds::{Kind, secrets};
use seedbed_model::{Object, Spec};

/// The field of [`Object::applied`](seedbed_model::Object::applied) that holds the declared keys of single members. It
/// is not part of the spec.
pub const APPLIED_MEMBERS: &str = "members";
/// The same for keys that were declared without a member's name.
pub const APPLIED_HERE: &str = "here";

/// Whether a field of [`Object::applied`](seedbed_model::Object::applied) holds declared keys of members. The `members` of a
/// cluster group are a list, which is a field of its spec.
pub fn is_of_members(field: &str, value: &Value) -> bool {
    matches!(field, APPLIED_MEMBERS | APPLIED_HERE) && value.is_object()
}

/// The spec after the manifest is applied.
///
/// Empty strings, lists and maps count as undeclared. An empty string in a map unsets the key once; a value that the
/// system chooses for it afterwards stays. [`Mode::Declarative`] replaces a device as a whole, because a merge by key
/// could combine `nictype` with `network`, which exclude each other. A secret is not unset here by leaving it out, only by
/// an empty value: exports contain no secrets, and manifests should not.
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
    let applied = stored.applied.as_ref().map(|applied| with_filled_in(kind, stored, applied));
    let mut merged = merge(&stored.spec, applied.as_deref(), declared, mode);
    // An export of a5b9871b leaves secrets out without listing them, so only one that was listed is unset like any key.
    for (name, _) in undeclared_secrets(stored, declared, mode).into_iter().filter(|(_, was_marked)| *was_marked) {
        secrets::take(&mut merged, name);
    }
    directives::without(&stored.key, merged)
}

/// The stored keys with the name of a secret that have left the declaration of an object, each with whether
/// the last declaration listed it under `secrets`.
pub fn undeclared_secrets<'a>(stored: &'a Object, declared: &Spec, mode: Mode) -> Vec<(&'a str, bool)> {
    let applied = stored.applied.as_ref().filter(|_| mode == Mode::Declarative);
    let Some(applied) = applied else { return Vec::new() };
    let has = |spec: &Spec, key: &str| spec.config_entries().any(|(it, _)| it == key);
    let marks = |spec: &Spec, key: &str| secrets::marked(spec).any(|it| it == key);
    let named = applied.config_entries().map(|(key, _)| key).filter(|key| is_secret_key(key) && has(&stored.spec, key));
    named.filter(|key| !has(declared, key) && !marks(declared, key)).map(|key| (key, marks(applied, key))).collect()
}

/// Whether an entry of a map is a secret. A device may have the name of one.
fn is_secret(key: &str, value: &Value) -> bool {
    value.is_string() && is_secret_key(key)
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

/// Whether a value counts as undeclared.
pub fn is_unset(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::Bool(flag) => !flag,
        Value::Number(number) => number.as_u64() == Some(0),
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(map) => map.is_empty(),
    }
}

fn merge_map(
    mut base: Map<String, Value>,
    was: &Map<String, Value>,
    declared: &Map<String, Value>,
    mode: Mode,
) -> Map<String, Value> {
    for (key, _) in was.iter().filter(|(key, value)| !declared.contains_key(*key) && !is_secret(key, value)) {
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
            for (key, _) in was.iter().filter(|(key, value)| !is_secret(key, value)) {
                map.remove(key);
            }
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
