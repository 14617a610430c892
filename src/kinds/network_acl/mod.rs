//! Network ACLs: firewall rules that networks and interfaces name in `security.acls`.

mod unreachable;

use std::collections::{BTreeMap, HashSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::registry::{Handling, KindNames, Problem, Rename, Resource, Scope, UnknownFields, lenient};
use super::tables::value::hostname_fault;
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy, Spec};

pub use crate::acl_rule::AclRule;
use crate::registry::Need;

const ADDRESS_SET: &str = "network-address-set";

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

/// The kind.
pub struct NetworkAcl;

impl NetworkAcl {
    /// Whether the key is that of an ACL.
    pub fn is(key: &Key) -> bool {
        key.kind.as_str() == Self::KIND
    }
}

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
    const NAMES: &'static [&'static str] = &[ADDRESS_SET];
    const HANDLING: Handling = Handling { rename: Rename::Always, ..Handling::USUAL };

    fn entities(&self, _: &NetworkAclSpec) -> Vec<&'static str> {
        vec!["network-acl"]
    }

    fn check(&self, key: &Key, spec: &NetworkAclSpec, _: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let text = |fault| format!("`{}` cannot name a network ACL: {fault}", key.name);
        let name = hostname_fault(&key.name).map(|fault| Problem::in_value(Code::InvalidName, &["name"], text(fault)));
        name.into_iter()
            .chain(check_rules("ingress", &spec.ingress))
            .chain(check_rules("egress", &spec.egress))
            .collect()
    }

    // Files that were written before address sets could be declared name sets that they do not declare.
    fn needs(&self, key: &Key, spec: &NetworkAclSpec) -> Vec<Need> {
        let mut needs = Vec::new();
        for (direction, rules) in [("ingress", &spec.ingress), ("egress", &spec.egress)] {
            let subjects = rules.iter().flat_map(|rule| rule.source.split(',').chain(rule.destination.split(',')));
            for name in subjects.filter_map(|subject| subject.trim().strip_prefix('$')) {
                needs.push(Need::if_managed(Key::in_project(ADDRESS_SET, &key.project, name), &[direction]));
            }
        }
        needs
    }

    fn shown(&self) -> Vec<(&'static str, Value)> {
        vec![("ingress", json!([])), ("egress", json!([]))]
    }

    fn patch_is_put(&self) -> bool {
        true
    }
}

/// Whether the subject of a rule is an ACL, and no address, set or peer.
pub fn is_acl_name(subject: &str) -> bool {
    subject.starts_with(|letter: char| letter.is_ascii_alphabetic()) && !subject.contains(':')
}

/// The other ACLs that the rules of an ACL name as their subjects, which OVN allows.
pub fn named_in_rules(key: &Key, spec: &Spec) -> Vec<Need> {
    let mut needs = Vec::new();
    for direction in ["ingress", "egress"].into_iter().filter(|_| NetworkAcl::is(key)) {
        let rules = spec.0.get(direction).and_then(Value::as_array).into_iter().flatten();
        for (position, rule) in rules.enumerate() {
            for field in ["source", "destination"] {
                let subjects = rule[field].as_str().unwrap_or_default().split(',').map(str::trim);
                for name in subjects.filter(|subject| is_acl_name(subject)) {
                    let acl = Key::in_project(NetworkAcl::KIND, &key.project, name);
                    needs.push(Need::if_managed(acl, &[direction, &position.to_string(), field]));
                }
            }
        }
    }
    needs
}

fn check_rules(direction: &str, rules: &[AclRule]) -> Vec<Problem> {
    let mut seen = HashSet::new();
    let problem = |(position, rule): (usize, &AclRule)| {
        let (at, which) = (position.to_string(), format!("{direction} rule {}", position + 1));
        if !seen.insert(json!(rule).to_string()) {
            return Some(Problem::in_value(
                Code::InvalidAclRule,
                &[direction, &at],
                format!("{which} repeats an earlier one"),
            ));
        }
        let fault = rule.entry().err()?;
        let text = format!("{which}: `{}`: {}", fault.field, fault.message);
        Some(Problem::in_value(fault.code, &[direction, &at, fault.field], text))
    };
    rules.iter().enumerate().filter_map(problem).chain(unreachable::check(direction, rules)).collect()
}
