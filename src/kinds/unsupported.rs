//! The problems that the table of capabilities gives.

use std::collections::BTreeMap;

use super::registry::{Handling, Problem, Routes};
use crate::tables::capability::{self, Support};
use seedbed_model::{Config, Key, MemberName};

/// A configuration map in the table of capabilities, and its entities in the key table.
pub type ConfigMap<'a> = (&'a str, &'a [&'a str]);

/// The settings of a kind that Seedbed manages on LXD and Incus, and that its own members do not have.
pub const ONLY_ON_LXD: Handling = Handling { routes: Routes::Own, ..Handling::USUAL };

/// The error for an object of such a kind.
pub fn only_on_lxd(key: &Key) -> Vec<Problem> {
    let row = capability::of("kind", key.kind.as_str(), &key.name);
    row.map(|row| Problem::in_value(row.code, &["name"], row.message(row.key, &key.name))).into_iter().collect()
}

/// The error for a field with a value that is refused.
pub fn refused_field(map: &str, field: &str, value: &str) -> Option<Problem> {
    let row = capability::of(map, field, value).filter(|row| row.support == Support::Refused)?;
    Some(Problem::in_value(row.code, &[field], row.message(field, value)))
}

/// An error for each key of a configuration map at `at` that is refused.
pub fn refused(map: ConfigMap<'_>, config: &Config, at: &[&str]) -> Vec<Problem> {
    let found = capability::with_support(Support::Refused, map, config);
    found
        .map(|(key, value, row)| Problem::in_value(row.code, &[at, &[key]].concat(), row.message(key, value)))
        .collect()
}

/// A warning for each key of a configuration map at `at` that has no effect.
pub fn without_effect(map: ConfigMap<'_>, config: &Config, at: &[&str]) -> Vec<Problem> {
    let warning = |(key, value, row): (&str, &str, &capability::CapabilityRow)| {
        let path = [at, &[key]].concat();
        let shown = if at.first() == Some(&"devices") { path[1..].join(".") } else { key.to_owned() };
        Problem::in_key(row.code, &path, row.message(&shown, value)).as_warning()
    };
    capability::with_support(Support::NoEffect, map, config).map(warning).collect()
}

/// The same for the shared keys of an object and those of each member.
pub fn all_without_effect(map: ConfigMap<'_>, shared: &Config, members: &BTreeMap<MemberName, Config>) -> Vec<Problem> {
    let own = members.iter().flat_map(|(member, config)| without_effect(map, config, &["members", member.as_str()]));
    without_effect(map, shared, &["config"]).into_iter().chain(own).collect()
}
