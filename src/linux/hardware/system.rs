//! Reads what the firmware tells of the machine (DMI), and asks systemd whether it is a real one.

use super::entry::KernelFile;
use crate::{Runner, ToolCommand};
use seedbed_host::hardware::{Chassis, Firmware, Motherboard, SystemResources, SystemType};

/// The types of cases, from 1 on (SMBIOS specification 3.6, section 7.4.1).
const CHASSIS: [&str; 36] = [
    "Other",
    "Unknown",
    "Desktop",
    "Low Profile Desktop",
    "Pizza Box",
    "Mini Tower",
    "Tower",
    "Portable",
    "Laptop",
    "Notebook",
    "Hand Held",
    "Docking Station",
    "All in One",
    "Sub Notebook",
    "Space-saving",
    "Lunch Box",
    "Main Server Chassis",
    "Expansion Chassis",
    "SubChassis",
    "Bus Expansion Chassis",
    "Peripheral Chassis",
    "RAID Chassis",
    "Rack Mount Chassis",
    "Sealed-case PC",
    "Multi-system chassis",
    "Compact PCI",
    "Advanced TCA",
    "Blade",
    "Blade Enclosure",
    "Tablet",
    "Convertible",
    "Detachable",
    "IoT Gateway",
    "Embedded PC",
    "Mini PC",
    "Stick PC",
];

/// The machine as a product. Some numbers are only told to root.
pub fn system(top: &KernelFile, kind: SystemType) -> SystemResources {
    let dmi = top.at("sys/class/dmi/id");
    let chassis = dmi.number::<usize>("chassis_type").and_then(|number| CHASSIS.get(number.checked_sub(1)?));
    SystemResources {
        uuid: dmi.text("product_uuid"),
        vendor: dmi.text("sys_vendor"),
        product: dmi.text("product_name"),
        family: dmi.text("product_family"),
        version: dmi.text("product_version"),
        sku: dmi.text("product_sku"),
        serial: dmi.text("product_serial"),
        kind,
        firmware: Firmware {
            vendor: dmi.text("bios_vendor"),
            date: dmi.text("bios_date"),
            version: dmi.text("bios_version"),
        },
        chassis: Chassis {
            vendor: dmi.text("chassis_vendor"),
            kind: chassis.copied().unwrap_or_default().to_owned(),
            serial: dmi.text("chassis_serial"),
            version: dmi.text("chassis_version"),
        },
        motherboard: Motherboard {
            vendor: dmi.text("board_vendor"),
            product: dmi.text("board_name"),
            serial: dmi.text("board_serial"),
            version: dmi.text("board_version"),
        },
    }
}

/// Whether this is a real machine.
pub async fn system_type(runner: &dyn Runner) -> SystemType {
    for (option, kind) in [("--container", SystemType::Container), ("--vm", SystemType::VirtualMachine)] {
        match runner.run(ToolCommand::new("systemd-detect-virt", ["--quiet", option])).await {
            Ok(output) if output.is_good() => return kind,
            Ok(_) => {}
            Err(error) => {
                tracing::debug!(%error, "it is unknown whether this is a real machine");
                return SystemType::Unknown;
            }
        }
    }
    SystemType::Physical
}
