//! Disks that show a path of the machine. Where a project allows only some paths, a link must not lead out of them. Pure.

use serde_json::Value;

use super::InstanceSpec;
use crate::registry::{Inputs, Local};
use crate::tables::restricted::{DISK_PATHS, allowed_names};
use seedbed_model::Key;

/// The project, as an input of an instance that has such a disk. `found` has its profiles.
pub fn input(key: &Key, spec: &InstanceSpec, found: &Inputs) -> Option<Key> {
    let own = spec.devices.values().map(|device| device.value("source"));
    let profiles = found.iter().filter_map(|input| input.content.as_ref()?.spec.0.get("devices")?.as_object());
    let inherited = profiles.flat_map(|all| all.values()).map(|device| device.get("source").and_then(Value::as_str));
    own.chain(inherited).flatten().any(|source| source.contains('/')).then(|| project_of(key))
}

/// Whether the project of an instance allows only some paths.
pub fn are_restricted(local: &Local<InstanceSpec>) -> bool {
    let project = local.inputs.get(&project_of(&local.key));
    project.is_some_and(|project| allowed_names(&project.spec.config(), DISK_PATHS).is_some())
}

fn project_of(instance: &Key) -> Key {
    Key::new("project", instance.project.as_str())
}
