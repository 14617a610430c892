//! The configuration of a project while its contents change: it allows what the old one allows, and what the new one does.

use std::collections::BTreeSet;

use seedbed_kinds::Resource as _;
use seedbed_kinds::project::Project;
use seedbed_kinds::tables::key_table;
use seedbed_kinds::tables::restricted::is_restricted;
use seedbed_kinds::tables::value::read_size;
use seedbed_model::Config;

/// The values of restrictions, from the strictest.
const LEVELS: [&str; 6] = ["block", "isolated", "managed", "unprivileged", "allow", "full"];

/// The lists that allow nothing when they are empty. The others then allow everything.
const CLOSED_WHEN_EMPTY: [&str; 3] = ["restricted.idmap.gid", "restricted.idmap.uid", "restricted.networks.uplinks"];

/// The configuration between `old` and `new`. Keys that are neither limits nor restrictions have their new values.
pub fn between(old: &Config, new: &Config) -> Config {
    let mut config = new.clone();
    for name in old.keys().chain(new.keys()).filter(|name| old.get(*name) != new.get(*name)) {
        let (before, after) = (old.value(name), new.value(name));
        let value = if name.starts_with("limits.") {
            before
                .zip(after)
                .and_then(|(before, after)| [before, after].into_iter().max_by_key(|size| read_size(size)))
                .map(str::to_owned)
        } else if !name.starts_with("restricted") || !is_restricted(new) {
            continue;
        } else if is_restricted(old) && name != "restricted" {
            looser_restriction(name, before, after)
        } else {
            // A server checks the contents against a changed restriction even while the project is not restricted.
            before.map(str::to_owned)
        };
        match value {
            Some(value) => config.insert(name.clone(), value),
            None => config.remove(name),
        };
    }
    config
}

fn looser_restriction(name: &str, before: Option<&str>, after: Option<&str>) -> Option<String> {
    if let Some(row) = key_table::lookup(Project::KIND, name).filter(|row| !row.has_other_words()) {
        let level = |value: &Option<&str>| LEVELS.iter().position(|level| *level == value.unwrap_or(row.default));
        return [before, after].into_iter().max_by_key(level)?.map(str::to_owned);
    }
    let (Some(before), Some(after)) = (before, after) else {
        return before.or(after).filter(|_| CLOSED_WHEN_EMPTY.contains(&name)).map(str::to_owned);
    };
    let items = |list: &str| list.split(',').map(|item| item.trim().to_owned()).collect::<BTreeSet<String>>();
    let dropped: Vec<String> = items(before).difference(&items(after)).cloned().collect();
    Some([vec![after.to_owned()], dropped].concat().join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_higher_limit_and_the_looser_restriction_hold_in_between() {
        let old = Config::from([
            ("limits.cpu", "4"),
            ("limits.memory", "900MiB"),
            ("limits.processes", "10"),
            ("restricted", "true"),
            ("restricted.devices.disk", "allow"),
            ("restricted.networks.access", "a,b"),
        ]);
        let new = Config::from([
            ("limits.cpu", "2"),
            ("limits.instances", "1"),
            ("limits.memory", "1GiB"),
            ("restricted", "true"),
            ("restricted.containers.nesting", "allow"),
            ("restricted.containers.privilege", "isolated"),
            ("restricted.networks.access", "b,c"),
            ("user.team", "shop"),
        ]);
        let expected = Config::from([
            ("limits.cpu", "4"),
            ("limits.memory", "1GiB"),
            ("restricted", "true"),
            ("restricted.containers.nesting", "allow"),
            ("restricted.devices.disk", "allow"),
            ("restricted.networks.access", "b,c,a"),
            ("user.team", "shop"),
        ]);
        assert_eq!(between(&old, &new), expected);
    }

    #[test]
    fn restrictions_begin_last_and_end_first() {
        let restricted = Config::from([("restricted", "true"), ("restricted.devices.gpu", "allow")]);
        assert_eq!(between(&Config::default(), &restricted), Config::default());
        assert_eq!(between(&restricted, &Config::default()), Config::default());
    }
}
