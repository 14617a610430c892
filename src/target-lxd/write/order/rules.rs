//! What LXD and Incus check when they write one object: its references, its devices, its addresses, and its project.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use crate::checks::obstacles::{self, StaticAddress};
use crate::mapping::instance::STATE;
use crate::references;
use crate::write::handover::{DeviceMap, all_devices};
use seedbed_kinds::instance::{PowerState, effective};
use seedbed_kinds::network::{Cidr, Network};
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::project::Project;
use seedbed_kinds::zone_record::ZoneRecord;
use seedbed_kinds::{self as kinds, Resource as _, Scope};
use seedbed_model::{ClusterState, Config, Key, MemberName, Object, ProjectName, read_bool};
use seedbed_plan::effective::is_instance;
use seedbed_plan::projects::ProjectShare;

pub const TARGET_ADDRESS: &str = "target_address";
pub const SUBNET_KEYS: [&str; 2] = ["ipv4.address", "ipv6.address"];

/// Something that only one object can have at a time.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum ExclusiveUse {
    Address(StaticAddress),
    Subnet(Cidr),
    /// An interface or a port of a member, or the address of a forward, in words.
    OfHost(Option<MemberName>, String),
}

impl ExclusiveUse {
    pub fn spoken(&self) -> String {
        match self {
            Self::Address(address) => format!("the address {}", address.address),
            Self::Subnet(subnet) => format!("the subnet {subnet}"),
            Self::OfHost(_, what) => what.clone(),
        }
    }
}

/// What the rules see of one object.
#[derive(Clone, Default)]
pub struct ObjectFacts {
    /// The objects that it names, under their effective keys and without their members.
    pub needs: BTreeSet<Key>,
    pub uses: BTreeSet<ExclusiveUse>,
    /// What it takes of the limits of its project.
    pub amounts: BTreeMap<String, u64>,
    /// Why a server would not write or start it: one sentence each, with what the first of two commits could do about it.
    pub faults: BTreeMap<String, &'static str>,
    /// The rules of its project that it breaks.
    pub violations: BTreeSet<String>,
    /// The pool of an instance's root disk.
    pub root_pool: Option<String>,
}

impl ObjectFacts {
    pub fn of(object: &Object, state: &ClusterState) -> Self {
        let key = &object.key;
        let needs = references::needs(key, &object.spec);
        let mut facts = Self { needs: needs.iter().map(|need| effective(need, state)).collect(), ..Self::default() };
        if kinds::of(key).is_some_and(|kind| kind.scope() != Scope::Cluster) {
            facts.needs.insert(Project::key(key.project.as_str()));
            let share = ProjectShare::of(object, &project_config(&key.project, state).unwrap_or_default(), state);
            (facts.amounts, facts.violations) = (share.amounts, share.violations);
        }
        if is_instance(key) || object.spec.0.contains_key("devices") {
            facts.add_devices(object, &all_devices(key, &object.spec, state), state);
        }
        match key.kind.as_str() {
            Network::KIND => facts.add_network(object),
            NetworkForward::KIND => facts.add_forward(object, state),
            _ => {}
        }
        facts
    }

    fn add_devices(&mut self, user: &Object, devices: &DeviceMap, state: &ClusterState) {
        let mut places: BTreeMap<String, &String> = BTreeMap::new();
        let runs = user.spec.text(STATE) == PowerState::Running.word();
        for (name, device) in devices {
            let place = match device.value("type") {
                Some("disk") => device.value("path").map(|path| format!("the path {path}")),
                Some("nic") => device.value("name").map(|name| format!("the name {name}")),
                _ => None,
            };
            if let Some(place) = place
                && let Some(first) = places.insert(place.clone(), name)
            {
                let text = format!("{} would have two devices with {place}: `{first}` and `{name}`", user.key);
                self.faults.insert(text, "give both devices the same name, or remove one of them");
            }
            if device.value("type") == Some("disk") && device.value("path") == Some("/") {
                self.root_pool = device.value("pool").map(str::to_owned).filter(|_| is_instance(&user.key));
            }
            let listens =
                runs && device.value("type") == Some("proxy") && device.value("bind").is_none_or(|side| side == "host");
            if let Some(address) = device.value("listen").filter(|_| listens) {
                self.uses.insert(ExclusiveUse::OfHost(member_of(user), format!("the listen address {address}")));
            }
            self.add_interface(&user.key, device, state);
        }
        if is_instance(&user.key) {
            self.uses.extend(obstacles::addresses(user, state).into_iter().map(ExclusiveUse::Address));
        }
    }

    fn add_interface(&mut self, user: &Key, device: &Config, state: &ClusterState) {
        let name = device.value("network").or(device.value("parent")).filter(|_| device.value("type") == Some("nic"));
        let Some(key) = name.map(|name| effective(&Key::in_project(Network::KIND, &user.project, name), state)) else {
            return;
        };
        let is_bridged = device.value("nictype").is_none_or(|nictype| nictype == "bridged");
        if let Some(bridge) = state.get(&key).filter(|network| is_bridged && network.spec.text("type") == "bridge") {
            for field in SUBNET_KEYS {
                let Some(why) = address_fault(device, field, &bridge.spec.config()) else { continue };
                let address = device.value(field).unwrap_or_default();
                let text = format!("{user} would have the address {address} on {key}, {why}");
                self.faults.insert(text, "remove that address");
            }
        }
        self.needs.insert(key);
    }

    fn add_network(&mut self, network: &Object) {
        let (shared, variant) = (network.spec.config(), network.spec.text("type"));
        if variant == "bridge" {
            self.uses.extend(subnets(&shared).map(ExclusiveUse::Subnet));
        }
        for (member, placement) in &network.placements {
            let config = shared.overlaid(&placement.config);
            let mut interfaces = Vec::new();
            if let Some(parent) = config.value("parent").filter(|_| variant == "physical") {
                interfaces.push(config.value("vlan").map_or(parent.to_owned(), |vlan| format!("{parent}.{vlan}")));
            }
            let ports = config.value("bridge.external_interfaces").into_iter().flat_map(|list| list.split(','));
            interfaces.extend(ports.map(|port| port.trim().to_owned()));
            let of_host = |name: String| ExclusiveUse::OfHost(Some(member.clone()), format!("the interface {name}"));
            self.uses.extend(interfaces.into_iter().map(of_host));
        }
    }

    /// A server checks the forwards of a bridge whenever that changes.
    fn add_forward(&mut self, forward: &Object, state: &ClusterState) {
        let (_, address) = crate::paths::names(&forward.key);
        self.uses.insert(ExclusiveUse::OfHost(forward.key.location.clone(), format!("the listen address {address}")));
        let bridges = self.needs.iter().filter_map(|need| state.get(need));
        for bridge in bridges.filter(|network| network.spec.text("type") == "bridge") {
            for target in stray_targets(forward, &bridge.spec.config()) {
                let text = format!("{} would lead to {target}, outside of the subnet of {}", forward.key, bridge.key);
                self.faults.insert(text, "remove that forward");
            }
        }
    }
}

/// The targets of a forward that are outside of the subnets of a bridge with this configuration.
pub fn stray_targets(forward: &Object, bridge: &Config) -> Vec<IpAddr> {
    let ports = forward.spec.0.get("ports").and_then(|ports| ports.as_array()).into_iter().flatten();
    let of_ports = ports.filter_map(|port| port[TARGET_ADDRESS].as_str());
    let of_rest = forward.spec.config_entries().filter(|(name, _)| *name == TARGET_ADDRESS).map(|(_, target)| target);
    let targets = of_ports.chain(of_rest).filter_map(|target| target.parse().ok());
    targets.filter(|target| !subnets(bridge).any(|subnet| subnet.contains(*target))).collect()
}

/// Why an interface cannot have its address of one family on a bridge with this configuration.
pub fn address_fault(device: &Config, field: &str, bridge: &Config) -> Option<&'static str> {
    let address: IpAddr = device.value(field)?.parse().ok()?;
    let family = field.split('.').next().unwrap_or_default();
    let flag = |config: &Config, name: String| config.value(&name).and_then(read_bool);
    // A filter needs no DHCP, and without DHCP a server does not compare the subnet.
    let is_filtered = flag(device, format!("security.{family}_filtering")) == Some(true);
    let subnet = bridge.value(field).and_then(|subnet| subnet.parse::<Cidr>().ok());
    let has_dhcp = flag(bridge, format!("{family}.dhcp")) != Some(false)
        && (address.is_ipv4() || flag(bridge, "ipv6.dhcp.stateful".to_owned()) == Some(true));
    match subnet {
        None if bridge.value(field) == Some("auto") => None,
        Some(subnet) if has_dhcp => (!subnet.contains(address)).then_some("outside of its subnet"),
        _ if is_filtered => None,
        Some(_) => Some("which assigns none by DHCP"),
        None => Some("which has no such subnet"),
    }
}

/// The addresses at which the DNS server of a bridge listens. No two can listen at one.
pub fn served_addresses(network: &Object) -> Vec<String> {
    if network.key.kind.as_str() != Network::KIND || network.spec.text("type") != "bridge" {
        return Vec::new();
    }
    let config = network.spec.config();
    let subnets = SUBNET_KEYS.iter().filter_map(|field| config.value(field)?.parse::<Cidr>().ok());
    subnets.filter(|_| config.value("dns.mode") != Some("none")).map(|subnet| subnet.address.to_string()).collect()
}

/// The name of a zone's record, which LXD 5.0.2 allows only once in all zones.
pub fn record_name(key: &Key) -> Option<ExclusiveUse> {
    let is_record = key.kind.as_str() == ZoneRecord::KIND;
    is_record.then(|| ExclusiveUse::OfHost(None, format!("the record name {}", crate::paths::names(key).1)))
}

/// The subnets of a bridge.
pub fn subnets(bridge: &Config) -> impl Iterator<Item = Cidr> {
    SUBNET_KEYS.iter().filter_map(|field| Some(bridge.value(field)?.parse::<Cidr>().ok()?.subnet()))
}

pub fn project_config(project: &ProjectName, state: &ClusterState) -> Option<Config> {
    Some(state.get(&Project::key(project.as_str()))?.spec.config())
}

fn member_of(instance: &Object) -> Option<MemberName> {
    instance.assigned().next().map(|(member, _)| member.clone())
}
