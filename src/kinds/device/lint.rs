//! What manifests declare of devices that LXD refuses because of the other objects of the set.

use serde_json::Value;

use crate::declared_object::DeclaredObject;
use crate::registry::Spot;
use seedbed_host::Family;
use seedbed_model::{Code, Finding, Key};

/// Addresses of devices outside of the subnet of their network. LXD refuses them: `Device IP address "…" not within network
/// "…" subnet`.
pub fn lint(object: &dyn DeclaredObject) -> Vec<Finding> {
    let Some(devices) = object.spec().0.get("devices").and_then(Value::as_object) else { return Vec::new() };
    let mut findings = Vec::new();
    for (device, config) in devices {
        let text = |field: &str| config.get(field).and_then(Value::as_str).filter(|text| !text.is_empty());
        let Some(name) = text("network").or_else(|| text("parent")) else { continue };
        let own = Key::in_project("network", &object.key().project, name);
        let network = if object.has_other(&own) { own } else { Key::new("network", name) };
        for (family, field) in [(Family::V4, "ipv4.address"), (Family::V6, "ipv6.address")] {
            // Other rules report what is no address.
            let Some((address, parsed)) = text(field).and_then(|text| Some((text, text.parse().ok()?))) else {
                continue;
            };
            let Some((subnet, place)) = object.subnet_of(&network, family) else { continue };
            if !subnet.contains(parsed) {
                let message =
                    format!("`{address}` of the device `{device}` is outside of the subnet of network/{name}");
                let finding =
                    Code::OutsideSubnet.error(message).at(object.place(&["devices", device, field], Spot::Value));
                findings.push(finding.with(place, "the subnet"));
            }
        }
    }
    findings
}
