//! Profiles that LXD refuses or cannot use because of the other objects of the set.

use serde_json::{Map, Value};

use crate::declared_object::DeclaredObject;
use crate::registry::Spot;
use crate::{device, secrets, user_data};
use seedbed_model::{Code, Finding, Key, ProjectName};

/// All findings of these rules.
pub fn lint(profile: &dyn DeclaredObject) -> Vec<Finding> {
    let mut findings = secrets::unlisted_references(profile);
    findings.extend(user_data::lint(profile));
    findings.extend(device::products::lint(profile, seedbed_model::Severity::Warning));
    let devices = profile.spec().0.get("devices").and_then(Value::as_object);
    let Some(devices) = devices.filter(|devices| !devices.is_empty()) else { return findings };
    findings.extend(device::lint(profile));
    if *profile.key() == Key::new("profile", ProjectName::DEFAULT) {
        findings.extend(missing_root_disk(profile, devices));
        findings.extend(merged_devices(profile, devices));
    }
    findings
}

// Instances with only the default profile could not start: `No root device could be found`.
fn missing_root_disk(profile: &dyn DeclaredObject, devices: &Map<String, Value>) -> Option<Finding> {
    let has_root = devices.values().any(|device| device.get("path").is_some_and(|path| path == "/"));
    if has_root || profile.has_error() || profile.is_joining() || !profile.has_kind("storage-pool") {
        return None;
    }
    let message = "the profile `default` has no root disk: instances that use nothing else cannot be created";
    let finding = Code::DefaultWithoutRoot.warning(message).at(profile.place(&["devices"], Spot::Key));
    Some(finding.helping("add a device: root: {type: disk, path: /, pool: POOL}"))
}

// LXD and Incus merge the devices of a profile with the stored ones, so `nictype` is refused when the stored device has
// a `network`.
fn merged_devices(profile: &dyn DeclaredObject, devices: &Map<String, Value>) -> Vec<Finding> {
    let Some(product) = profile.product() else { return Vec::new() };
    let mut findings = Vec::new();
    for (name, device) in devices {
        let parent = device.get("parent").and_then(Value::as_str).unwrap_or_default();
        if device.get("nictype").is_none() || !profile.has_other(&Key::new("network", parent)) {
            continue;
        }
        let message = format!("`nictype` clashes where the profile `default` has `{name}` with `network` already");
        let finding =
            Code::DeviceMergeConflict.warning(message).at(profile.place(&["devices", name, "nictype"], Spot::Key));
        let help = format!("{} merges devices: write `network: {parent}` for `nictype` and `parent`", product.spoken());
        findings.push(finding.helping(help));
    }
    findings
}
