//! Table-driven tests of networks: checks, choices, desired configuration and steps.

mod checks;
mod choices;
mod converging;
mod desired_bridges;
mod steps;

use super::NetworkSpec;
use crate::registry::Local;
use seedbed_host::Cidr;
use seedbed_model::{Config, Key, Revision};

fn spec(pairs: &[(&str, &str)]) -> NetworkSpec {
    NetworkSpec { config: pairs.iter().copied().collect(), ..NetworkSpec::default() }
}

fn local(pairs: &[(&str, &str)]) -> Local<NetworkSpec> {
    Local {
        key: Key::new("network", "br0"),
        uid: Revision(7),
        member: "m1".into(),
        spec: spec(pairs),
        config: Config::default(),
        known: false,
        declared: None,
        inputs: Default::default(),
    }
}

fn cidr(text: &str) -> Cidr {
    text.parse().expect("an address with a prefix")
}

const NAT: &[(&str, &str)] = &[("ipv4.address", "10.1.2.1/24"), ("ipv4.nat", "true"), ("ipv6.address", "none")];
const NONE: &[(&str, &str)] = &[("ipv4.address", "none"), ("ipv6.address", "none")];
