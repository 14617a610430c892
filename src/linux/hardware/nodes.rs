//! The device nodes of the graphics cards and USB devices that match a query.

use std::path::PathBuf;

use super::cards::pci_address;
use super::entry::KernelFile;
use seedbed_host::{DeviceNode, DeviceQuery};

/// NVIDIA's own driver has a node for each card, and these for all of them. They are not in `/sys`.
const OF_NVIDIA: [&str; 4] = ["nvidiactl", "nvidia-modeset", "nvidia-uvm", "nvidia-uvm-tools"];

/// The path of a node below `/dev`, and its numbers where the kernel tells them.
type FoundNode = (String, Option<(u32, u32)>);

/// The nodes for a container, at the paths that they have on the machine with the root directory `top`.
pub fn matching_nodes(top: &str, query: &DeviceQuery) -> Vec<DeviceNode> {
    let top = KernelFile::top(top);
    let node = |(name, numbers): FoundNode| {
        let (path, owner, mode) = (PathBuf::from(format!("/dev/{name}")), query.owner, query.mode);
        DeviceNode { is_block: false, source: path.clone(), numbers, path, owner, mode, required: false }
    };
    let found = if query.is_usb { usb(&top, query) } else { graphics(&top, query) };
    found.into_iter().map(node).collect()
}

fn usb(top: &KernelFile, query: &DeviceQuery) -> Vec<FoundNode> {
    let node = |(_, device): (String, KernelFile)| {
        let (bus, number): (u32, u32) = (device.number("busnum")?, device.number("devnum")?);
        let file = |key: &str| match key {
            "vendorid" => device.text("idVendor"),
            "productid" => device.text("idProduct"),
            other => device.text(other),
        };
        matches(query, file).then_some((format!("bus/usb/{bus:03}/{number:03}"), Some(numbers(&device)?)))
    };
    top.at("sys/bus/usb/devices").entries().into_iter().filter_map(node).collect()
}

fn graphics(top: &KernelFile, query: &DeviceQuery) -> Vec<FoundNode> {
    let mut found = Vec::new();
    for (id, card) in top.at("sys/class/drm").numbered("card") {
        let Some(device) = card.target("device") else { continue };
        let value = |key: &str| match key {
            "id" => id.to_string(),
            "pci" => pci_address(&device),
            "vendorid" => device.text("vendor"),
            _ => device.text("device"),
        };
        if !matches(query, value) {
            continue;
        }
        let nodes = device.at("drm").entries().into_iter().filter(|(name, _)| !name.starts_with("control"));
        found.extend(nodes.filter_map(|(name, node)| Some((format!("dri/{name}"), Some(numbers(&node)?)))));
        let information = top.at("proc/driver/nvidia/gpus").at(&pci_address(&device)).text("information");
        if let Some(minor) = information.lines().find_map(|line| line.strip_prefix("Device Minor:")) {
            let own = format!("nvidia{}", minor.trim());
            let names = OF_NVIDIA.map(str::to_owned).into_iter().chain([own]);
            found.extend(names.filter(|name| top.at("dev").has(name)).map(|name| (name, None)));
        }
    }
    found
}

/// People write numbers with or without `0x` and leading zeros, and PCI addresses with or without their domain.
fn matches(query: &DeviceQuery, value: impl Fn(&str) -> String) -> bool {
    let plain = |text: &str| text.to_lowercase().trim_start_matches("0x").trim_start_matches(['0', ':']).to_owned();
    query.filters.iter().all(|(key, wanted)| match (key.as_str(), value(key)) {
        ("serial", found) => found == *wanted,
        (_, found) => !found.is_empty() && plain(&found) == plain(wanted),
    })
}

fn numbers(device: &KernelFile) -> Option<(u32, u32)> {
    let text = device.text("dev");
    let (major, minor) = text.split_once(':')?;
    major.parse().ok().zip(minor.parse().ok())
}
