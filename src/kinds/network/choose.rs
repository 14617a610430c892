//! Chooses subnets and NAT for a new bridge that leaves them open.

use super::settings::{Settings, of};
use super::{NetworkSpec, NetworkType, fan};
use crate::registry::{Completion, Rng};
use seedbed_host::{Cidr, Family};
use seedbed_model::{ClusterState, Config, Key};

const THROWS_MAX: u32 = 10_000;

/// The keys that are chosen, with the value that their absence from a stored bridge stands for: no address.
pub const ABSENT: [(&str, &str); 2] = [("ipv4.address", NONE), ("ipv6.address", NONE)];

const NONE: &str = "none";
const FAN_NAT: &str = "ipv4.nat";

/// Whether the system chooses values for such a network.
pub fn chooses(spec: &NetworkSpec) -> bool {
    spec.kind == NetworkType::Bridge && !fan::is_fan(&spec.config)
}

/// Fills in addresses that are missing or `auto`, and enables NAT for chosen subnets.
pub fn complete(spec: &mut NetworkSpec, with: &mut Completion<'_>) {
    if fan::is_fan(&spec.config) {
        return complete_fan(spec, with);
    }
    if !chooses(spec) {
        return;
    }
    for family in [Family::V4, Family::V6] {
        let key = of(family, "address");
        if !is_left_open(&spec.config, &key) {
            continue;
        }
        // A bridge that routes a subnet without NAT goes on doing so, unless `auto` asks for the defaults.
        let nat = of(family, "nat");
        let is_routed = spec.config.value(&key).is_none() && held(with, &key).is_some() && held(with, &nat).is_none();
        let chosen = held(with, &key).or_else(|| {
            let taken = taken(with.key, with.around.state());
            free(family, with.rng, &taken).map(|address| address.to_string())
        });
        if let Some(address) = chosen {
            spec.config.insert(key, address);
            if !is_routed {
                spec.config.entry(nat).or_insert_with(|| "true".to_owned());
            }
        }
    }
}

/// The underlay stays `auto` while no subnet has all members: each then uses the subnet of its first interface.
fn complete_fan(spec: &mut NetworkSpec, with: &mut Completion<'_>) {
    if is_left_open(&spec.config, fan::UNDERLAY) {
        let chosen = held(with, fan::UNDERLAY).or_else(|| {
            let members = with.around.state().of_kind(Key::MEMBER).filter_map(|it| on_wire(it.spec.text("address")));
            fan::underlay_of(&members.map(|it| it.address).collect::<Vec<_>>()).map(|subnet| subnet.to_string())
        });
        spec.config.extend(chosen.map(|subnet| (fan::UNDERLAY.to_owned(), subnet)));
    }
    spec.config.entry(FAN_NAT.to_owned()).or_insert_with(|| "true".to_owned());
}

/// The keys that were chosen for a declaration.
pub fn filled_in(declared: &NetworkSpec, held: &NetworkSpec) -> Vec<String> {
    let mut keys = Vec::new();
    if fan::is_fan(&declared.config) {
        let is_chosen = |key: &&str| is_left_open(&declared.config, key) && held.config.value(key).is_some();
        keys.extend([fan::UNDERLAY, FAN_NAT].into_iter().filter(is_chosen).map(str::to_owned));
    }
    for family in [Family::V4, Family::V6].into_iter().filter(|_| chooses(declared)) {
        let (address, nat) = (of(family, "address"), of(family, "nat"));
        let is_chosen = held.config.value(&address).is_some_and(|text| text != NONE);
        if !is_left_open(&declared.config, &address) || !is_chosen {
            continue;
        }
        if declared.config.value(&nat).is_none() && held.config.value(&nat) == Some("true") {
            keys.push(nat);
        }
        keys.push(address);
    }
    keys
}

fn is_left_open(config: &Config, address: &str) -> bool {
    matches!(config.value(address), None | Some("auto"))
}

// A chosen value is permanent, even if a manifest still declares `auto`.
fn held(with: &Completion<'_>, key: &str) -> Option<String> {
    let config = with.held?.config();
    config.value(key).filter(|text| !matches!(*text, "auto" | NONE)).map(str::to_owned)
}

/// The subnets that a new bridge must avoid: those of other networks and those of the members' addresses.
fn taken(own: &Key, state: &ClusterState) -> Vec<Cidr> {
    let others = state.of_kind("network").filter(|object| object.key != *own);
    let subnets = others.flat_map(|object| used(&object.spec.config()));
    let members = state.of_kind(Key::MEMBER).filter_map(|object| on_wire(object.spec.text("address")));
    subnets.chain(members).collect()
}

fn used(config: &Config) -> Vec<Cidr> {
    let settings = Settings(config);
    let of_family = |family| {
        let address = settings.address(family).ok().flatten();
        address.into_iter().chain(settings.routes(family).unwrap_or_default())
    };
    of_family(Family::V4).chain(of_family(Family::V6)).collect()
}

// Members report no prefix length: /24 and /64 are the most common ones.
fn on_wire(address: &str) -> Option<Cidr> {
    let address = address.parse::<std::net::SocketAddr>().ok()?.ip();
    let prefix = if address.is_ipv4() { 24 } else { 64 };
    Some(Cidr { address, prefix })
}

fn free(family: Family, rng: &mut dyn Rng, taken: &[Cidr]) -> Option<Cidr> {
    let throws = (0..THROWS_MAX).map(|_| throw(family, rng));
    throws.into_iter().find(|subnet| !taken.iter().any(|other| other.overlaps(*subnet)))
}

fn throw(family: Family, rng: &mut dyn Rng) -> Cidr {
    match family {
        Family::V4 => {
            let [second, third] = [(); 2].map(|()| u8::try_from(rng.below(256)).unwrap_or_default());
            Cidr { address: std::net::Ipv4Addr::new(10, second, third, 1).into(), prefix: 24 }
        }
        Family::V6 => {
            let [second, third, fourth] = [(); 3].map(|()| u16::try_from(rng.below(65_536)).unwrap_or_default());
            let address = std::net::Ipv6Addr::new(0xfd42, second, third, fourth, 0, 0, 0, 1);
            Cidr { address: address.into(), prefix: 64 }
        }
    }
}
