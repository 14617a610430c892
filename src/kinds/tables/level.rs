//! The settings that need a level of the cluster, because a member of an older release would ignore or reject them.

use super::grant;
use crate::data::KEEP_DELETED;
use crate::device::unsupported::filter_key;
use crate::directives::{self, PRUNE, SPREAD};
use crate::instance::service::health::{ANNOUNCE, MIN_HEALTHY};
use crate::instance::service::{AFTER, FILES, HEALTH, order};
use crate::replication::{self, TARGET_INSTANCE};
use crate::server::{MASK_ENVIRONMENT, STRICT_API};
use crate::source::access::AGE_KEY;
use crate::source::{ROLLBACK, SourceKind, forge};
use crate::webhook::OptInEvent;
use crate::{Resource as _, backups, certificate};
use seedbed_model::{Key, Level, Spec, is_compound_duration};
use serde_json::Value;

/// The first level that has services, backups, replication and trials.
pub const NEEDED: Level = Level(2);
/// The first level at which members retire data before it is destroyed.
pub const RETIRING: Level = Level(3);
/// The first level at which members destroy data only on an explicit order.
pub const ORDERING: Level = Level(4);

/// Each kind with one of its configuration keys.
const KEYS: [(&str, &str); 4] =
    [("config", MASK_ENVIRONMENT), ("config", STRICT_API), ("source", ROLLBACK), ("source", AGE_KEY)];

const FIELDS_OF_INSTANCES: [&str; 4] = [FILES, HEALTH, AFTER, SPREAD];

/// The paths of the settings of an object that a cluster at `level` cannot store, each with the level that it needs.
pub fn unavailable(key: &Key, spec: &Spec, level: Level) -> Vec<(Vec<String>, Level)> {
    let earlier = if level < NEEDED { of_level_2(key, spec) } else { Vec::new() };
    let later = if level < RETIRING { of_level_3(key, spec) } else { Vec::new() };
    let latest = if level < ORDERING { of_level_4(key, spec) } else { Vec::new() };
    let mut all = Vec::new();
    for (paths, needed) in [(earlier, NEEDED), (later, RETIRING), (latest, ORDERING)] {
        all.extend(paths.into_iter().map(|path| (path, needed)));
    }
    all
}

/// A leader of an earlier release would ignore the gate of a source.
fn of_level_4(key: &Key, spec: &Spec) -> Vec<Vec<String>> {
    if key.kind.as_str() != SourceKind::KIND {
        return Vec::new();
    }
    let keys = spec.config_entries().filter(|(name, value)| name.starts_with(forge::PREFIX) && !value.is_empty());
    keys.map(|(name, _)| vec!["config".to_owned(), name.to_owned()]).collect()
}

fn of_level_3(key: &Key, spec: &Spec) -> Vec<Vec<String>> {
    let is_new_rule = |text: &str| backups::Retention::read(text).is_ok_and(|it| it.is_of_level_3());
    let is_new_key = |name: &str, value: &str| match name {
        KEEP_DELETED | backups::EXCLUDE => !value.is_empty(),
        backups::KEEP => is_new_rule(value),
        ROLLBACK | replication::INTERVAL | replication::MAX_LOSS => is_compound_duration(value),
        replication::MEMBERS => value.split(',').count() > 2,
        _ => false,
    };
    let is_new_time = |value: &Value| value.as_str().is_some_and(is_compound_duration);
    let is_new_field = |name: &str, value: &Value| match (key.kind.as_str(), name) {
        (backups::TARGET_KIND, "check_schedule" | "read_only" | "protected_backups") => true,
        (backups::TARGET_KIND, "database_keep") => value.as_str().is_some_and(is_new_rule),
        ("instance", HEALTH) => value
            .as_object()
            .into_iter()
            .flatten()
            .any(|(name, it)| [MIN_HEALTHY, ANNOUNCE].contains(&name.as_str()) || is_new_time(it)),
        (_, PRUNE) => directives::has(key, PRUNE),
        (_, "interval") => is_new_time(value),
        ("instance", AFTER) => order::names(spec).any(|it| order::split(it).1.is_some()),
        ("webhook", "events") => {
            value.as_array().is_some_and(|all| OptInEvent::ALL.iter().any(|it| all.contains(&it.word().into())))
        }
        _ => false,
    };
    let config = spec.config();
    let keys = config
        .iter()
        .filter(|(name, value)| is_new_key(name, value))
        .map(|(name, _)| vec!["config".to_owned(), name.clone()]);
    keys.chain(spec.0.iter().filter(|(name, value)| is_new_field(name, value)).map(|(name, _)| vec![name.clone()]))
        .collect()
}

fn of_level_2(key: &Key, spec: &Spec) -> Vec<Vec<String>> {
    let path = |steps: &[&str]| steps.iter().map(|step| (*step).to_owned()).collect::<Vec<_>>();
    let keys =
        KEYS.into_iter().filter(|(kind, name)| *kind == key.kind.as_str() && spec.config().value(name).is_some());
    let mut paths: Vec<_> = keys.map(|(_, name)| path(&["config", name])).collect();
    if key.kind.as_str() == backups::TARGET_KIND {
        paths.push(path(&["repository"]));
    }
    if certificate::is_for_plans(key, spec) {
        paths.push(path(&["type"]));
    }
    if ["instance", "profile", "storage-volume", "network-forward"].contains(&key.kind.as_str()) {
        let names = spec.0.get("config").and_then(|config| config.as_object()).into_iter().flat_map(|it| it.keys());
        let is_new = |name: &str| name.starts_with("backups.") || replication::is_key(name) || name == TARGET_INSTANCE;
        paths.extend(names.filter(|name| is_new(name)).map(|name| path(&["config", name])));
    }
    if key.kind.as_str() == "instance" {
        paths.extend(
            FIELDS_OF_INSTANCES.into_iter().filter(|field| spec.0.contains_key(*field)).map(|field| path(&[field])),
        );
        paths.extend(
            grant::devices(spec).into_iter().filter_map(|(name, it)| Some(path(&["devices", &name, filter_key(&it)?]))),
        );
    }
    paths
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_gate_needs_level_4() {
        let spec = Spec::of(&json!({"config": {"status.requires": "ci"}})).expect("a spec");
        let refused = |level| unavailable(&SourceKind::key("a"), &spec, level).len();
        assert_eq!([refused(RETIRING), refused(ORDERING)], [1, 0]);
    }

    #[test]
    fn a_duration_that_older_members_cannot_read_needs_level_3() {
        for (time, refused) in [("90s", 0), ("1m30s", 1)] {
            for (kind, spec) in [
                ("instance", json!({"health": {"grace": time}})),
                ("profile", json!({"config": {"replication.interval": time}})),
                ("source", json!({"interval": time})),
            ] {
                let (key, spec) = (Key::new(kind, "a"), Spec::of(&spec).expect("a spec"));
                assert_eq!(
                    [NEEDED, RETIRING].map(|level| unavailable(&key, &spec, level).len()),
                    [refused, 0],
                    "{spec:?}"
                );
            }
        }
    }
}
