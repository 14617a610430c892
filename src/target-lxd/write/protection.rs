//! Makes a server refuse everybody's deletion of the instances and volumes that have `protect: true`.
//!
//! An instance gets `security.protection.delete`. A volume has no such key, but a server deletes none that a profile names.

use std::collections::BTreeMap;

use hyper::Method;
use serde_json::{Map, Value, json};

use super::calls::{ApiCall, CallSubject, WriteRequest};
use super::executor::execute;
use super::requests::write;
use crate::checks::volume_guards;
use crate::link::ServerLink;
use crate::mapping::{CONTENT_TYPE, FILESYSTEM};
use crate::records::digests::whole_digest;
use crate::records::inventory::Inventory;
use crate::snapshot::ServerSnapshot;
use crate::snapshot::traces::{GUARD_MARK, guard_name};
use crate::{paths, records};
use seedbed_client::ClientError;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::DELETE_PROTECTION;
use seedbed_model::{Config, Key, ProjectName};
use seedbed_plan::effective::is_instance;

/// The calls that give a server the guards of an inventory, each with its object.
pub fn calls(inventory: &Inventory, snapshot: &ServerSnapshot) -> Vec<(Key, ApiCall)> {
    let is_protected = |key: &Key| inventory.get(key).is_some_and(|entry| entry.management.protect);
    let mut calls = Vec::new();
    let mut devices: BTreeMap<&ProjectName, Map<String, Value>> =
        snapshot.guards.profiles.keys().map(|project| (project, Map::new())).collect();
    for (key, answers) in &snapshot.objects {
        let guard = snapshot.guards.instances.get(key).copied();
        if guard.is_none() && !is_protected(key) || snapshot.is_on_unknown_member(&answers.shared) && is_instance(key) {
            continue;
        }
        let has_profiles = || volume_guards::obstacle(key, snapshot.project_spec(&key.project).as_ref()).is_none();
        if let Some(volume) = VolumeName::of(key).filter(|_| has_profiles()) {
            devices.entry(&key.project).or_default().insert(device_name(key), disk(volume, key, &answers.shared));
        } else if is_instance(key) && !is_protected(key) {
            calls.push((key.clone(), of_instance(key, false, snapshot)));
        } else if is_instance(key) && guard != Some(true) && answers.shared["config"].get(DELETE_PROTECTION).is_none() {
            calls.push((key.clone(), of_instance(key, true, snapshot)));
        }
    }
    calls.extend(devices.into_iter().filter_map(|(project, devices)| of_volumes(project, devices, snapshot)));
    calls
}

/// Makes those calls. Returns a line for each that has failed.
pub async fn enforce(link: &ServerLink, inventory: &Inventory, snapshot: &ServerSnapshot) -> Vec<String> {
    let mut refusals = Vec::new();
    for (key, call) in calls(inventory, snapshot) {
        if let Err(cause) = execute(&link.client, &call).await {
            refusals.push(format!("cannot write the protection in {key}: {cause}"));
        }
    }
    refusals
}

/// Takes the guard from one object, for a step that a server would refuse with it. The end of the apply gives it back.
pub async fn lift(link: &ServerLink, key: &Key, snapshot: &ServerSnapshot) -> Result<(), ClientError> {
    if snapshot.guards.instances.contains_key(key) {
        return execute(&link.client, &of_instance(key, false, snapshot)).await;
    }
    let name = device_name(key);
    if snapshot.guards.profiles.get(&key.project).is_none_or(|devices| devices.get(&name).is_none()) {
        return Ok(());
    }
    let path = paths::of_object(&profile_key(&key.project, snapshot), None);
    let mut profile: Value = link.client.get(&path).await?;
    profile["devices"].as_object_mut().into_iter().for_each(|devices| drop(devices.remove(&name)));
    write(&link.client, Method::PUT, &path, &profile).await
}

fn of_instance(key: &Key, is_protected: bool, snapshot: &ServerSnapshot) -> ApiCall {
    let home = snapshot.access.home().unwrap_or_default();
    let guard: Config = [(DELETE_PROTECTION, "true"), (GUARD_MARK, home.as_str())].into();
    let subject = CallSubject { key, is_clustered: snapshot.info.is_clustered };
    if is_protected {
        subject.set_keys(&Config::default(), &guard)
    } else {
        subject.set_keys(&guard, &Config::default())
    }
}

fn of_volumes(project: &ProjectName, devices: Map<String, Value>, snapshot: &ServerSnapshot) -> Option<(Key, ApiCall)> {
    let key = profile_key(project, snapshot);
    let request = if devices.is_empty() {
        WriteRequest::Delete
    } else if snapshot.guards.profiles.get(project).and_then(Value::as_object) == Some(&devices) {
        return None;
    } else {
        let mut body = records::profile(&key.name, "");
        body["devices"] = Value::Object(devices);
        WriteRequest::PutOrPost { body, collection: paths::of_collection(&key, None) }
    };
    let call = ApiCall { verb: "protect", member: None, path: paths::of_object(&key, None), request };
    Some((key, call))
}

fn profile_key(project: &ProjectName, snapshot: &ServerSnapshot) -> Key {
    paths::profile(project, &guard_name(&snapshot.access.home().unwrap_or_default()))
}

/// A profile names the volumes of that name on all members.
fn device_name(volume: &Key) -> String {
    format!("v{}", whole_digest("", &json!(volume.unlocated())))
}

fn disk(volume: VolumeName<'_>, key: &Key, answer: &Value) -> Value {
    let mut disk = json!({ "type": "disk", "pool": volume.pool, "source": volume.name });
    if answer[CONTENT_TYPE] == FILESYSTEM {
        disk["path"] = format!("/{}", device_name(key)).into();
    }
    disk
}
