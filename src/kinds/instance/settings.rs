//! Translates the keys of an instance into the settings of its container. Pure.

use std::collections::BTreeMap;
use std::path::Path;

use serde_json::json;
use sha2::{Digest, Sha256};

use super::InstanceSpec;
use super::check::{is_off, is_on};
use super::evacuation::shutdown_timeout_s;
use super::expand::Expanded;
use crate::data::machine_name;
use crate::device::unsupported::{NODE_TYPES, QUERY_TYPES};
use crate::registry::Local;
use crate::tables::value::read_size;
use seedbed_host::{
    Account, ContainerSettings, DesiredContainer, Device, DeviceNode, DeviceQuery, DirectNic, GuestData, HaltPolicy,
    IdMap, NicFilter, StartOptions,
};
use seedbed_model::{CollectMap as _, Config};

/// The keys that cloud-init acts on, after either prefix.
const CLOUD_INIT_KEYS: [&str; 3] = ["network-config", "user-data", "vendor-data"];

/// The settings for `container`, which has all its other fields.
pub fn settings(
    local: &Local<InstanceSpec>,
    all: Expanded,
    container: &DesiredContainer,
    interfaces: BTreeMap<String, DirectNic>,
    filters: Vec<NicFilter>,
) -> ContainerSettings {
    let priority = all.config.value("boot.stop.priority").and_then(|text| text.parse().ok()).unwrap_or(0);
    let halt = HaltPolicy { priority, timeout_s: shutdown_timeout_s(&all.config) };
    let has_guest_api = !is_off(&all.config, "security.devlxd") && !is_off(&all.config, "security.guestapi");
    let start = start_options(&all.config, local.spec.leases.mark());
    let nodes =
        all.devices.iter().filter_map(|(name, device)| Some((name.clone(), device_node(device)?))).collect_map();
    let queries =
        all.devices.iter().filter_map(|(name, device)| Some((name.clone(), device_query(device)?))).collect_map();
    let swap_bytes = swap_bytes(&all.config);
    let recursive_disks =
        all.devices.iter().filter(|(_, it)| is_on(it, "recursive")).map(|(name, _)| name.clone()).collect();
    let guest = has_guest_api.then(|| guest_data(local, all, container));
    // Only `security.idmap.base` gives a range its start.
    let shares_ids = container.ids.first != 0;
    ContainerSettings {
        shares_ids,
        halt,
        guest,
        start,
        nodes,
        queries,
        interfaces,
        swap_bytes,
        recursive_disks,
        filters,
    }
}

/// `1` is true, not one byte.
fn swap_bytes(config: &Config) -> Option<u64> {
    const KEY: &str = "limits.memory.swap";
    if is_off(config, KEY) { Some(0) } else { config.value(KEY).filter(|_| !is_on(config, KEY)).and_then(read_size) }
}

fn start_options(config: &Config, leases: String) -> StartOptions {
    let text = |key: &str| config.value(key).unwrap_or_default();
    let below = |prefix: &str| {
        let set = config.iter().filter(|(_, value)| !value.is_empty());
        set.filter_map(|(key, value)| Some((key.strip_prefix(prefix)?.to_owned(), value.clone()))).collect_map()
    };
    let modules = text("linux.kernel_modules").split(',').map(str::trim).filter(|name| !name.is_empty());
    StartOptions {
        kernel_modules: modules.map(str::to_owned).collect(),
        process_limits: below("limits.kernel."),
        sysctls: below("linux.sysctl."),
        leases,
        raw_lxc: text("raw.lxc").to_owned(),
        raw_apparmor: text("raw.apparmor").to_owned(),
        raw_seccomp: text("raw.seccomp").to_owned(),
        raw_idmap: IdMap::read(text("raw.idmap")).unwrap_or_default(),
    }
}

/// `None` for a device of another type.
fn device_node(device: &Config) -> Option<DeviceNode> {
    let is_block = device.value("type").filter(|kind| NODE_TYPES.contains(kind))? == "unix-block";
    let number = |key: &str| device.value(key).and_then(|text| text.parse().ok());
    let source = device.value("source").or(device.value("path"))?;
    Some(DeviceNode {
        is_block,
        source: Path::new("/").join(source),
        numbers: number("major").zip(number("minor")),
        path: Path::new("/").join(device.value("path").unwrap_or(source)),
        owner: node_owner(device),
        mode: node_mode(device),
        required: !is_off(device, "required"),
    })
}

/// `None` for a device that is neither a GPU nor on USB.
fn device_query(device: &Config) -> Option<DeviceQuery> {
    let is_usb = device.value("type").filter(|kind| QUERY_TYPES.contains(kind))? == "usb";
    let keys = ["vendorid", "productid", "pci", "id", "serial", "busnum", "devnum"].into_iter();
    let filters = keys.filter_map(|key| Some((key.to_owned(), device.value(key)?.to_owned()))).collect_map();
    let required = !is_usb || is_on(device, "required");
    Some(DeviceQuery { is_usb, filters, owner: node_owner(device), mode: node_mode(device), required })
}

fn node_owner(device: &Config) -> Account {
    let number = |key: &str| device.value(key).and_then(|text| text.parse().ok()).unwrap_or(0);
    Account { uid: number("uid"), gid: number("gid") }
}

fn node_mode(device: &Config) -> u32 {
    device.value("mode").and_then(|mode| u32::from_str_radix(mode, 8).ok()).unwrap_or(0o660)
}

fn guest_data(local: &Local<InstanceSpec>, all: Expanded, container: &DesiredContainer) -> GuestData {
    let instance_id = instance_id(local, &all, container);
    let Expanded { config, mut devices } = all;
    let config = config.0.into_iter().filter(|(key, value)| GuestData::shows(key) && !value.is_empty()).collect_map();
    for (name, device) in &mut devices {
        if let Some(Device::Nic(nic)) = container.devices.get(name) {
            device.insert("hwaddr".to_owned(), nic.hwaddr.to_string());
        }
    }
    GuestData { location: local.member.to_string(), hostname: local.key.name.clone(), instance_id, config, devices }
}

/// As in LXD, the ID changes with a copy, a rename, the keys of cloud-init and the names of the interfaces.
fn instance_id(local: &Local<InstanceSpec>, all: &Expanded, container: &DesiredContainer) -> String {
    // A container from another server keeps its ID, or cloud-init would set it up again.
    if let Some(id) = all.config.value("volatile.cloud-init.instance-id") {
        return id.to_owned();
    }
    let keys = GuestData::PREFIXES.iter().flat_map(|prefix| CLOUD_INIT_KEYS.map(|key| format!("{prefix}{key}")));
    let keys: BTreeMap<String, &str> = keys.filter_map(|key| all.config.value(&key).map(|it| (key, it))).collect_map();
    let interfaces: Vec<&str> = container.nics().map(|nic| nic.name.as_str()).collect();
    let digest = Sha256::digest(json!([local.uid, machine_name(&local.key), keys, interfaces]).to_string());
    uuid::Builder::from_random_bytes(std::array::from_fn(|at| digest[at])).into_uuid().to_string()
}
