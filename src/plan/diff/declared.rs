//! The last applied declaration of an object beside what is stored: to show both, and to make the one follow the other.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::{Map, Value};

use super::declared_configs::{APPLIED_HERE, APPLIED_MEMBERS, DeclaredConfigs, is_of_members};
use super::fields::{between, between_configs};
use crate::change::{FieldChange, PlannedChange};
use crate::secrets;
use seedbed_kinds::directives;
use seedbed_model::{FieldPath, MemberName, Object, Spec, own_of};

/// One field, without its values if they are secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct ComparedField {
    /// Its path, such as `config.ipv4.address`.
    pub path: FieldPath,
    /// What the last applied manifest said.
    pub declared: Option<String>,
    /// What is stored.
    pub stored: Option<String>,
}

/// The keys of one member, or without a member the fields that all share.
pub fn compared_fields(object: &Object, member: Option<&MemberName>) -> Vec<ComparedField> {
    let key = &object.key;
    let (declared, stored) = match member {
        Some(member) => {
            let DeclaredConfigs { members, mut here } = DeclaredConfigs::read(object.applied.as_ref());
            let declared = own_of(&members, member).overlaid(&here.remove(member).unwrap_or_default());
            let stored = object.placements.get(member).map(|it| it.config.clone()).unwrap_or_default();
            (between_configs(key, None, &declared), between_configs(key, None, &stored))
        }
        None => {
            let mut declared = object.applied.clone().unwrap_or_default();
            declared.0.retain(|field, value| !is_of_members(field, value));
            let fields = |spec: &Spec| {
                let mut fields = between(key, None, spec, &[]);
                secrets::mask(&mut fields, &object.applied);
                fields
            };
            (fields(&directives::without(key, declared)), fields(&object.spec))
        }
    };
    let shown = |field: &FieldChange| if field.secret { Some("(secret)".to_owned()) } else { field.after.clone() };
    let mut fields: BTreeMap<FieldPath, ComparedField> = BTreeMap::new();
    for field in &declared {
        fields.entry(field.path.clone()).or_default().declared = shown(field);
    }
    for field in &stored {
        fields.entry(field.path.clone()).or_default().stored = shown(field);
    }
    fields.into_iter().map(|(path, field)| ComparedField { path, ..field }).collect()
}

/// The declaration with the stored values wherever `drift` would change them. All else stays as it was declared.
pub fn adopted(object: &Object, drift: &PlannedChange) -> Spec {
    let mut declared = object.applied.clone().unwrap_or_default();
    for field in &drift.fields {
        take(&mut declared.0, &object.spec.0, &field.path.steps());
    }
    for row in &drift.members {
        let (member, stored) = (row.member.as_str(), object.placements.get(&row.member));
        for field in &row.fields {
            let path = field.path.as_str();
            let is_here = declared.0.get(APPLIED_HERE).is_some_and(|here| here[member].get(path).is_some());
            let of_members =
                declared.0.entry(if is_here { APPLIED_HERE } else { APPLIED_MEMBERS }).or_insert(Value::Null);
            of_members[member][path] = Value::from(stored.and_then(|it| it.config.value(path)).unwrap_or_default());
        }
    }
    declared
}

/// Makes the value at a path the stored one. A map on the way that is not stored is removed.
fn take(declared: &mut Map<String, Value>, stored: &Map<String, Value>, steps: &[&str]) {
    let Some((step, below)) = steps.split_first() else { return };
    match stored.get(*step) {
        Some(value) if below.is_empty() => {
            declared.insert((*step).to_owned(), value.clone());
        }
        Some(Value::Object(held)) => {
            // With exclusive ownership, the declaration may lack the whole map.
            if let Value::Object(inner) = declared.entry(*step).or_insert_with(|| Map::new().into()) {
                take(inner, held, below);
            }
        }
        _ => {
            declared.remove(*step);
        }
    }
}
