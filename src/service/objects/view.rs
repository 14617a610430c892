//! Objects in the form of LXD's API.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::address::address;
use crate::access::scope::AccessScope;
use crate::error::store_failed;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_kinds::{self as kinds, Kind, Scope};
use seedbed_model::{CollectMap as _, Key, MemberName, Object, PlacementPolicy, ProjectName};
use seedbed_plan::{self as plan, read_set};

/// The users of objects.
#[derive(Default)]
pub struct Usage {
    by: BTreeMap<Key, Vec<Key>>,
    is_clustered: bool,
    is_restricted: bool,
}

impl Usage {
    /// Reads the users of these objects.
    pub fn of<'a>(replica: &Replica, objects: impl IntoIterator<Item = &'a Object>) -> Result<Self, ApiError> {
        let keys = objects.into_iter().map(|object| object.key.clone());
        let (projects, others): (Vec<Key>, Vec<Key>) = keys.partition(|key| kinds::project_of(key).is_some());
        let state = replica.store().part(&|known| read_set::of_users(&others, known)).map_err(store_failed)?;
        let mut by = plan::users(&others, &state);
        for project in projects {
            let inhabitants = inhabitants(replica, &ProjectName::from(project.name.as_str()))?;
            by.insert(project, inhabitants);
        }
        Ok(Self { by, is_clustered: replica.is_clustered()?, is_restricted: false })
    }

    /// Leaves out the users that are beyond a scope.
    #[must_use]
    pub fn within(mut self, scope: &AccessScope) -> Self {
        for users in self.by.values_mut() {
            users.retain(|user| scope.includes(user.project.as_str()));
        }
        self.is_restricted = scope.is_restricted();
        self
    }

    /// The paths of the users of one of these objects.
    pub fn paths(&self, key: &Key) -> Vec<String> {
        self.by.get(key).into_iter().flatten().filter_map(address).collect()
    }
}

/// The objects in a project. LXD shows only these as its users, not the objects that name it.
fn inhabitants(replica: &Replica, project: &ProjectName) -> Result<Vec<Key>, ApiError> {
    let belong = kinds::all().iter().filter(|kind| matches!(kind.scope(), Scope::Project { .. }));
    let mut keys = Vec::new();
    for kind in belong {
        keys.extend(replica.store().keys(kind.words().kind, Some(project)).map_err(store_failed)?);
    }
    Ok(keys)
}

/// Whether clients do not get a key. As in LXD they get the variables of a profile, which its instances show anyway.
pub(super) fn is_hidden(kind: &dyn Kind, key: &str) -> bool {
    kinds::is_secret(kind.words().kind, key) && !key.starts_with(kinds::device::unsupported::ENVIRONMENT)
}

/// One object. With a target it has the member-specific keys and the status of that member.
pub fn show(kind: &dyn Kind, object: &Object, target: Option<&MemberName>, usage: &Usage) -> Value {
    let mut fields = object.spec.0.clone();
    let mut config = object.spec.config();
    if let Some(placement) = shown_placement(object, target) {
        config = config.overlaid(&placement.config);
    }
    config.retain(|key, _| !is_hidden(kind, key));
    if usage.is_restricted && kind.placement_policy() == PlacementPolicy::Everywhere {
        // The keys of pools and networks describe the machines.
        config.clear();
    }
    fields.insert("config".to_owned(), json!(config));
    fields.insert("name".to_owned(), json!(object.key.name));
    fields.entry("description").or_insert_with(|| json!(""));
    fields.insert("used_by".to_owned(), json!(usage.paths(&object.key)));
    for (field, value) in kind.shown() {
        fields.entry(field).or_insert(value);
    }
    if kind.placement_policy() != PlacementPolicy::Record {
        let status = match target.and_then(|target| object.placements.get(target)) {
            Some(placement) => placement.phase.status(),
            None => object.phase.status(),
        };
        fields.insert("status".to_owned(), json!(status));
        let locations: Vec<&str> = match usage.is_clustered {
            true => object.placements.keys().map(MemberName::as_str).collect(),
            // LXD's word for a server without a cluster.
            false => vec!["none"],
        };
        fields.insert("locations".to_owned(), json!(locations));
    }
    Value::Object(fields)
}

/// The placement whose keys are shown: that of the target, or the only one, as LXD does without a cluster.
fn shown_placement<'a>(object: &'a Object, target: Option<&MemberName>) -> Option<&'a seedbed_model::Placement> {
    match target {
        Some(target) => object.placements.get(target),
        None if object.placements.len() == 1 => object.placements.values().next(),
        None => None,
    }
}

/// The fields of an object that a `PUT` replaces.
pub fn editable(shown: &Value) -> Map<String, Value> {
    let editable = ["config", "description", "devices", "egress", "ingress", "ports"];
    let fields = shown.as_object().cloned().unwrap_or_default();
    fields.into_iter().filter(|(field, _)| editable.contains(&field.as_str())).collect_map()
}
