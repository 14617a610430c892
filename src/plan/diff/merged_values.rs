//! The values that a merge has set on a Seedbed cluster. They are stored with the last declaration, so that their drift is found
//! and repaired. The field `merged` lists them, because they stay when a manifest lacks them.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

use super::declared_configs::{ADDRESSES, APPLIED_HERE, APPLIED_MEMBERS, DeclaredConfigs, is_of_members};
use super::unset::is_unset;
use seedbed_kinds::directives::{IMAGE, MERGED, SECRETS};
use seedbed_model::{Declared, MemberName, Object, Spec, decode};

/// A field, an entry of one, or a key of a member.
type ValuePath = Vec<String>;

/// The last declaration of an object without its merged values; `None` if it has only those.
pub fn declaration(object: &Object) -> Option<Cow<'_, Spec>> {
    without(object.applied.as_ref()?)
}

/// Whether a manifest has declared an object, and not only merged into it.
pub fn is_declared(object: &Object) -> bool {
    declaration(object).is_some()
}

/// What an object remembers, without its merged values.
pub fn without(applied: &Spec) -> Option<Cow<'_, Spec>> {
    if !applied.0.contains_key(MERGED) {
        return Some(Cow::Borrowed(applied));
    }
    let mut declared = applied.clone();
    listed(applied).iter().for_each(|path| remove(&mut declared.0, path));
    declared.0.remove(MERGED);
    declared.0.keys().any(|field| field != SECRETS).then_some(Cow::Owned(declared))
}

/// A merge of one object.
pub struct Merge<'a> {
    pub declared: &'a Declared,
    /// The spec that it leads to.
    pub result: &'a Spec,
    /// The member that keys without a member's name belong to.
    pub reader: &'a MemberName,
    /// Whether it is the whole manifest of the object. A person's `--merge` may be one of many.
    pub is_whole: bool,
}

impl Merge<'_> {
    /// Adds its values to what an object remembers.
    pub fn record_in(&self, applied: &mut Spec) {
        let mut merged = listed(applied);
        if self.is_whole {
            std::mem::take(&mut merged).iter().for_each(|path| remove(&mut applied.0, path));
        }
        for (path, value) in self.values() {
            if is_unset(&value) {
                remove(&mut applied.0, &path);
                merged.remove(&path);
            } else if insert(&mut applied.0, &path, value).is_none() {
                merged.insert(path);
            }
        }
        applied.0.remove(MERGED);
        // An object without any value has been applied too.
        if !merged.is_empty() || applied.0.is_empty() {
            applied.0.insert(MERGED.to_owned(), json!(merged));
        }
    }

    /// What it names. A device is recorded whole, since a declaration replaces it whole.
    fn values(&self) -> Vec<(ValuePath, Value)> {
        let mut values = Vec::new();
        for (field, declared) in self.declared.spec.0.iter().filter(|(field, _)| *field != IMAGE) {
            let Some(result) = self.result.0.get(field).filter(|_| !is_unset(declared)) else { continue };
            let Value::Object(entries) = declared else {
                values.push((vec![field.clone()], result.clone()));
                continue;
            };
            for (name, entry) in entries {
                let value = result.get(name).filter(|_| entry.is_object()).unwrap_or(entry);
                values.push((vec![field.clone(), name.clone()], value.clone()));
            }
        }
        let named = self.declared.members.iter().map(|(member, config)| (APPLIED_MEMBERS, member, config));
        for (field, member, config) in named.chain([(APPLIED_HERE, self.reader, &self.declared.here)]) {
            // Forming a cluster adds the addresses, whether the file has them or not.
            for (name, value) in config.iter().filter(|(name, _)| !ADDRESSES.contains(&name.as_str())) {
                values.push((vec![field.to_owned(), member.to_string(), name.clone()], json!(value)));
            }
        }
        values
    }
}

/// The member-specific keys of the last declaration, without those that are merged.
pub fn declared_configs(object: &Object) -> DeclaredConfigs {
    DeclaredConfigs::read(declaration(object).as_deref())
}

/// Follows a member to its new name.
pub fn rename_member(applied: &mut Spec, from: &MemberName, to: &MemberName) {
    let of_members = |path: &ValuePath| applied.0.get(&path[0]).is_some_and(|all| is_of_members(&path[0], all));
    let renamed = |mut path: ValuePath| {
        if path.len() == 3 && of_members(&path) && path[1] == from.as_str() {
            path[1] = to.to_string();
        }
        path
    };
    let paths: BTreeSet<ValuePath> = listed(applied).into_iter().map(renamed).collect();
    if !paths.is_empty() {
        applied.0.insert(MERGED.to_owned(), json!(paths));
    }
}

fn listed(applied: &Spec) -> BTreeSet<ValuePath> {
    applied.0.get(MERGED).and_then(|paths| decode::value(paths).ok()).unwrap_or_default()
}

/// Returns the value that it replaces.
fn insert(map: &mut Map<String, Value>, path: &[String], value: Value) -> Option<Value> {
    match path {
        [] => None,
        [last] => map.insert(last.clone(), value),
        [first, rest @ ..] => insert(map.entry(first).or_insert_with(|| json!({})).as_object_mut()?, rest, value),
    }
}

/// A map that becomes empty goes too.
fn remove(map: &mut Map<String, Value>, path: &[String]) {
    let Some((first, rest)) = path.split_first() else { return };
    if let Some(Value::Object(inner)) = map.get_mut(first).filter(|_| !rest.is_empty()) {
        remove(inner, rest);
        if !inner.is_empty() {
            return;
        }
    }
    map.remove(first);
}
