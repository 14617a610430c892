//! Networks. A `bridge` is created on every member, with addresses, firewall rules and a DHCP and DNS server. The types
//! `macvlan`, `sriov` and `physical` only refer to an interface of each member.

mod acls;
mod actuator;
mod check;
mod choose;
mod desired;
mod fan;
mod lint;
mod lockout;
mod parts;
mod raw;
#[cfg(test)]
mod real_tests;
mod settings;
mod steps;
#[cfg(test)]
mod tests;
mod tunnels;

use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::declared_object::DeclaredObject;
use super::registry::{
    AnyActuator, CellFormat, Column, Completion, Handling, KindNames, MemberAddress, Need, ObjectChange, OtherObjects,
    Problem, Rename, Resource, Scope, Texts, UnknownFields, Variants, VisibilityRule, lenient,
};
use super::tables::restricted;
pub use fan::{UNDERLAY as FAN_UNDERLAY, fan_subnet_of, foreign_names, is_fan, name_space};
pub use seedbed_host::{Cidr, Family};
use seedbed_model::{Code, Config, Finding, Key, MemberName, PlacementPolicy, Spec};
pub use settings::is_domain;

/// Whether a key is that of a network, or of one of the kinds that configure networks, such as ACLs and forwards.
pub fn is_or_belongs_to_one(key: &Key) -> bool {
    key.kind.as_str().starts_with(Network::KIND)
}

/// The kind.
pub struct Network;

/// The keys that hold an address of the network with its prefix length.
const SUBNETS: [&str; 2] = ["ipv4.address", "ipv6.address"];

/// The part of a network that all members share.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "network")]
pub struct NetworkSpec {
    /// The type of the network: `bridge` (the default), `macvlan`, `sriov` or `physical`.
    #[serde(rename = "type", default, deserialize_with = "lenient")]
    #[schemars(schema_with = "types")]
    pub kind: NetworkType,
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// The configuration: `ipv4.address`, `ipv4.nat`, `bridge.mtu` …
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The type of a network.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NetworkType {
    /// A bridge on every member.
    #[default]
    #[serde(alias = "")]
    Bridge,
    /// Instances get their own interfaces on top of an interface of the member.
    Macvlan,
    /// Instances get virtual functions of an interface of the member.
    Sriov,
    /// Instances or other networks use an interface of the member directly.
    Physical,
    /// A virtual network across all members. Not supported; the type is known for a clear error message.
    Ovn,
}

impl NetworkType {
    /// Every type.
    pub const ALL: [Self; 5] = [Self::Bridge, Self::Macvlan, Self::Sriov, Self::Physical, Self::Ovn];

    /// The type in specs and in the API.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Bridge => "bridge",
            Self::Macvlan => "macvlan",
            Self::Sriov => "sriov",
            Self::Physical => "physical",
            Self::Ovn => "ovn",
        }
    }
}

// LXD's client sends an empty type for the default one.
fn types(_: &mut SchemaGenerator) -> Schema {
    let known = NetworkType::ALL.map(NetworkType::as_str);
    let names: Vec<Option<&str>> = known.into_iter().chain([""]).map(Some).chain([None]).collect();
    json_schema!({
        "description": "The type of the network. The default is bridge.",
        "type": ["string", "null"],
        "enum": names,
        "default": "bridge"
    })
}

impl Resource for Network {
    type Spec = NetworkSpec;

    const WORDS: KindNames =
        KindNames { kind: "network", section: "networks", collection: "networks", noun: "network", spoken: "network" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Everywhere;
    const SCOPE: Scope = Scope::Project { feature: "features.networks" };
    const NAMES: &'static [&'static str] = &["network-acl"];
    const READS: &'static [&'static str] = &["network", "member"];
    const HANDLING: Handling =
        Handling { rename: Rename::Alone, shows_unmanaged: true, subnets: &SUBNETS, ..Handling::USUAL };
    const TEXTS: Texts = Texts {
        exists_alone: "already exists",
        own_key: "member-specific key",
        shared_key_status: 400,
        ..Texts::USUAL
    };
    const COLUMNS: &'static [Column] = &[
        Column::NAME,
        Column::new("TYPE", "/type", CellFormat::Text),
        Column::new("MANAGED", "/managed", CellFormat::YesNo),
        Column::new("IPV4", "/config/ipv4.address", CellFormat::Text),
        Column::new("IPV6", "/config/ipv6.address", CellFormat::Text),
        Column::DESCRIPTION,
        Column::USED_BY,
        Column::STATE,
    ];

    fn entities(&self, spec: &NetworkSpec) -> Vec<&'static str> {
        vec![match spec.kind {
            NetworkType::Bridge => "network-bridge",
            NetworkType::Macvlan => "network-macvlan",
            NetworkType::Sriov => "network-sriov",
            NetworkType::Physical => "network-physical",
            NetworkType::Ovn => "network-ovn",
        }]
    }

    fn variants(&self) -> Option<Variants> {
        let values = NetworkType::ALL.map(NetworkType::as_str).to_vec();
        Some(Variants { field: "type", values, default: Some(NetworkType::default().as_str()) })
    }

    fn check(&self, key: &Key, spec: &NetworkSpec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        check::check(key, spec, members)
    }

    fn check_with_others(&self, key: &Key, spec: &Spec, others: &mut dyn OtherObjects) -> Vec<Problem> {
        check::shared_overlay(key, &spec.config(), others).into_iter().collect()
    }

    fn needs(&self, key: &Key, spec: &NetworkSpec) -> Vec<Need> {
        let acls = acls::named(key, settings::Settings(&spec.config));
        acls.into_iter().map(|acl| Need::required(acl, &["config", acls::ACLS])).collect()
    }

    fn lint(&self, object: &dyn DeclaredObject) -> Vec<Finding> {
        lint::lint(object)
    }

    fn complete(&self, spec: &mut NetworkSpec, with: &mut Completion<'_>) {
        choose::complete(spec, with);
    }

    fn filled_in(&self, _: &Key, declared: &NetworkSpec, held: &NetworkSpec) -> Vec<String> {
        choose::filled_in(declared, held)
    }

    fn absent_values(&self, _: &Key, spec: &NetworkSpec) -> Vec<(&'static str, &'static str)> {
        if choose::chooses(spec) { choose::ABSENT.to_vec() } else { Vec::new() }
    }

    fn edit(&self, old: &NetworkSpec, new: &NetworkSpec) -> Vec<Problem> {
        if old.kind == new.kind {
            return Vec::new();
        }
        let message =
            format!("the type of a network cannot be changed from {} to {}", old.kind.as_str(), new.kind.as_str());
        vec![
            Problem::in_value(Code::ImmutableInNetwork, &["type"], message)
                .helping("delete the network and create it again"),
        ]
    }

    // Addresses, firewall rules and ports change without an interruption; only the DHCP and DNS server is restarted.
    fn restarts(&self, keys: &[&str]) -> Option<&'static str> {
        let served = ["ipv4.address", "ipv6.address", "bridge.mtu", "raw.dnsmasq"];
        let is_served = |key: &&str| {
            served.contains(key)
                || ["ipv4.dhcp", "ipv6.dhcp", "dns.", "fan.", "bridge.mode"].iter().any(|start| key.starts_with(start))
        };
        keys.iter().any(is_served).then_some("its DHCP and DNS server")
    }

    fn cuts_off(&self, change: &ObjectChange<'_>, members: &[MemberAddress<'_>]) -> Vec<String> {
        lockout::cuts_off(change, members)
    }

    fn visibility(&self) -> Option<VisibilityRule> {
        Some(restricted::sees_network)
    }

    fn shown(&self) -> Vec<(&'static str, Value)> {
        vec![("managed", json!(true))]
    }

    // Only dnsmasq itself can validate its raw settings.
    fn needs_preflight(&self, spec: &NetworkSpec, own: &BTreeMap<MemberName, Config>, is_new: bool) -> bool {
        let has = |key: &str| own.values().chain([&spec.config]).any(|config| config.value(key).is_some());
        match spec.kind {
            NetworkType::Bridge => is_new || has("raw.dnsmasq") || has("bridge.external_interfaces"),
            NetworkType::Macvlan => has("mtu") && !is_new,
            NetworkType::Sriov | NetworkType::Physical | NetworkType::Ovn => false,
        }
    }

    fn actuator(&self) -> Option<&'static dyn AnyActuator> {
        Some(&actuator::NetworkActuator)
    }
}
