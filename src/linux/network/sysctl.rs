//! Kernel settings (sysctl) of this network namespace. `/proc/sys/net` shows those of the thread that reads it.

use std::fs;
use std::io::{ErrorKind, Result as IoResult};
use std::path::{Path, PathBuf};

use seedbed_host::{Family, HostError};
use seedbed_model::ReasonCode;

const ROOT: &str = "/proc/sys/net";

/// Whether packet forwarding is enabled for a family.
pub fn forwards(family: Family) -> bool {
    read(&forwarding(family)).is_some_and(|value| value == "1")
}

/// Enables packet forwarding for a family.
pub fn forward(family: Family) -> Result<(), HostError> {
    let doing = format!("enable {family} forwarding on the machine");
    if family == Family::V6 {
        keep_router_advertisements().map_err(|cause| failed(&doing, &cause))?;
    }
    write(&forwarding(family), "1").map_err(|cause| failed(&doing, &cause))
}

/// Whether an interface answers ARP for addresses that the machine reaches through other interfaces.
pub fn proxies_arp(interface: &str) -> bool {
    read(&Path::new(ROOT).join(format!("ipv4/conf/{interface}/proxy_arp"))).is_some_and(|value| value == "1")
}

/// Enables or disables that. The answers are not delayed, because nobody else would give one.
pub fn proxy_arp(interface: &str, on: bool) -> Result<(), HostError> {
    if proxies_arp(interface) == on {
        return Ok(());
    }
    let set = |name: String, value: &str| write(&Path::new(ROOT).join(name), value);
    set(format!("ipv4/neigh/{interface}/proxy_delay"), "0")
        .and_then(|()| set(format!("ipv4/conf/{interface}/proxy_arp"), if on { "1" } else { "0" }))
        .map_err(|cause| failed(&format!("set proxy ARP for `{interface}`"), &cause))
}

/// Lets an interface answer at once for the addresses that it has proxy entries for.
pub fn proxy_neighbours(interface: &str, family: Family) -> Result<(), HostError> {
    let set = |name: String, value: &str| write(&Path::new(ROOT).join(name), value);
    let written = match family {
        Family::V4 => set(format!("ipv4/neigh/{interface}/proxy_delay"), "0"),
        Family::V6 => [format!("ipv6/conf/{interface}/proxy_ndp"), "ipv6/conf/all/proxy_ndp".to_owned()]
            .into_iter()
            .try_for_each(|name| set(name, "1")),
    };
    written.map_err(|cause| failed(&format!("let `{interface}` answer for routed addresses"), &cause))
}

/// Whether IPv6 is enabled on an interface.
pub fn speaks_ipv6(interface: &str) -> bool {
    read(&of_interface(interface).join("disable_ipv6")).is_some_and(|value| value == "0")
}

/// Enables or disables IPv6 on an interface. The kernel adds no addresses by itself, apart from the link-local one.
pub fn set_ipv6(interface: &str, on: bool) -> Result<(), HostError> {
    let dir = of_interface(interface);
    if !dir.exists() {
        if !on {
            return Ok(());
        }
        let doing = format!("switch IPv6 on for `{interface}`");
        return Err(HostError::permanent(doing, ReasonCode::NoIpv6, "this kernel has no IPv6")
            .hinting("set ipv6.address: none"));
    }
    let doing = format!("switch IPv6 {} for `{interface}`", if on { "on" } else { "off" });
    let written = if on {
        write(&dir.join("disable_ipv6"), "0").and_then(|()| write(&dir.join("autoconf"), "0"))
    } else {
        write(&dir.join("disable_ipv6"), "1")
    };
    written.map_err(|cause| failed(&doing, &cause))
}

// A machine that forwards packets ignores router advertisements by default, and loses its default route. The value 2
// makes it accept them.
fn keep_router_advertisements() -> IoResult<()> {
    for entry in fs::read_dir(Path::new(ROOT).join("ipv6/conf"))?.flatten() {
        let accept = entry.path().join("accept_ra");
        if entry.file_name() != "all" && read(&accept).is_some_and(|value| value == "1") {
            write(&accept, "2")?;
        }
    }
    Ok(())
}

fn forwarding(family: Family) -> PathBuf {
    Path::new(ROOT).join(match family {
        Family::V4 => "ipv4/ip_forward",
        Family::V6 => "ipv6/conf/all/forwarding",
    })
}

fn of_interface(name: &str) -> PathBuf {
    Path::new(ROOT).join("ipv6/conf").join(name)
}

fn read(path: &Path) -> Option<String> {
    fs::read_to_string(path).ok().map(|text| text.trim().to_owned())
}

fn write(path: &Path, value: &str) -> IoResult<()> {
    fs::write(path, value)
}

fn failed(doing: &str, cause: &std::io::Error) -> HostError {
    match cause.kind() {
        ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem => {
            HostError::permanent(doing, ReasonCode::NotPermitted, format!("`{ROOT}` cannot be written: {cause}"))
                .hinting("run the daemon as root, with a writable /proc/sys")
        }
        _ => HostError::transient(doing, ReasonCode::KernelRefused, cause),
    }
}
