//! Reads disks from `/sys/class/block`, and what udev knows of them.

use super::cards::{pci_address, usb_address};
use super::entry::KernelFile;
use seedbed_host::hardware::{Disks, Partition, PhysicalDisk};

/// The kernel counts the sizes of all disks in sectors of this size.
const SECTOR_BYTES: u64 = 512;

/// The disks of the machine.
pub fn disks(top: &KernelFile) -> Disks {
    let disks: Vec<PhysicalDisk> =
        top.at("sys/class/block").entries().iter().filter_map(|(name, block)| disk(top, name, block)).collect();
    let partitions: usize = disks.iter().map(|disk| disk.partitions.len()).sum();
    let total = (disks.len() + partitions) as u64;
    Disks { disks, total }
}

/// `None` for partitions, and for what is no disk of this machine: loop devices, paths of multipath devices, and images
/// in a Ceph cluster.
fn disk(top: &KernelFile, name: &str, block: &KernelFile) -> Option<PhysicalDisk> {
    let device = block.target("device")?;
    let (number, bus) = (block.text("dev"), device.target_name("subsystem"));
    if number.is_empty() || bus == "rbd" {
        return None;
    }
    let udev = Udev(top.at("run/udev/data").text(&format!("b{number}")));
    let is_cdrom = udev.is_set("ID_CDROM") || name.starts_with("sr");
    let kind = match udev.get("ID_USB_DRIVER") {
        _ if is_cdrom => "cdrom",
        "usb-storage" => "usb",
        _ if udev.is_set("ID_ATA_SATA") => "sata",
        _ => bus.as_str(),
    };
    let known = |key: &str| udev.get(key).to_owned();
    let entries = block.entries();
    Some(PhysicalDisk {
        id: name.to_owned(),
        model: first([device.text("model"), known("ID_MODEL")]),
        kind: kind.to_owned(),
        read_only: block.is_set("ro"),
        size: size(block),
        removable: block.is_set("removable"),
        wwn: block.text("wwid"),
        numa_node: device.index("numa_node"),
        device_path: link_to(&top.at("dev/disk/by-path"), name),
        block_size: block.index("queue/physical_block_size"),
        firmware_version: first([device.text("firmware_rev"), known("ID_REVISION")]),
        rpm: udev.get("ID_ATA_ROTATION_RATE_RPM").parse().unwrap_or_else(|_| block.index("queue/rotational")),
        serial: first([known("ID_SERIAL_SHORT"), device.text("serial"), block.text("serial")]),
        device_id: link_to(&top.at("dev/disk/by-id"), name),
        partitions: entries.iter().filter_map(|(name, block)| partition(name, block)).collect(),
        pci_address: pci_address(&device),
        usb_address: usb_address(&device),
        device: number,
    })
}

/// The first of these texts that is not empty.
fn first<const COUNT: usize>(texts: [String; COUNT]) -> String {
    texts.into_iter().find(|text| !text.is_empty()).unwrap_or_default()
}

/// `None` for what is no partition.
fn partition(name: &str, block: &KernelFile) -> Option<Partition> {
    let partition = block.number("partition")?;
    Some(Partition {
        id: name.to_owned(),
        device: block.text("dev"),
        read_only: block.is_set("ro"),
        size: size(block),
        partition,
    })
}

fn size(block: &KernelFile) -> u64 {
    block.index("size") * SECTOR_BYTES
}

/// The name of a link in this directory that leads to a disk; empty when there is none.
fn link_to(dir: &KernelFile, disk: &str) -> String {
    let is_it = |(name, _): &(String, KernelFile)| dir.target_name(name) == disk;
    dir.entries().into_iter().find(is_it).map(|(name, _)| name).unwrap_or_default()
}

/// What udev has found out about a disk, as lines `E:KEY=VALUE`.
struct Udev(String);

impl Udev {
    fn get(&self, key: &str) -> &str {
        let mut lines = self.0.lines();
        let value = lines.find_map(|line| line.strip_prefix("E:")?.strip_prefix(key)?.strip_prefix('='));
        value.map(str::trim).unwrap_or_default()
    }

    fn is_set(&self, key: &str) -> bool {
        self.get(key) == "1"
    }
}
