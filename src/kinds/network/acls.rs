//! The ACLs of a bridge, as one filter. Pure.

use super::settings::{Settings, Wrong};
use crate::acl_rule::{self, verdict};
use crate::registry::Inputs;
use seedbed_host::AclEntry;
use seedbed_model::{Code, Key};

pub use crate::acl_rule::ACLS;

/// The ACLs that a network names.
pub fn named(network: &Key, settings: Settings<'_>) -> Vec<Key> {
    settings.list(ACLS).map(|name| Key::in_project("network-acl", &network.project, name)).collect()
}

/// The [rules](acl_rule::entries) of a bridge.
pub fn entries(network: &Key, settings: Settings<'_>, inputs: &Inputs) -> Result<Vec<AclEntry>, Wrong> {
    let acls = named(network, settings);
    if acls.is_empty() {
        return Ok(Vec::new());
    }
    let defaults = [default(&network.name, settings, "ingress")?, default(&network.name, settings, "egress")?];
    let wrong = |message| Wrong { code: Code::InvalidAclRule, key: ACLS.to_owned(), message };
    acl_rule::entries(&acls, &network.name, inputs, defaults).map_err(wrong)
}

/// The rule for packets that no other rule matches.
pub fn default(bridge: &str, settings: Settings<'_>, direction: &str) -> Result<AclEntry, Wrong> {
    let key = |name: &str| format!("{ACLS}.default.{direction}.{name}");
    if settings.list(&key("action")).any(|action| action == "allow-stateless") {
        return Err(Wrong {
            code: Code::UnsupportedInNetwork,
            key: key("action"),
            message: "bridges are stateful: use allow".to_owned(),
        });
    }
    Ok(AclEntry {
        is_ingress: direction == "ingress",
        verdict: settings.among(&key("action"), &["allow", "reject", "drop"])?.and_then(verdict).unwrap_or_default(),
        log: settings.flag(&key("logged"), false).then(|| format!("{bridge}-{direction}")),
        ..AclEntry::default()
    })
}
