//! The power over its host that a change gives to an instance or a profile.

use serde_json::json;

use super::consequence::is_physical_network;
use crate::change::{FieldChange, PlannedChange};
use crate::overlay::Overlay;
use crate::rules::effective::is_instance;
use seedbed_kinds::instance::expanded;
use seedbed_kinds::tables::grant;
use seedbed_kinds::{directives, host_access};
use seedbed_model::{ClusterState, Key, Spec};

/// A sentence for each key and device with such power that the change sets, or that the instance inherits from now on.
pub fn gained(change: &PlannedChange, state: &ClusterState, after: &Overlay<'_>) -> Vec<String> {
    // Only instances and profiles have this directive.
    if !directives::has(&change.key, directives::SECRETS) {
        return Vec::new();
    }
    let mut gained: Vec<String> = change.fields.iter().filter_map(of_field).collect();
    for power in effective(&change.key, after) {
        if !gained.contains(&power) && !effective(&change.stored_key(), &Overlay::of(state)).contains(&power) {
            gained.push(power);
        }
    }
    gained
}

fn of_field(field: &FieldChange) -> Option<String> {
    let after = field.after.as_deref()?;
    match field.path.steps()[..] {
        ["devices", device, "type" | "nictype"] => {
            grant::host_power_of_type(after).map(|why| format!("the device `{device}` {why}"))
        }
        ["config", key] => Some(format!("`{key}` {}", grant::host_power(key, after)?)),
        _ => None,
    }
}

/// The power of a profile, or of an instance together with its profiles.
fn effective(key: &Key, state: &Overlay<'_>) -> Vec<String> {
    let Some(own) = state.spec(key) else { return Vec::new() };
    let all = is_instance(key).then(|| own.read().ok()).flatten().map(|spec| expanded(key, &spec, state.state()));
    let all = all.and_then(|all| Spec::of(&json!({"config": all.config, "devices": all.devices})).ok());
    let is_physical = |network: &Key| is_physical_network(network, state);
    let found = host_access::of(key, all.as_ref().unwrap_or(own), &is_physical);
    found.iter().map(|access| format!("{} {}", access.shown(), access.why)).collect()
}
