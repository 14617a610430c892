//! The live settings of an instance: what its guest API shows, and how it stops at a halt. Pure.

use std::collections::BTreeMap;

use serde_json::json;
use sha2::{Digest, Sha256};

use super::InstanceSpec;
use super::check::is_off;
use super::evacuation::shutdown_timeout_s;
use super::expand::{Expanded, expand};
use super::names::machine_name;
use crate::registry::Local;
use seedbed_host::{DesiredContainer, Device, GuestData, HaltPolicy, LiveSettings};

/// The keys that cloud-init acts on, after either prefix.
const CLOUD_INIT_KEYS: [&str; 3] = ["network-config", "user-data", "vendor-data"];

/// The settings of an instance whose container is `container`.
pub fn live_settings(local: &Local<InstanceSpec>, container: &DesiredContainer) -> LiveSettings {
    let all = expand(&local.spec, &local.inputs);
    let priority = all.config.value("boot.stop.priority").and_then(|text| text.parse().ok()).unwrap_or(0);
    let halt = HaltPolicy { priority, timeout_s: shutdown_timeout_s(&all.config) };
    let has_guest_api = !is_off(&all.config, "security.devlxd") && !is_off(&all.config, "security.guestapi");
    LiveSettings { halt, guest: has_guest_api.then(|| guest_data(local, all, container)) }
}

fn guest_data(local: &Local<InstanceSpec>, all: Expanded, container: &DesiredContainer) -> GuestData {
    let instance_id = instance_id(local, &all, container);
    let Expanded { config, mut devices } = all;
    let config = config.0.into_iter().filter(|(key, value)| GuestData::shows(key) && !value.is_empty()).collect();
    for (name, device) in &mut devices {
        if let Some(Device::Nic(nic)) = container.devices.get(name) {
            device.insert("hwaddr".to_owned(), nic.hwaddr.to_string());
        }
    }
    GuestData { location: local.member.to_string(), hostname: local.key.name.clone(), instance_id, config, devices }
}

/// As in LXD, the ID changes with a copy, a rename, the keys of cloud-init and the names of the interfaces.
fn instance_id(local: &Local<InstanceSpec>, all: &Expanded, container: &DesiredContainer) -> String {
    let keys = GuestData::PREFIXES.iter().flat_map(|prefix| CLOUD_INIT_KEYS.map(|key| format!("{prefix}{key}")));
    let keys: BTreeMap<String, &str> = keys.filter_map(|key| all.config.value(&key).map(|it| (key, it))).collect();
    let interfaces: Vec<&str> = container.nics().map(|nic| nic.name.as_str()).collect();
    let digest = Sha256::digest(json!([local.uid, machine_name(&local.key), keys, interfaces]).to_string());
    uuid::Builder::from_random_bytes(std::array::from_fn(|at| digest[at])).into_uuid().to_string()
}
