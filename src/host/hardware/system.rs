//! The machine as a product, as its firmware (DMI) describes it.

use schemars::JsonSchema;
use serde::Serialize;

/// The machine as a product.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct SystemResources {
    /// Its UUID.
    pub uuid: String,
    /// Its vendor.
    pub vendor: String,
    /// Its model.
    pub product: String,
    /// The family of the model.
    pub family: String,
    /// The version of the model.
    pub version: String,
    /// The number of the model in the vendor's catalogue.
    pub sku: String,
    /// Its serial number.
    pub serial: String,
    /// Whether it is a real machine.
    #[serde(rename = "type")]
    pub kind: SystemType,
    /// Its firmware.
    pub firmware: Firmware,
    /// Its case.
    pub chassis: Chassis,
    /// Its main board.
    pub motherboard: Motherboard,
}

/// Whether a machine is a real one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum SystemType {
    /// The program that finds it out is not installed.
    #[default]
    Unknown,
    /// A real machine.
    Physical,
    /// A virtual machine.
    VirtualMachine,
    /// A container.
    Container,
}

/// The firmware of a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Firmware {
    /// Its vendor.
    pub vendor: String,
    /// Its date, as the vendor writes it.
    pub date: String,
    /// Its version.
    pub version: String,
}

/// The case of a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Chassis {
    /// Its vendor.
    pub vendor: String,
    /// Its type in the words of SMBIOS: `Rack Mount Chassis`.
    #[serde(rename = "type")]
    pub kind: String,
    /// Its serial number.
    pub serial: String,
    /// Its version.
    pub version: String,
}

/// The main board of a machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Motherboard {
    /// Its vendor.
    pub vendor: String,
    /// Its model.
    pub product: String,
    /// Its serial number.
    pub serial: String,
    /// Its version.
    pub version: String,
}
