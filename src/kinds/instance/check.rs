//! Validation of instances: what is wrong by itself, and what only their profiles show.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::InstanceSpec;
use super::complete::{effective, image_of, is_fingerprint, is_to_be_pulled};
use super::expand::{Expanded, expand_with};
use super::networking::interfaces::{OF_PARENTS, is_bridged};
use super::networking::traffic;
use super::{OciImage, TYPE, service, volumes};
use crate::device::unsupported::{add_without_effect, unsupported};
use crate::registry::Problem;
use crate::tables::{key_table, value};
use crate::unsupported::refused_field;
use crate::{device, replication};
use seedbed_host::{Cidr, RemoteImage};
use seedbed_model::{ClusterState, Code, Config, Key, words};

/// All problems of an instance that are visible without the cluster.
pub fn check(key: &Key, spec: &InstanceSpec) -> Vec<Problem> {
    let fault = value::hostname_fault(&key.name);
    let name = |fault| {
        Problem::in_value(Code::InvalidName, &["name"], format!("`{}` cannot name an instance: {fault}", key.name))
    };
    let mut problems: Vec<Problem> = fault.map(name).into_iter().collect();
    if OciImage::is_meant_by(&spec.image) {
        let malformed = Problem::in_value(Code::InvalidName, &["image"], OciImage::SYNTAX.to_owned());
        problems.extend(OciImage::parse(&spec.image).is_none().then_some(malformed));
        problems.extend(refused_field("instance-field", "image", &spec.image));
    } else if RemoteImage::is_meant_by(&spec.image)
        && let Err(cause) = spec.image.parse::<RemoteImage>()
    {
        let problem = Problem::in_value(Code::InvalidName, &["image"], cause.to_string());
        let of_registry = "Incus also runs images of registries, written as oci://docker.io/library/nginx:1.27";
        problems.push(if spec.image.starts_with("http") { problem } else { problem.helping(of_registry) });
    }
    problems.extend(refused_field("instance-field", TYPE, spec.instance_type()));
    problems.extend(service::check(&spec.files, &spec.health, &spec.after));
    problems.extend(device::check(&spec.devices));
    problems.extend(crate::backups::check(&spec.config));
    problems.extend(replication::check(&spec.config));
    problems.extend(unsupported(&spec.config, &spec.devices));
    add_without_effect(&mut problems, &spec.config, &spec.devices);
    problems
}

/// The keys and devices of an instance together with those that its profiles have now.
pub fn expanded(key: &Key, spec: &InstanceSpec, state: &ClusterState) -> Expanded {
    let profile = |name: &String| {
        let profile = Key::in_project("profile", &key.project, name);
        state.get(&effective(&profile, state)).map(|profile| &profile.spec)
    };
    expand_with(spec, spec.profiles.iter().filter_map(profile))
}

/// The problems that only the objects show from which an instance inherits, and those that it uses.
pub fn check_with_others(key: &Key, spec: &InstanceSpec, state: &ClusterState) -> Vec<Problem> {
    let mut problems = of_devices(key, &expanded(key, spec, state), state);
    problems.extend(of_interfaces(key, &spec.devices, state));
    if !spec.image.is_empty()
        && !is_fingerprint(&spec.image)
        && !is_to_be_pulled(key, &spec.image, state)
        && let Err(missing) = image_of(key, &spec.image, state)
    {
        let text = format!("{missing}: `{}`", spec.image);
        let problem = Problem::in_value(Code::UnknownReference, &["image"], text).as_warning();
        problems.push(
            problem
                .helping(format!("import it first: {}", words!("lxc image import FILE --alias {}", spec.image).line())),
        );
    }
    problems
}

/// All that keeps an instance with these keys and devices, its own and inherited ones, from starting on any host.
pub fn obstacles(key: &Key, all: &Expanded, state: &ClusterState) -> Vec<Problem> {
    let mut problems = unsupported(&all.config, &all.devices);
    problems.extend(of_devices(key, all, state));
    problems.extend(of_interfaces(key, &all.devices, state));
    problems
}

fn of_devices(key: &Key, all: &Expanded, state: &ClusterState) -> Vec<Problem> {
    let mut problems = volumes::check(key, &volumes::used(key, all, state), state);
    match all.roots().count() {
        0 => problems.push(without_root("No root device could be found")),
        1 => {}
        _ => problems.push(without_root("It would have several root devices: give them one name")),
    }
    problems.extend(traffic::check(all));
    let network_type = |name: &str| {
        Some(state.get(&effective(&Key::in_project("network", &key.project, name), state))?.spec.text("type"))
    };
    problems.extend(replication::obstacles((&all.config, &all.devices), state, network_type));
    problems
}

/// Missing ACLs, and addresses that the DHCP server of their network cannot give out.
fn of_interfaces(key: &Key, devices: &BTreeMap<String, Config>, state: &ClusterState) -> Vec<Problem> {
    let mut problems = Vec::new();
    for (device, config) in devices.iter().filter(|(_, it)| it.value("type") == Some("nic") && is_bridged(it)) {
        let network = config.value("network").or_else(|| config.value("parent")).unwrap_or_default();
        let stored = state.get(&effective(&Key::in_project("network", &key.project, network), state));
        // An interface with a `parent` uses the link of that name, whatever made it.
        let kind = stored.filter(|_| config.value("network").is_some()).map_or("", |stored| stored.spec.text("type"));
        if let Some(Problem { code, message, .. }) = refused_field("nic-network", "type", kind) {
            let text = format!("device `{device}`: {message}");
            problems.push(Problem::in_value(code, &["devices", device, "network"], text));
            continue;
        }
        let missing =
            device::acls(&key.project, config).into_iter().filter(|acl| state.get(&effective(acl, state)).is_none());
        problems.extend(missing.map(|acl| {
            let text = format!("device `{device}`: there is no network ACL `{}`", acl.name);
            Problem::in_value(Code::InvalidDevice, &["devices", device, "security.acls"], text)
        }));
        if OF_PARENTS.contains(&kind) {
            problems.extend(foreign_keys(device, config, kind));
            continue;
        }
        let Some(given) = stored.map(|stored| stored.spec.config()) else { continue };
        let has_dhcp6 = is_on(&given, "ipv6.dhcp.stateful") && !is_off(&given, "ipv6.dhcp");
        for (field, gives) in [("ipv4.address", !is_off(&given, "ipv4.dhcp")), ("ipv6.address", has_dhcp6)] {
            let Some(address) = config.value(field).filter(|address| *address != "none") else { continue };
            let subnet: Option<Cidr> = given.value(field).and_then(|subnet| subnet.parse().ok());
            let parsed: Option<IpAddr> = address.parse().ok();
            let is_within = subnet.zip(parsed).is_some_and(|(subnet, address)| subnet.contains(address));
            let (code, text) = if !is_within {
                (
                    Code::OutsideSubnet,
                    format!("Device IP address \"{address}\" not within network \"{network}\" subnet"),
                )
            } else if !gives {
                (
                    Code::InvalidDevice,
                    format!("Cannot specify \"{field}\" when DHCP is disabled on network \"{network}\""),
                )
            } else {
                continue;
            };
            problems.push(Problem::in_value(code, &["devices", device, field], text));
        }
    }
    problems
}

/// An interface that only names its network may have had the keys of any type.
fn foreign_keys(name: &str, nic: &Config, kind: &str) -> Vec<Problem> {
    let entity = format!("device-nic-{kind}");
    let own = nic.keys().filter(|key| !device::COMMON.contains(&key.as_str()) && !key.starts_with("user."));
    let problem = |key: &String| {
        let text = format!("device `{name}`: an interface on a {kind} network takes no `{key}`");
        Problem::in_key(Code::InvalidDevice, &["devices", name, key], text)
    };
    own.filter(|key| key_table::lookup_any(&[&entity], key).is_none()).map(problem).collect()
}

fn without_root(text: &str) -> Problem {
    let help =
        "one disk has the path /, in the profile `default` or in the instance: root: {type: disk, path: /, pool: POOL}";
    Problem::in_value(Code::NoRootDisk, &["devices"], text).helping(help)
}

/// Why an existing instance cannot become another one.
pub fn edit(old: &InstanceSpec, new: &InstanceSpec) -> Vec<Problem> {
    let differs = |old: &str, new: &str| !old.is_empty() && old != new;
    let mut fixed = Vec::new();
    if is_fingerprint(&old.image) && old.image != new.image {
        fixed.push(("image", "its root was made from another image"));
    }
    if differs(&old.architecture, &new.architecture) {
        fixed.push(("architecture", "its programs are built for another architecture"));
    }
    if old.instance_type() != new.instance_type() {
        fixed.push((TYPE, "a container and a virtual machine have different disks"));
    }
    let problem = |(field, why): (&str, &str)| {
        Problem::in_value(Code::ImpossibleChange, &[field], format!("`{field}` cannot be changed: {why}"))
            .helping("create another instance, or delete this one and create it again")
    };
    fixed.into_iter().map(problem).collect()
}

/// Whether a boolean key is set and true.
pub fn is_on(config: &Config, name: &str) -> bool {
    config.value(name).and_then(value::read_bool) == Some(true)
}

/// Whether a boolean key is set and false.
pub fn is_off(config: &Config, name: &str) -> bool {
    config.value(name).and_then(value::read_bool) == Some(false)
}
