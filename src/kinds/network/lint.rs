//! What LXD accepts in a network without an effect: keys of a disabled feature, and a gateway that no client can reach.

use crate::declared_object::DeclaredObject;
use crate::registry::Spot;
use crate::tables::value::read_bool;
use seedbed_host::Cidr;
use seedbed_model::{Code, Config, Finding, Place};

/// Keys that have no effect without DHCP.
const OF_DHCP: [&str; 4] = ["dhcp.ranges", "dhcp.expiry", "dhcp.gateway", "dhcp.routes"];

/// All findings of these rules.
pub fn lint(network: &dyn DeclaredObject) -> Vec<Finding> {
    let config = network.spec().config();
    let families = ["ipv4", "ipv6"].into_iter();
    let mut findings: Vec<Finding> = families.filter_map(|family| ineffective_keys(network, &config, family)).collect();
    let gateway = config.value("ipv4.dhcp.gateway").zip(config.value("ipv4.address"));
    if let Some((gateway, address)) = gateway.filter(|(gateway, address)| is_within(gateway, address) == Some(false)) {
        let message =
            format!("clients in {address} cannot reach the gateway `{gateway}`: it is outside of their subnet");
        findings.push(Code::OutsideSubnet.warning(message).at(at_key(network, "ipv4.dhcp.gateway")));
    }
    findings.extend(defaults_without_acl(network, &config));
    findings.extend(["ipv4", "ipv6"].into_iter().filter_map(|family| routers_outside_uplink(network, &config, family)));
    findings
}

/// A server stores such ranges of a physical network, and fails at the first OVN network on it.
fn routers_outside_uplink(network: &dyn DeclaredObject, config: &Config, family: &str) -> Option<Finding> {
    let key = format!("{family}.ovn.ranges");
    let subnet = config.value(&format!("{family}.gateway"))?;
    let mut ends = config.value(&key)?.split([',', '-']).map(str::trim);
    // An IPv6 range may leave out the prefix of its subnet.
    let outside = ends.find(|end| !end.starts_with("::") && is_within(end, subnet) == Some(false))?;
    let message = format!("OVN routers cannot use `{outside}`: it is outside of the subnet of the gateway {subnet}");
    Some(Code::OutsideSubnet.warning(message).at(at_key(network, &key)))
}

/// On OVN, the interfaces may name the ACLs.
fn defaults_without_acl(network: &dyn DeclaredObject, config: &Config) -> Option<Finding> {
    let key = config.keys().find(|key| key.starts_with("security.acls.default.") && config.value(key).is_some())?;
    (config.value("security.acls").is_none() && ["", "bridge"].contains(&network.spec().text("type"))).then(|| {
        let finding = Code::IgnoredKey.warning(format!("`{key}` filters nothing without `security.acls`"));
        finding.at(at_key(network, key)).helping("name an ACL there; one without rules is enough")
    })
}

// One finding for each disabled feature, however many keys depend on it.
fn ineffective_keys(network: &dyn DeclaredObject, config: &Config, family: &str) -> Option<Finding> {
    let own = |key: &String| key.strip_prefix(family).and_then(|rest| rest.strip_prefix('.')).map(str::to_owned);
    let is_enabled = |value: &str| read_bool(value) != Some(false) && !value.is_empty();
    let is_off = |key: &str| config.value(&format!("{family}.{key}")).and_then(read_bool) == Some(false);
    let (switch, wanted): (&str, fn(&str) -> bool) = match () {
        () if config.value(&format!("{family}.address")) == Some("none") => ("address: none", |key| key != "address"),
        () if is_off("dhcp") => ("dhcp: false", |key| OF_DHCP.contains(&key)),
        () => return None,
    };
    let ineffective_keys = config.iter().filter(|(_, value)| is_enabled(value)).map(|(key, _)| key);
    let ineffective_keys: Vec<String> =
        ineffective_keys.filter(|key| own(key).is_some_and(|rest| wanted(&rest))).cloned().collect();
    let (first, others) = ineffective_keys.split_first()?;
    let message = format!("`{first}` has no effect with `{family}.{switch}`");
    let finding = Code::DisabledKey.warning(message).at(at_key(network, first));
    Some(others.iter().fold(finding, |finding, key| finding.with(at_key(network, key), "nor this")))
}

fn at_key(network: &dyn DeclaredObject, key: &str) -> Place {
    network.place(&["config", key], Spot::Key)
}

/// Whether an address is in a subnet; `None` when either is invalid, which other rules report.
fn is_within(address: &str, subnet: &str) -> Option<bool> {
    Some(subnet.parse::<Cidr>().ok()?.contains(address.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_in_a_subnet_or_not_and_mistakes_are_in_none() {
        assert_eq!(is_within("10.0.0.9", "10.0.0.1/24"), Some(true));
        assert_eq!(is_within("10.0.1.9", "10.0.0.1/24"), Some(false));
        for wrong in ["auto", "10.0.0.1/33", "10.0.0.1"] {
            assert_eq!(is_within("10.0.0.1", wrong), None, "{wrong}");
        }
    }
}
