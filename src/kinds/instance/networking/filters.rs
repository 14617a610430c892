//! The filter of a bridged interface: its ACLs, and the addresses that it may send with. Pure.

use super::interfaces::is_bridged;
use super::traffic::Fault;
use crate::acl_rule::{self, ACLS};
use crate::device;
use crate::instance::InstanceSpec;
use crate::instance::expand::expand;
use crate::registry::Inputs;
use crate::tables::value::read_bool;
use seedbed_host::{AclEntry, AclVerdict, Nic, NicFilter};
use seedbed_model::{Config, Key};

/// The ACLs that the interfaces of an instance name. `found` has its profiles.
pub fn acls(key: &Key, spec: &InstanceSpec, found: &Inputs) -> Vec<Key> {
    let devices = expand(spec, found).devices;
    devices.values().filter(|nic| is_bridged(nic)).flat_map(|nic| device::acls(&key.project, nic)).collect()
}

/// The filter of a [resolved](super::interfaces::resolved) interface; `None` when it asks for none.
pub fn filter(instance: &Key, device: &Config, nic: &Nic, inputs: &Inputs) -> Result<Option<NicFilter>, Fault> {
    let is_on = |key: &str| device.value(key).and_then(read_bool) == Some(true);
    let address = |key: &str| device.value(key).unwrap_or_default();
    let (acls, prefix) = (device::acls(&instance.project, device), format!("{:.24}-{}", instance.name, nic.host_name));
    let default = |direction: &str| {
        let action = device.value(&format!("{ACLS}.default.{direction}.action"));
        AclEntry {
            is_ingress: direction == "ingress",
            verdict: action.and_then(acl_rule::verdict).unwrap_or(AclVerdict::Drop),
            log: is_on(&format!("{ACLS}.default.{direction}.logged")).then(|| format!("{prefix}-{direction}")),
            ..AclEntry::default()
        }
    };
    let rules =
        acl_rule::entries(&acls, &prefix, inputs, ["ingress", "egress"].map(default)).map_err(|why| (ACLS, why))?;
    let filter = NicFilter {
        nic: nic.clone(),
        filters_mac: is_on("security.mac_filtering"),
        ipv4: is_on("security.ipv4_filtering").then(|| address("ipv4.address").parse().into_iter().collect()),
        ipv6: is_on("security.ipv6_filtering").then(|| address("ipv6.address").parse().into_iter().collect()),
        rules,
    };
    let has_effect = filter.filters_mac || filter.ipv4.is_some() || filter.ipv6.is_some() || !filter.rules.is_empty();
    Ok((has_effect && is_bridged(device)).then_some(filter))
}
