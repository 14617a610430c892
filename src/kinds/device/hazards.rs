//! Valid settings of a container that are unlikely to do what their author expects. Pure.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use seedbed_host::{Protocol, ProxyAddress};
use seedbed_model::{ClusterState, Code, Config, Finding, Key, Spec, read_bool};

const PRIVILEGED: &str = "security.privileged";
const SSH_PORT: u16 = 22;
/// The values of `image.os` that stand for another init system.
const WITHOUT_SYSTEMD: [&str; 5] = ["alpine", "busybox", "devuan", "openwrt", "voidlinux"];

/// Whether an instance or a profile has a key that the other functions look for.
pub fn may_have(spec: &Spec) -> bool {
    let devices = spec.0.get("devices").and_then(|it| it.as_object());
    spec.config_entries().any(|(name, _)| name == PRIVILEGED)
        || devices.is_some_and(|all| all.values().any(|it| it.get("nat").is_some()))
}

/// The warning for a container in which AppArmor denies the mounts of systemd.
pub fn confined_systemd(config: &Config) -> Option<Finding> {
    let system = config.value("image.os").unwrap_or_default().to_ascii_lowercase();
    let may_mount = is_on(config, "security.nesting")
        || config.value("raw.apparmor").is_some()
        || config.value("raw.lxc").is_some_and(|it| it.contains("lxc.apparmor."));
    let text = "on a member with AppArmor, systemd cannot start the network of a privileged container; unset `security.privileged`, or set `security.nesting`, which weakens its confinement";
    (is_on(config, PRIVILEGED) && !may_mount && !WITHOUT_SYSTEMD.contains(&system.as_str()))
        .then(|| Code::UnsupportedInInstance.warning(text))
}

/// A warning for each proxy with `nat` that takes the API or SSH from the address of a member.
pub fn captured_ports(devices: &BTreeMap<String, Config>, state: &ClusterState) -> Vec<Finding> {
    let mut warnings = Vec::new();
    for (name, device) in devices.iter().filter(|(_, it)| is_on(it, "nat")) {
        let listen = device.value("listen").and_then(|it| it.parse::<ProxyAddress>().ok());
        let Some(listen) = listen.filter(|it| it.protocol == Protocol::Tcp) else { continue };
        for member in state.of_kind(Key::MEMBER) {
            let Ok(api) = member.spec.text("address").parse::<SocketAddr>() else { continue };
            let taken = listen.sockets().find(|it| *it == api || *it == SocketAddr::new(api.ip(), SSH_PORT));
            warnings.extend(taken.map(|taken| {
                Code::InvalidDevice
                    .warning(format!("the device `{name}` takes {taken} from {}; listen on another port", member.key))
            }));
        }
    }
    warnings
}

fn is_on(config: &Config, name: &str) -> bool {
    config.value(name).and_then(read_bool) == Some(true)
}
