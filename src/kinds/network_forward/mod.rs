//! Network forwards: ports of an address that lead to instances. On a bridge, a forward belongs to one member.

mod actuator;
mod check;

use std::collections::BTreeMap;
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::listen_address;
use super::registry::{
    AnyActuator, Handling, KindNames, Need, OtherObjects, Parent, Problem, Resource, Routes, Scope, UnknownFields,
    lenient,
};
use crate::{MemberAddress, ObjectChange, ValueChange};
use seedbed_model::{Config, Key, MemberName, PlacementPolicy, Spec};

const PARENT: Parent = Parent { field: "network", separator: "/forwards/" };

/// One forward. Its name is the address that it listens on, with `-` for each `:`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "network-forward")]
pub struct NetworkForwardSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The ports with a target of their own.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<ForwardedPort>,
    /// `target_address` for all other ports, `target_instance`, and `user.*` keys.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// Ports with one target.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "forwarded-port")]
pub struct ForwardedPort {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The protocol.
    #[schemars(extend("enum" = ["tcp", "udp"]))]
    pub protocol: String,
    /// Ports and ranges of ports, separated by commas.
    pub listen_port: String,
    /// The address that they lead to.
    pub target_address: String,
    /// The ports there; the same ones when it is left out.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub target_port: String,
    /// Whether the source address is translated too. Only Incus has it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub snat: bool,
}

/// The kind.
pub struct NetworkForward;

impl NetworkForward {
    /// The name of the forward of an address on a network.
    pub fn name(network: &str, listen: IpAddr) -> String {
        format!("{network}{}{}", PARENT.separator, listen_address::name_of(&listen.to_string()))
    }

    /// The network and the listen address of a forward.
    pub fn split(key: &Key) -> Option<(&str, IpAddr)> {
        let (network, name) = PARENT.split(key)?;
        Some((network, listen_address::address_of(name).parse().ok()?))
    }
}

impl Resource for NetworkForward {
    type Spec = NetworkForwardSpec;

    const WORDS: KindNames = KindNames {
        kind: "network-forward",
        section: "network_forwards",
        collection: "network-forwards",
        noun: "network forward",
        spoken: "network forward",
    };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Fixed;
    const SCOPE: Scope = Scope::Project { feature: "features.networks" };
    const NAMES: &'static [&'static str] = &["network"];
    const READS: &'static [&'static str] = &["network-forward", "member"];
    const HANDLING: Handling = Handling { parent: Some(PARENT), routes: Routes::Own, ..Handling::USUAL };

    fn entities(&self, _: &NetworkForwardSpec) -> Vec<&'static str> {
        vec!["network-forward"]
    }

    fn check(&self, key: &Key, spec: &NetworkForwardSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let own = listen_address::problem(&PARENT, key).or_else(|| check::rules(key, spec).err());
        own.into_iter().chain(crate::replication::check(&spec.config)).collect()
    }

    fn check_with_others(&self, key: &Key, spec: &Spec, others: &mut dyn OtherObjects) -> Vec<Problem> {
        spec.read().map(|spec| check::with_others(key, &spec, others.state())).unwrap_or_default()
    }

    fn cuts_off(&self, change: &ObjectChange<'_>, _: &[MemberAddress<'_>]) -> Vec<String> {
        let is_new =
            |it: &&ValueChange<'_>| check::takes_ssh(it.name, it.after) && !check::takes_ssh(it.name, it.before);
        let listen = change.shared.iter().find(is_new).and(Self::split(change.key));
        listen
            .map(|(_, listen)| format!("it takes port 22 of {listen}, and so SSH if that is an address of a member"))
            .into_iter()
            .collect()
    }

    fn shown(&self) -> Vec<(&'static str, Value)> {
        vec![("ports", json!([]))]
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&actuator::ForwardActuator)
    }

    fn needs(&self, key: &Key, _: &NetworkForwardSpec) -> Vec<Need> {
        PARENT.need(key, "network").into_iter().collect()
    }
}
