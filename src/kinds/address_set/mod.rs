//! Address sets of Incus: lists of addresses that the rules of ACLs name as `$NAME`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::ranges::addresses;
use super::registry::{Handling, KindNames, Problem, Resource, Scope, UnknownFields, lenient};
use super::tables::form::Base;
use super::unsupported::{ONLY_ON_LXD, only_on_lxd};
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy};

/// One address set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "network-address-set")]
pub struct AddressSetSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Addresses, subnets and ranges.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub addresses: Vec<String>,
    /// `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The kind.
pub struct AddressSet;

impl Resource for AddressSet {
    type Spec = AddressSetSpec;

    const WORDS: KindNames = KindNames {
        kind: "network-address-set",
        section: "network_address_sets",
        collection: "network-address-sets",
        noun: "network address-set",
        spoken: "address set",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const SCOPE: Scope = Scope::Project { feature: "features.networks" };
    const HANDLING: Handling = ONLY_ON_LXD;

    fn entities(&self, _: &AddressSetSpec) -> Vec<&'static str> {
        vec!["network-address-set"]
    }

    fn check(&self, key: &Key, spec: &AddressSetSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = only_on_lxd(key);
        for (position, address) in spec.addresses.iter().enumerate() {
            let text = if spec.addresses[..position].contains(address) {
                format!("`{address}` is in the set twice")
            } else if addresses(address).is_none() && !Base::Mac.fits(address) {
                format!("`{address}` is not an address, range or subnet")
            } else {
                continue;
            };
            problems.push(Problem::in_value(Code::WrongValueType, &["addresses", &position.to_string()], text));
        }
        problems
    }
}
