//! Peers of OVN networks: `network-peer/front/peers/to-back`. A peering needs a peer on each of its two networks.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{Handling, KindNames, Need, Parent, Problem, Resource, Scope, UnknownFields, lenient};
use super::unsupported::{ONLY_ON_LXD, only_on_lxd};
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy};

const INTEGRATION: &str = "network-integration";
const PARENT: Parent = Parent { field: "network", separator: "/peers/" };

/// One side of a peering.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "network-peer")]
pub struct NetworkPeerSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The other network.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub target_network: String,
    /// The project of the other network; the peer's own when it is left out.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub target_project: String,
    /// The network integration that leads to another cluster, in place of `target_network`. Only Incus has it.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub target_integration: String,
    /// `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The kind.
pub struct NetworkPeer;

impl Resource for NetworkPeer {
    type Spec = NetworkPeerSpec;

    const WORDS: KindNames = KindNames {
        kind: "network-peer",
        section: "network_peers",
        collection: "network-peers",
        noun: "network peer",
        spoken: "network peer",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const SCOPE: Scope = Scope::Project { feature: "features.networks" };
    const NAMES: &'static [&'static str] = &["network", INTEGRATION];
    const HANDLING: Handling = Handling { parent: Some(PARENT), ..ONLY_ON_LXD };

    fn entities(&self, _: &NetworkPeerSpec) -> Vec<&'static str> {
        vec!["network-peer"]
    }

    fn check(&self, key: &Key, spec: &NetworkPeerSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let mut problems = only_on_lxd(key);
        if spec.target_network.is_empty() == spec.target_integration.is_empty() {
            let text = "a peer needs either `target_network` or `target_integration`";
            problems.push(Problem::in_value(Code::MissingField, &["name"], text));
        }
        problems
    }

    // A server accepts a peer before its target network exists.
    fn needs(&self, key: &Key, spec: &NetworkPeerSpec) -> Vec<Need> {
        let mut needs = Vec::from_iter(PARENT.need(key, "network"));
        if !spec.target_integration.is_empty() {
            needs.push(Need::required(Key::new(INTEGRATION, &spec.target_integration), &["target_integration"]));
        }
        needs
    }

    fn edit(&self, old: &NetworkPeerSpec, new: &NetworkPeerSpec) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (field, before, after) in [
            ("target_network", &old.target_network, &new.target_network),
            ("target_project", &old.target_project, &new.target_project),
            ("target_integration", &old.target_integration, &new.target_integration),
        ] {
            if before != after {
                let problem =
                    Problem::in_value(Code::ImpossibleChange, &[field], format!("`{field}` cannot be changed"));
                problems.push(problem.helping("declare a peer of another name, and prune this one"));
            }
        }
        problems
    }
}
