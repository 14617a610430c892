//! The server configuration: `config/server`. Its spec has the keys that all members share; member-specific keys are in
//! the placements.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::registry::{
    Handling, KindNames, MemberAddress, ObjectChange, Problem, Prune, Resource, Texts, UnknownFields, ValueChange,
    lenient,
};
use super::tables::key_table::{self, KeyScope};
use super::tables::value;
use super::unsupported::all_without_effect;
use crate::data;
use crate::data::KEEP_DELETED;
use seedbed_model::{Code, Config, Key, MemberName, PlacementPolicy, is_wildcard, split_address};

/// The kind.
pub struct ServerKind;

/// The key of the trust password. Only its argon2id hash is stored, planned and compared. The caller hashes a new
/// password first, and keeps the stored hash when the password matches it.
pub const TRUST_PASSWORD: &str = "core.trust_password";

/// The key that makes plans, drift reports and the history treat every `environment.*` as a secret.
pub const MASK_ENVIRONMENT: &str = "core.mask_environment";

/// The key that opens the metrics port to everyone when it is false.
pub const METRICS_AUTHENTICATION: &str = "core.metrics_authentication";

/// The keys with the addresses of a member.
const ADDRESSES: [&str; 2] = ["core.https_address", "cluster.https_address"];

/// The part of the server configuration that all members share.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "config")]
pub struct ServerSpec {
    /// Keys such as `cluster.offline_threshold` and `images.auto_update_interval`.
    #[serde(default, deserialize_with = "lenient")]
    pub config: Config,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

impl Resource for ServerKind {
    type Spec = ServerSpec;

    const WORDS: KindNames =
        KindNames { kind: "config", section: "config", collection: "", noun: "config", spoken: "server configuration" };
    const PLACEMENT_POLICY: PlacementPolicy = PlacementPolicy::Everywhere;
    const HANDLING: Handling = Handling { prune: Prune::Never, ..Handling::USUAL };
    const TEXTS: Texts = Texts { undeletable: "The server configuration cannot be deleted", ..Texts::USUAL };

    fn is_permanent(&self, _: &Key) -> bool {
        true
    }

    fn cuts_off(&self, change: &ObjectChange<'_>, _: &[MemberAddress<'_>]) -> Vec<String> {
        let moved = |(member, fields): &(&MemberName, Vec<ValueChange<'_>>)| {
            let name = fields.iter().find(|field| ADDRESSES.contains(&field.name) && field.before.is_some())?.name;
            Some(format!("{member} gets another address ({name}): it may be cut off until the others know it"))
        };
        change.own.iter().filter_map(moved).collect()
    }

    fn restarts(&self, keys: &[&str]) -> Option<&'static str> {
        keys.contains(&"core.https_address").then_some("the HTTPS port: connections to the old address end")
    }

    fn entities(&self, _: &ServerSpec) -> Vec<&'static str> {
        vec!["server"]
    }

    fn check(&self, _: &Key, spec: &ServerSpec, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
        let shared = spec.config.iter().filter_map(|(name, value)| value_problem(name, value, &["config", name]));
        let own = members.iter().flat_map(|(member, config)| {
            config.iter().filter_map(|(name, value)| value_problem(name, value, &["members", &member.0, name]))
        });
        shared.chain(own).chain(all_without_effect(("server", &["server"]), &spec.config, members)).collect()
    }
}

/// The problem with the value of a server key beyond its type, with LXD's message where it has one.
pub fn value_problem(name: &str, value: &str, path: &[&str]) -> Option<Problem> {
    if value.is_empty() {
        return None;
    }
    let number = value.parse::<i64>().ok();
    let fault = match name {
        "cluster.offline_threshold" if number.is_some_and(|number| number <= 10) => {
            "Value must be greater than '10'".to_owned()
        }
        "cluster.max_voters" if number.is_some_and(|number| number < 3 || number % 2 == 0) => {
            "Value must be an odd number equal to or higher than 3".to_owned()
        }
        "cluster.max_standby" if number.is_some_and(|number| !(0..=5).contains(&number)) => {
            "Value must be between 0 and 5".to_owned()
        }
        "cluster.images_minimal_replica" if number.is_some_and(|number| number < 1 && number != -1) => {
            "Value must be 1 or more, or -1 for all members".to_owned()
        }
        "cluster.https_address" => address_problem(value, value::address_fault(value)?),
        _ if is_listen_address(name) && split_address(value).is_none() => {
            "write HOST:PORT, with an IPv6 address in brackets".to_owned()
        }
        "cluster.join_token_expiry" | "core.remote_token_expiry" if value::read_expiry_ms(value).is_none() => {
            "write a duration such as 3H, 30M or 1d".to_owned()
        }
        KEEP_DELETED if data::read_retention(value).is_none() => {
            "write a time from 1s to 365d, such as 7d or 12h, or 0".to_owned()
        }
        _ => return None,
    };
    let shown = if key_table::is_secret_key(name) { "its value" } else { value };
    Some(Problem::in_value(Code::InvalidServerValue, path, format!("cannot set '{name}' to '{shown}': {fault}")))
}

/// Whether this server key is member-specific.
pub fn is_local(key: &str) -> bool {
    key_table::lookup("server", key).is_some_and(|info| info.scope == KeyScope::Member)
}

/// For how long a member may be silent before it is offline: `cluster.offline_threshold`, 20 s where it is not set.
pub fn offline_threshold_ms(config: &Config) -> u64 {
    let seconds = config.value("cluster.offline_threshold").and_then(|text| text.parse::<u64>().ok());
    seconds.unwrap_or(20).saturating_mul(1000)
}

fn address_problem(value: &str, fault: &str) -> String {
    match split_address(value) {
        Some((host, _)) if is_wildcard(host) => "Wildcard addresses aren't allowed".to_owned(),
        _ => fault.to_owned(),
    }
}

fn is_listen_address(name: &str) -> bool {
    is_local(name) && name.ends_with("_address")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_refused_in_the_words_of_lxd() {
        let cases = [
            ("cluster.offline_threshold", "10", "Value must be greater than '10'"),
            ("cluster.max_voters", "4", "Value must be an odd number equal to or higher than 3"),
            ("cluster.max_standby", "6", "Value must be between 0 and 5"),
            ("cluster.images_minimal_replica", "0", "Value must be 1 or more, or -1 for all members"),
            ("cluster.https_address", ":8443", "Wildcard addresses aren't allowed"),
            ("cluster.https_address", "0.0.0.0:8443", "Wildcard addresses aren't allowed"),
            ("cluster.join_token_expiry", "soon", "write a duration such as 3H, 30M or 1d"),
            ("core.https_address", "a b", "write HOST:PORT, with an IPv6 address in brackets"),
        ];
        for (name, value, reason) in cases {
            let problem = value_problem(name, value, &["config", name]).expect(name);
            assert_eq!(problem.message, format!("cannot set '{name}' to '{value}': {reason}"));
        }
    }

    #[test]
    fn usual_values_are_taken() {
        for (name, value) in [
            ("cluster.offline_threshold", "11"),
            ("cluster.max_voters", "5"),
            ("cluster.max_standby", "0"),
            ("cluster.images_minimal_replica", "-1"),
            ("cluster.https_address", "10.0.0.1:8443"),
            ("core.https_address", ":8443"),
            ("core.https_address", "[::]:8443"),
            ("cluster.join_token_expiry", "1d 3H"),
            ("core.trust_password", "sekret"),
        ] {
            assert_eq!(value_problem(name, value, &["config", name]), None, "{name}={value}");
        }
    }

    #[test]
    fn addresses_belong_to_members_and_thresholds_to_all() {
        assert!(is_local("core.https_address") && is_local("cluster.https_address"));
        assert!(!is_local("cluster.offline_threshold") && !is_local(TRUST_PASSWORD));
    }
}
