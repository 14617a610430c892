//! Network ACLs: firewall rules that networks and interfaces name in `security.acls`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Handling, KindNames, Problem, Resource, Scope, UnknownFields, lenient};
use super::unsupported::{ONLY_ON_LXD, only_on_lxd};
use seedbed_model::{Config, Key, MemberName, PlacementPolicy};

/// One ACL.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "network-acl")]
pub struct NetworkAclSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The rules for packets to an instance.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub ingress: Vec<AclRule>,
    /// The rules for packets from an instance.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub egress: Vec<AclRule>,
    /// `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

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
    /// The same for the destination.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub destination: String,
    /// The protocol.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    #[schemars(extend("enum" = ["", "icmp4", "icmp6", "tcp", "udp"]))]
    pub protocol: String,
    /// Ports and ranges of ports, separated by commas.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub source_port: String,
    /// The same for the destination.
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

/// The kind.
pub struct NetworkAcl;

impl Resource for NetworkAcl {
    type Spec = NetworkAclSpec;

    const WORDS: KindNames = KindNames {
        kind: "network-acl",
        section: "network_acls",
        collection: "network-acls",
        noun: "network acl",
        spoken: "network ACL",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const SCOPE: Scope = Scope::Project { feature: "features.networks" };
    const HANDLING: Handling = ONLY_ON_LXD;

    fn entities(&self, _: &NetworkAclSpec) -> Vec<&'static str> {
        vec!["network-acl"]
    }

    fn check(&self, key: &Key, _: &NetworkAclSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        only_on_lxd(key)
    }
}
