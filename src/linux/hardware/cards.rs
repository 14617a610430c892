//! Reads network and graphics cards: those that have an interface for the system, and those on the PCI bus without a
//! driver. What only `ethtool` tells of a network card, such as its modes and firmware, is left out.

use std::collections::BTreeMap;

use super::entry::KernelFile;
use seedbed_host::hardware::{
    Card, Cards, DrmDevice, Gpu, NetworkCard, NetworkPort, NvidiaDevice, PciDevice, VirtualFunctions,
};

/// Where distributions keep the names of vendors and products.
const NAMES: [&str; 2] = ["usr/share/misc/pci.ids", "usr/share/hwdata/pci.ids"];
/// The first digits of the class of a PCI device.
const NETWORK: &str = "0x02";
const DISPLAY: &str = "0x03";
/// The type of an interface, from `linux/if_arp.h`.
const ETHERNET: u64 = 1;
const INFINIBAND: u64 = 32;

/// The network cards of the machine.
pub fn network_cards(top: &KernelFile) -> Cards<NetworkCard> {
    let devices = top.at("sys/class/net").entries();
    cards(top, devices.iter().map(|(_, interface)| interface), NETWORK, |device| {
        let ports = device.at("net").entries();
        NetworkCard {
            ports: ports.iter().map(|(name, port)| network_port(name, port)).collect(),
            usb_address: usb_address(device),
        }
    })
}

/// The graphics cards of the machine.
pub fn graphics_cards(top: &KernelFile) -> Cards<Gpu> {
    let devices = top.at("sys/class/drm").numbered("card");
    cards(top, devices.iter().map(|(_, card)| card), DISPLAY, |device| Gpu {
        drm: drm_device(&device.at("drm")),
        nvidia: nvidia_device(&top.at("proc/driver/nvidia/gpus").at(&pci_address(device)).text("information")),
    })
}

/// The cards behind these interfaces and those of a class on the PCI bus, each once. Virtual functions are listed with
/// their cards.
fn cards<'a, T>(
    top: &KernelFile,
    interfaces: impl Iterator<Item = &'a KernelFile>,
    class: &str,
    details: impl Fn(&KernelFile) -> T,
) -> Cards<T> {
    let mut devices: BTreeMap<String, KernelFile> = BTreeMap::new();
    for device in interfaces.filter_map(|interface| interface.target("device")) {
        let address = pci_address(&device);
        let key = if address.is_empty() { device.path().display().to_string() } else { address };
        devices.entry(key).or_insert(device);
    }
    for (address, device) in top.at("sys/bus/pci/devices").entries() {
        if device.text("class").starts_with(class) {
            devices.entry(address).or_insert(device);
        }
    }
    let names = NAMES.iter().map(|path| top.text(path)).find(|text| !text.is_empty()).unwrap_or_default();
    let (mut cards, mut functions) = (Vec::new(), BTreeMap::<String, Vec<Card<T>>>::new());
    for device in devices.values() {
        let card = Card {
            device: pci_device(top, device, &names),
            details: details(device),
            sriov: virtual_functions(device),
        };
        match device.target("physfn") {
            Some(physical) => functions.entry(physical.name()).or_default().push(card),
            None => cards.push(card),
        }
    }
    let mut total = cards.len() as u64;
    for card in &mut cards {
        if let Some(sriov) = &mut card.sriov {
            sriov.vfs = functions.remove(&card.device.pci_address).unwrap_or_default();
            total += sriov.vfs.len() as u64;
        }
    }
    Cards { cards, total }
}

fn virtual_functions<T>(device: &KernelFile) -> Option<VirtualFunctions<T>> {
    let (current_vfs, maximum_vfs) = (device.number("sriov_numvfs")?, device.number("sriov_totalvfs")?);
    Some(VirtualFunctions { current_vfs, maximum_vfs, vfs: Vec::new() })
}

/// `names` is the content of `pci.ids`.
fn pci_device(top: &KernelFile, device: &KernelFile, names: &str) -> PciDevice {
    let id = |name: &str| device.text(name).trim_start_matches("0x").to_owned();
    let (vendor_id, product_id) = (id("vendor"), id("device"));
    let (vendor, product) = names_of(names, &vendor_id, &product_id);
    let driver = device.target_name("driver");
    let version = device.text("driver/module/version");
    let driver_version = match (driver.is_empty(), version.is_empty()) {
        (true, _) => String::new(),
        (false, true) => top.text("proc/sys/kernel/osrelease"),
        (false, false) => version,
    };
    PciDevice {
        driver,
        driver_version,
        numa_node: device.index("numa_node"),
        pci_address: pci_address(device),
        vendor,
        vendor_id,
        product,
        product_id,
    }
}

/// The names of a vendor and its product in `pci.ids`, where the products of a vendor follow it and begin with a tab.
fn names_of(names: &str, vendor_id: &str, product_id: &str) -> (String, String) {
    let name = |line: &str, id: &str| Some(line.strip_prefix(id)?.strip_prefix("  ")?.trim().to_owned());
    let mut lines = names.lines();
    let Some(vendor) = lines.find_map(|line| name(line, vendor_id)) else { return Default::default() };
    let mut products = lines.take_while(|line| line.starts_with(['\t', '#']));
    let product = products.find_map(|line| name(line.strip_prefix('\t')?, product_id));
    (vendor, product.unwrap_or_default())
}

/// The PCI address of a device. A virtio device has that of the device above it. Empty for devices on other buses.
pub fn pci_address(device: &KernelFile) -> String {
    let is_on = |device: &KernelFile, bus: &str| device.target_name("subsystem") == bus;
    let device = match device.above().next().filter(|_| is_on(device, "virtio")) {
        Some(above) => above,
        None => device.clone(),
    };
    if is_on(&device, "pci") { device.name() } else { String::new() }
}

/// The address of a USB device or of a part of one; empty for others.
pub fn usb_address(device: &KernelFile) -> String {
    let address =
        |entry: KernelFile| Some(format!("{}:{}", entry.number::<u64>("busnum")?, entry.number::<u64>("devnum")?));
    std::iter::once(device.clone()).chain(device.above()).find_map(address).unwrap_or_default()
}

fn network_port(name: &str, port: &KernelFile) -> NetworkPort {
    let protocol = match port.index("type") {
        ETHERNET => "ethernet",
        INFINIBAND => "infiniband",
        _ => "unknown",
    };
    let duplex = port.text("duplex");
    NetworkPort {
        id: name.to_owned(),
        address: port.text("address"),
        port: port.index("dev_port"),
        protocol: protocol.to_owned(),
        link_detected: port.is_set("carrier"),
        // -1 and 0 stand for an unknown speed.
        link_speed: port.number::<u64>("speed").filter(|speed| *speed > 0),
        link_duplex: if duplex == "unknown" { String::new() } else { duplex },
    }
}

fn drm_device(drm: &KernelFile) -> Option<DrmDevice> {
    let (id, card) = drm.numbered("card").into_iter().next()?;
    let render = drm.numbered("renderD").into_iter().next().map(|(_, render)| render);
    Some(DrmDevice {
        id,
        card_name: card.name(),
        card_device: card.text("dev"),
        render_name: render.as_ref().map(KernelFile::name).unwrap_or_default(),
        render_device: render.as_ref().map(|render| render.text("dev")).unwrap_or_default(),
    })
}

/// `about` is what the driver writes about the card, as lines `KEY: VALUE`.
fn nvidia_device(about: &str) -> Option<NvidiaDevice> {
    let field = |name: &str| {
        let value = about.lines().find_map(|line| line.strip_prefix(name)?.trim_start().strip_prefix(':'));
        value.map(|value| value.trim().to_owned())
    };
    let (model, minor) = (field("Model")?, field("Device Minor")?);
    Some(NvidiaDevice {
        brand: model.split(' ').next().unwrap_or_default().to_owned(),
        model,
        card_name: format!("nvidia{minor}"),
        card_device: format!("195:{minor}"),
    })
}
