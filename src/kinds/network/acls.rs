//! The ACLs of a bridge, as one filter. Pure.

use serde::Deserialize;

use super::settings::{Settings, Wrong};
use crate::acl_rule::{AclRule, verdict};
use crate::registry::{Inputs, lenient};
use seedbed_host::AclEntry;
use seedbed_model::{Code, Key};

/// The key that names them.
pub const ACLS: &str = "security.acls";

#[derive(Deserialize)]
struct RuleLists {
    #[serde(default, deserialize_with = "lenient")]
    ingress: Vec<AclRule>,
    #[serde(default, deserialize_with = "lenient")]
    egress: Vec<AclRule>,
}

/// The ACLs that a network names.
pub fn named(network: &Key, settings: Settings<'_>) -> Vec<Key> {
    settings.list(ACLS).map(|name| Key::in_project("network-acl", &network.project, name)).collect()
}

/// The rules in LXD's order: all that drop, all that reject, all that allow, then the default of each direction. Empty for a
/// bridge without ACLs. While one of them is missing, every packet is rejected.
pub fn entries(network: &Key, settings: Settings<'_>, inputs: &Inputs) -> Result<Vec<AclEntry>, Wrong> {
    let (acls, mut entries) = (named(network, settings), Vec::new());
    for acl in &acls {
        let wrong = |message: String| Wrong {
            code: Code::InvalidAclRule,
            key: ACLS.to_owned(),
            message: format!("{acl}: {message}"),
        };
        // A host checks a bridge before the ACLs of the same apply are stored, and before it has joined.
        let Some(content) = inputs.get(acl) else {
            return Ok([true, false].map(|is_ingress| AclEntry { is_ingress, ..AclEntry::default() }).to_vec());
        };
        let lists: RuleLists = content.spec.read().map_err(|cause| wrong(cause.to_string()))?;
        for (direction, rules) in [("ingress", lists.ingress), ("egress", lists.egress)] {
            for (position, rule) in rules.iter().enumerate().filter(|(_, rule)| rule.state != "disabled") {
                let log = (rule.state == "logged")
                    .then(|| format!("{}-{}-{direction}-{}", network.name, acl.name, position + 1));
                let entry = rule.entry().map_err(|fault| wrong(fault.message))?;
                entries.push(AclEntry { is_ingress: direction == "ingress", log, ..entry });
            }
        }
    }
    entries.sort_by_key(|entry| entry.verdict);
    for direction in ["ingress", "egress"].into_iter().filter(|_| !acls.is_empty()) {
        entries.push(default(&network.name, settings, direction)?);
    }
    Ok(entries)
}

/// The rule for packets that no other rule matches.
pub fn default(bridge: &str, settings: Settings<'_>, direction: &str) -> Result<AclEntry, Wrong> {
    let key = |name: &str| format!("{ACLS}.default.{direction}.{name}");
    if settings.list(&key("action")).any(|action| action == "allow-stateless") {
        return Err(Wrong {
            code: Code::UnsupportedInNetwork,
            key: key("action"),
            message: "bridges keep state: use allow".to_owned(),
        });
    }
    Ok(AclEntry {
        is_ingress: direction == "ingress",
        verdict: settings.among(&key("action"), &["allow", "reject", "drop"])?.and_then(verdict).unwrap_or_default(),
        log: settings.flag(&key("logged"), false).then(|| format!("{bridge}-{direction}")),
        ..AclEntry::default()
    })
}
