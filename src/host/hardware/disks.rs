//! Disks and their partitions.

use schemars::JsonSchema;
use serde::Serialize;

/// The disks of a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Disks {
    /// The disks, in the order of their names.
    pub disks: Vec<PhysicalDisk>,
    /// The number of disks and partitions.
    pub total: u64,
}

/// A disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "Disk")]
pub struct PhysicalDisk {
    /// Its name: `sda`.
    pub id: String,
    /// Its device, as `MAJOR:MINOR`.
    pub device: String,
    /// Its model.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub model: String,
    /// `nvme`, `scsi`, `sata`, `usb`, `virtio`, `cdrom` …
    #[serde(rename = "type", skip_serializing_if = "String::is_empty")]
    pub kind: String,
    /// Whether it cannot be written.
    pub read_only: bool,
    /// Its size, in bytes.
    pub size: u64,
    /// Whether its medium can be taken out.
    pub removable: bool,
    /// Its world-wide name.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub wwn: String,
    /// Its NUMA node.
    pub numa_node: u64,
    /// Its name in `/dev/disk/by-path`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub device_path: String,
    /// The size of its physical blocks, in bytes.
    pub block_size: u64,
    /// The version of its firmware.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub firmware_version: String,
    /// Its revolutions per minute; 0 for disks that do not rotate, 1 when the speed is unknown.
    pub rpm: u64,
    /// Its serial number.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub serial: String,
    /// Its name in `/dev/disk/by-id`.
    pub device_id: String,
    /// Its partitions.
    pub partitions: Vec<Partition>,
    /// Its PCI address.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub pci_address: String,
    /// Its USB address, as `BUS:DEVICE`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub usb_address: String,
}

/// A partition of a disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Partition {
    /// Its name: `sda1`.
    pub id: String,
    /// Its device, as `MAJOR:MINOR`.
    pub device: String,
    /// Whether it cannot be written.
    pub read_only: bool,
    /// Its size, in bytes.
    pub size: u64,
    /// Its number.
    pub partition: u64,
}
