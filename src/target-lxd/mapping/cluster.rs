//! Members and cluster groups. A server shows each membership on both sides, and no member may ever be without a group.

use serde_json::{Value, json};

use seedbed_kinds::Resource as _;
use seedbed_kinds::cluster_group::ClusterGroup;
use seedbed_manifest::MEMBER_REMOTE;
use seedbed_model::{Desired, Key, Spec};

const GROUPS: &str = "groups";
const MEMBERS: &str = "members";

/// The roles that a cluster assigns by itself. No manifest declares them, and every `PUT` has to repeat them.
const AUTOMATIC_ROLES: [&str; 4] = ["database", "database-leader", "database-standby", "database-voter"];

pub fn is_automatic(role: &Value) -> bool {
    role.as_str().is_some_and(|role| AUTOMATIC_ROLES.contains(&role))
}

pub fn read_member(answer: &Value, spec: &mut Spec) {
    let url = answer["url"].as_str().unwrap_or_default();
    spec.0.insert("address".to_owned(), url.trim_start_matches("https://").into());
    list(spec, "roles").into_iter().for_each(|roles| roles.retain(|role| !is_automatic(role)));
}

/// The lists of both kinds are sets. A `remote` only says where a member comes from.
pub fn respell(spec: &mut Spec) {
    spec.0.remove(MEMBER_REMOTE);
    spec.0.retain(|field, value| field != "failure_domain" || value != "default");
    for names in spec.0.values_mut().filter_map(Value::as_array_mut) {
        names.sort_by(|one, other| one.as_str().cmp(&other.as_str()));
        names.dedup();
    }
}

/// A member changes its groups after they have been created.
pub fn keep_groups(member: &mut Spec, stored: Option<&Spec>) {
    member.0.extend(stored.and_then(|stored| Some((GROUPS.to_owned(), stored.0.get(GROUPS)?.clone()))));
}

/// A group loses members after they have joined their other groups.
pub fn only_add_members(group: &mut Spec, stored: Option<&Spec>) {
    let held = stored.and_then(|stored| stored.0.get(MEMBERS)?.as_array().cloned()).unwrap_or_default();
    if !held.is_empty() {
        let declared = list(group, MEMBERS).cloned().unwrap_or_default();
        group.0.insert(MEMBERS.to_owned(), [declared, held].concat().into());
    }
    respell(group);
}

/// Adds each declared membership to the other side, where that side declares a list too.
pub fn mirror_groups(desired: &mut Desired) {
    let mut additions = Vec::new();
    for (key, declared) in &desired.objects {
        let (field, other_kind, other_field) = match key.kind.as_str() {
            Key::MEMBER => (GROUPS, ClusterGroup::KIND, MEMBERS),
            ClusterGroup::KIND => (MEMBERS, Key::MEMBER, GROUPS),
            _ => continue,
        };
        let names = declared.spec.0.get(field).and_then(Value::as_array).into_iter().flatten();
        additions.extend(
            names.filter_map(|name| Some((Key::new(other_kind, name.as_str()?), other_field, json!(key.name)))),
        );
    }
    for (key, field, name) in additions {
        let names = desired.objects.get_mut(&key).and_then(|declared| list(&mut declared.spec, field));
        names.into_iter().for_each(|names| names.push(name.clone()));
    }
}

fn list<'a>(spec: &'a mut Spec, field: &str) -> Option<&'a mut Vec<Value>> {
    spec.0.get_mut(field)?.as_array_mut()
}
