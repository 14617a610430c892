//! Load balancers of OVN networks: ports of an address that lead to several instances.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::listen_address;
use super::registry::{Handling, KindNames, Need, Parent, Problem, Resource, Scope, UnknownFields, lenient};
use super::unsupported::{ONLY_ON_LXD, only_on_lxd};
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy};

const PARENT: Parent = Parent { field: "network", separator: "/load-balancers/" };

/// One load balancer. Its name is the address that it listens on, with `-` for each `:`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "network-load-balancer")]
pub struct LoadBalancerSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The targets.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub backends: Vec<BalancerBackend>,
    /// The ports that it listens on.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<BalancedPort>,
    /// Health checks, and `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// One target.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "balancer-backend")]
pub struct BalancerBackend {
    /// Its name, for `target_backend`.
    pub name: String,
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Its address.
    pub target_address: String,
    /// Its ports; those that the load balancer listens on when it is left out.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub target_port: String,
}

/// Ports with the same targets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "balanced-port")]
pub struct BalancedPort {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The protocol.
    #[schemars(extend("enum" = ["tcp", "udp"]))]
    pub protocol: String,
    /// Ports and ranges of ports, separated by commas.
    pub listen_port: String,
    /// The names of its backends.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub target_backend: Vec<String>,
    /// A pool of instances in place of backends. Only LXD 6.9 and later have it.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub target_pool: String,
}

/// The kind.
pub struct LoadBalancer;

impl Resource for LoadBalancer {
    type Spec = LoadBalancerSpec;

    const WORDS: KindNames = KindNames {
        kind: "network-load-balancer",
        section: "network_load_balancers",
        collection: "network-load-balancers",
        noun: "network load-balancer",
        spoken: "load balancer",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Record;
    const SCOPE: Scope = Scope::Project { feature: "features.networks" };
    const NAMES: &'static [&'static str] = &["network"];
    const HANDLING: Handling = Handling { parent: Some(PARENT), ..ONLY_ON_LXD };

    fn entities(&self, _: &LoadBalancerSpec) -> Vec<&'static str> {
        vec!["network-load-balancer"]
    }

    fn check(&self, key: &Key, spec: &LoadBalancerSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let aimless = spec.ports.iter().position(|port| port.target_backend.is_empty() == port.target_pool.is_empty());
        let aimless = aimless.map(|at| {
            let text = "a port needs either `target_backend` or `target_pool`";
            Problem::in_value(Code::MissingField, &["ports", &at.to_string()], text)
        });
        only_on_lxd(key).into_iter().chain(listen_address::problem(&PARENT, key)).chain(aimless).collect()
    }

    fn needs(&self, key: &Key, _: &LoadBalancerSpec) -> Vec<Need> {
        PARENT.need(key, "network").into_iter().collect()
    }
}
