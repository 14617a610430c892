//! One rule of a network ACL, and its translation for a host. ACLs validate their rules with it, and bridges and interfaces apply them.

use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::ranges::{addresses, merged, ports};
use crate::registry::{Inputs, lenient};
use seedbed_host::{AclEntry, AclVerdict, Family, IpProtocol, IpRange};
use seedbed_model::{Code, Key};

/// The key of a network or an interface that names its ACLs.
pub const ACLS: &str = "security.acls";

/// One rule. A field that is left out matches every packet.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "acl-rule")]
pub struct AclRule {
    /// What happens to a packet that matches.
    #[schemars(extend("enum" = ["allow", "allow-stateless", "reject", "drop"]))]
    pub action: String,
    /// Whether the rule is in force, and whether its packets are logged.
    #[serde(default = "enabled")]
    #[schemars(extend("enum" = ["enabled", "disabled", "logged"]))]
    pub state: String,
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Addresses, ranges, subnets or names of ACLs, separated by commas.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub source: String,
    /// Where a packet goes: addresses, ranges, subnets or names of ACLs, separated by commas.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub destination: String,
    /// The protocol.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    #[schemars(extend("enum" = ["", "icmp4", "icmp6", "tcp", "udp"]))]
    pub protocol: String,
    /// Ports and ranges of ports, separated by commas.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub source_port: String,
    /// The destination ports and ranges of ports, separated by commas.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub destination_port: String,
    /// The number of an ICMP type.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub icmp_type: String,
    /// The number of an ICMP code.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub icmp_code: String,
}

fn enabled() -> String {
    "enabled".to_owned()
}

/// What is wrong with a rule.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RuleFault {
    /// `SB047` for what only Seedbed's bridges lack.
    pub code: Code,
    pub field: &'static str,
    pub message: String,
}

fn invalid(field: &'static str, message: impl Into<String>) -> RuleFault {
    RuleFault { code: Code::InvalidAclRule, field, message: message.into() }
}

/// The verdict for an `action`.
pub(crate) fn verdict(action: &str) -> Option<AclVerdict> {
    match action {
        "allow" => Some(AclVerdict::Allow),
        "reject" => Some(AclVerdict::Reject),
        "drop" => Some(AclVerdict::Drop),
        _ => None,
    }
}

#[derive(Deserialize)]
struct RuleLists {
    #[serde(default, deserialize_with = "lenient")]
    ingress: Vec<AclRule>,
    #[serde(default, deserialize_with = "lenient")]
    egress: Vec<AclRule>,
}

/// The rules of some ACLs in LXD's order: all that drop, all that reject, all that allow, then the default of each direction.
/// Empty without ACLs. While one of them is missing, every packet is rejected. `user` begins the prefixes in the kernel's log.
pub(crate) fn entries(
    acls: &[Key],
    user: &str,
    inputs: &Inputs,
    defaults: [AclEntry; 2],
) -> Result<Vec<AclEntry>, String> {
    let mut entries = Vec::new();
    for acl in acls {
        // A host checks a bridge before the ACLs of the same apply are stored, and before it has joined.
        let Some(content) = inputs.get(acl) else {
            return Ok([true, false].map(|is_ingress| AclEntry { is_ingress, ..AclEntry::default() }).to_vec());
        };
        let lists: RuleLists = content.spec.read().map_err(|cause| format!("{acl}: {cause}"))?;
        for (direction, rules) in [("ingress", lists.ingress), ("egress", lists.egress)] {
            for (position, rule) in rules.iter().enumerate().filter(|(_, rule)| rule.state != "disabled") {
                let log = (rule.state == "logged").then(|| format!("{user}-{}-{direction}-{}", acl.name, position + 1));
                let entry = rule.entry().map_err(|fault| format!("{acl}: {}", fault.message))?;
                entries.push(AclEntry { is_ingress: direction == "ingress", log, ..entry });
            }
        }
    }
    entries.sort_by_key(|entry| entry.verdict);
    entries.extend(defaults.into_iter().filter(|_| !acls.is_empty()));
    Ok(entries)
}

impl AclRule {
    /// The rule for a host, without its direction and its prefix in the log.
    pub(crate) fn entry(&self) -> Result<AclEntry, RuleFault> {
        if !["enabled", "disabled", "logged"].contains(&self.state.as_str()) {
            return Err(invalid("state", format!("`{}` is not one of enabled, disabled, logged", self.state)));
        }
        let protocol = match self.protocol.as_str() {
            "" => None,
            "tcp" => Some(IpProtocol::Tcp),
            "udp" => Some(IpProtocol::Udp),
            "icmp4" => Some(IpProtocol::Icmp4),
            "icmp6" => Some(IpProtocol::Icmp6),
            other => return Err(invalid("protocol", format!("`{other}` is not one of tcp, udp, icmp4, icmp6"))),
        };
        let entry = AclEntry {
            protocol,
            source_ports: merged(port_list("source_port", &self.source_port, protocol)?),
            destination_ports: merged(port_list("destination_port", &self.destination_port, protocol)?),
            icmp_type: icmp_number("icmp_type", &self.icmp_type, protocol)?,
            icmp_code: icmp_number("icmp_code", &self.icmp_code, protocol)?,
            verdict: verdict(&self.action).ok_or_else(|| self.wrong_action())?,
            source: subjects("source", &self.source, protocol)?,
            destination: subjects("destination", &self.destination, protocol)?,
            ..AclEntry::default()
        };
        let has = |side: &[IpRange], family| side.is_empty() || side.iter().any(|(it, _)| Family::of(*it) == family);
        match [Family::V4, Family::V6].into_iter().any(|it| has(&entry.source, it) && has(&entry.destination, it)) {
            true => Ok(entry),
            false => Err(invalid("destination", "the source and the destination have no address family in common")),
        }
    }

    fn wrong_action(&self) -> RuleFault {
        match self.action.as_str() {
            "allow-stateless" => {
                RuleFault { code: Code::UnsupportedInNetwork, ..invalid("action", "bridges are stateful: use allow") }
            }
            other => invalid("action", format!("`{other}` is not one of allow, reject, drop")),
        }
    }
}

fn port_list(field: &'static str, text: &str, protocol: Option<IpProtocol>) -> Result<Vec<(u16, u16)>, RuleFault> {
    match protocol {
        _ if text.is_empty() => Ok(Vec::new()),
        Some(IpProtocol::Tcp | IpProtocol::Udp) => ports(text).map_err(|message| invalid(field, message)),
        _ => Err(invalid(field, "ports need the protocol tcp or udp")),
    }
}

fn icmp_number(field: &'static str, text: &str, protocol: Option<IpProtocol>) -> Result<Option<u8>, RuleFault> {
    match protocol {
        _ if text.is_empty() => Ok(None),
        Some(IpProtocol::Icmp4 | IpProtocol::Icmp6) => {
            text.parse().map(Some).map_err(|_| invalid(field, format!("`{text}` is not a number from 0 to 255")))
        }
        _ => Err(invalid(field, "it needs the protocol icmp4 or icmp6")),
    }
}

fn subjects(field: &'static str, text: &str, protocol: Option<IpProtocol>) -> Result<Vec<IpRange>, RuleFault> {
    let is_foreign = |address: IpAddr| match protocol {
        Some(IpProtocol::Icmp4) => address.is_ipv6(),
        Some(IpProtocol::Icmp6) => address.is_ipv4(),
        _ => false,
    };
    let read = |subject: &str| match addresses(subject) {
        Some((first, _)) if is_foreign(first) => {
            Err(invalid(field, format!("`{subject}` is not of the address family of the protocol")))
        }
        Some(range) => Ok(range),
        // OVN knows the names of ACLs, `@internal` and peers; Incus also knows `$sets`.
        None if subject.starts_with(|it: char| it.is_ascii_alphabetic() || "@$#".contains(it)) => Err(RuleFault {
            code: Code::UnsupportedInNetwork,
            ..invalid(field, format!("`{subject}`: the rules of bridges take addresses, ranges and subnets, no names"))
        }),
        None => Err(invalid(field, format!("`{subject}` is not an address, range or subnet"))),
    };
    let listed = text.split(',').filter(|_| !text.is_empty());
    listed.map(|subject| read(subject.trim())).collect::<Result<_, _>>().map(merged)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_rule_that_would_match_something_else_than_it_says_is_refused() {
        for (fields, code, field) in [
            (json!({"action": "accept"}), "SB052", "action"),
            (json!({"action": "allow-stateless"}), "SB047", "action"),
            (json!({"state": "on"}), "SB052", "state"),
            (json!({"source": "web"}), "SB047", "source"),
            (json!({"source": "10.0.0.300"}), "SB052", "source"),
            (json!({"source": ","}), "SB052", "source"),
            (json!({"source": "10.0.0.9-10.0.0.1"}), "SB052", "source"),
            (json!({"source": "10.0.0.1", "destination": "fd00::/8"}), "SB052", "destination"),
            (json!({"source": "10.0.0.1", "protocol": "icmp6"}), "SB052", "source"),
            (json!({"destination_port": "22"}), "SB052", "destination_port"),
            (json!({"destination_port": "65536", "protocol": "tcp"}), "SB052", "destination_port"),
            (json!({"icmp_code": "1", "protocol": "udp"}), "SB052", "icmp_code"),
            (json!({"icmp_type": "256", "protocol": "icmp4"}), "SB052", "icmp_type"),
        ] {
            let mut rule = json!({"action": "allow"});
            rule.as_object_mut().expect("a map").extend(fields.as_object().expect("a map").clone());
            let fault = serde_json::from_value::<AclRule>(rule).expect("a rule").entry().expect_err("a fault");
            assert_eq!((fault.code.as_str(), fault.field), (code, field), "{fields}");
        }
    }
}
