//! Network and graphics cards. Both may have virtual functions (SR-IOV), which are cards in turn.

use schemars::JsonSchema;
use serde::Serialize;

/// All cards of one type.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Cards<T> {
    /// The cards, in the order of their addresses.
    pub cards: Vec<Card<T>>,
    /// Their number, with all virtual functions.
    pub total: u64,
}

impl<T> Default for Cards<T> {
    fn default() -> Self {
        Self { cards: Vec::new(), total: 0 }
    }
}

/// A card.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Card<T> {
    /// Its device.
    #[serde(flatten)]
    pub device: PciDevice,
    /// What only cards of this type have.
    #[serde(flatten)]
    pub details: T,
    /// Its virtual functions; `None` when it cannot have any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sriov: Option<VirtualFunctions<T>>,
}

/// A device, mostly on the PCI bus.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct PciDevice {
    /// The name of its driver.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub driver: String,
    /// The version of the driver, or of the kernel that it belongs to.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub driver_version: String,
    /// Its NUMA node.
    pub numa_node: u64,
    /// Its PCI address: `0000:00:03.0`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub pci_address: String,
    /// The name of its vendor.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub vendor: String,
    /// The PCI id of its vendor: `8086`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub vendor_id: String,
    /// The name of the product.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub product: String,
    /// The PCI id of the product.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub product_id: String,
}

/// The virtual functions of a card.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct VirtualFunctions<T> {
    /// Their number now.
    pub current_vfs: u64,
    /// The largest number of them.
    pub maximum_vfs: u64,
    /// The functions.
    pub vfs: Vec<Card<T>>,
}

/// What only graphics cards have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Gpu {
    /// Its device files; `None` without a driver.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub drm: Option<DrmDevice>,
    /// What NVIDIA's driver tells.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nvidia: Option<NvidiaDevice>,
}

/// The device files of a graphics card (DRM). Devices are `MAJOR:MINOR`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DrmDevice {
    /// The number of the card.
    pub id: u64,
    /// `card0`.
    pub card_name: String,
    /// Its device.
    pub card_device: String,
    /// `renderD128`; empty when it only drives screens.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub render_name: String,
    /// Its device.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub render_device: String,
}

/// What NVIDIA's driver tells of a card.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct NvidiaDevice {
    /// The first word of the model: `GeForce`.
    pub brand: String,
    /// The model.
    pub model: String,
    /// `nvidia0`.
    pub card_name: String,
    /// Its device, as `MAJOR:MINOR`.
    pub card_device: String,
}

/// What only network cards have.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct NetworkCard {
    /// Its interfaces.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<NetworkPort>,
    /// Its USB address, as `BUS:DEVICE`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub usb_address: String,
}

/// An interface of a network card.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct NetworkPort {
    /// The name of the interface.
    pub id: String,
    /// Its hardware address.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub address: String,
    /// The number of the port on the card.
    pub port: u64,
    /// `ethernet`, `infiniband` or `unknown`.
    pub protocol: String,
    /// Whether it has a link.
    pub link_detected: bool,
    /// The speed of the link, in Mbit/s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub link_speed: Option<u64>,
    /// `full` or `half`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub link_duplex: String,
}
