//! Records that users add to a network zone: `network-zone-record/example.org/records/www`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Handling, KindNames, Need, Parent, Problem, Resource, Scope, UnknownFields, lenient};
use super::unsupported::{ONLY_ON_LXD, only_on_lxd};
use seedbed_model::{Config, Key, MemberName, PlacementPolicy};

const PARENT: Parent = Parent { field: "zone", separator: "/records/" };

/// The entries of one name in a zone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "network-zone-record")]
pub struct ZoneRecordSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Its DNS records.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<ZoneEntry>,
    /// `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// One DNS record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "zone-entry")]
pub struct ZoneEntry {
    /// Its type, such as `A` or `TXT`.
    #[serde(rename = "type")]
    pub record_type: String,
    /// Its value.
    pub value: String,
    /// How many seconds it may be cached; 300 when it is left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl: Option<u64>,
}

/// The kind.
pub struct ZoneRecord;

impl Resource for ZoneRecord {
    type Spec = ZoneRecordSpec;

    const WORDS: KindNames = KindNames {
        kind: "network-zone-record",
        section: "network_zone_records",
        collection: "network-zone-records",
        noun: "network zone record",
        spoken: "zone record",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const SCOPE: Scope = Scope::Project { feature: "features.networks.zones" };
    const NAMES: &'static [&'static str] = &["network-zone"];
    const HANDLING: Handling = Handling { parent: Some(PARENT), ..ONLY_ON_LXD };

    fn entities(&self, _: &ZoneRecordSpec) -> Vec<&'static str> {
        vec!["network-zone-record"]
    }

    fn check(&self, key: &Key, _: &ZoneRecordSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        only_on_lxd(key)
    }

    fn needs(&self, key: &Key, _: &ZoneRecordSpec) -> Vec<Need> {
        PARENT.need(key, "network-zone").into_iter().collect()
    }
}
