//! Network integrations of Incus: the connection to the OVN interconnection databases of several clusters.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Handling, KindNames, Problem, Resource, UnknownFields, lenient};
use super::unsupported::{ONLY_ON_LXD, only_on_lxd};
use seedbed_model::{Config, Key, MemberName, PlacementPolicy};

/// One integration.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "network-integration")]
pub struct NetworkIntegrationSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Its type.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    #[serde(rename = "type")]
    #[schemars(extend("enum" = ["ovn"], "default" = "ovn"))]
    pub integration_type: String,
    /// The `ovn.*` keys, and `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The kind.
pub struct NetworkIntegration;

impl Resource for NetworkIntegration {
    type Spec = NetworkIntegrationSpec;

    const WORDS: KindNames = KindNames {
        kind: "network-integration",
        section: "network_integrations",
        collection: "network-integrations",
        noun: "network integration",
        spoken: "network integration",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const HANDLING: Handling = ONLY_ON_LXD;

    fn entities(&self, _: &NetworkIntegrationSpec) -> Vec<&'static str> {
        vec!["network-integration"]
    }

    fn check(&self, key: &Key, _: &NetworkIntegrationSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        only_on_lxd(key)
    }
}
