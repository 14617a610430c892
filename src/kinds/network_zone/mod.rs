//! Network zones: DNS zones that a server fills with the instances of its networks.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Handling, KindNames, Problem, Resource, Scope, UnknownFields, lenient};
use super::unsupported::{ONLY_ON_LXD, only_on_lxd};
use seedbed_model::{Config, Key, MemberName, PlacementPolicy};

/// One zone. Its name is its domain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "network-zone")]
pub struct NetworkZoneSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Its name servers, and the peers that may transfer it.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The kind.
pub struct NetworkZone;

impl Resource for NetworkZone {
    type Spec = NetworkZoneSpec;

    const WORDS: KindNames = KindNames {
        kind: "network-zone",
        section: "network_zones",
        collection: "network-zones",
        noun: "network zone",
        spoken: "network zone",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const SCOPE: Scope = Scope::Project { feature: "features.networks.zones" };
    const HANDLING: Handling = ONLY_ON_LXD;

    fn entities(&self, _: &NetworkZoneSpec) -> Vec<&'static str> {
        vec!["network-zone"]
    }

    fn check(&self, key: &Key, _: &NetworkZoneSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        only_on_lxd(key)
    }
}
