//! What guards data, and how a way back leaves it in force. Pure.
//!
//! *Protection* forbids a deletion: `protect`, `security.protection.delete`, and `protected_backups` and `read_only` of a backup
//! target. No rollback and no restore of the database removes it. *Rules* say how long copies stay, and who may prune. A rollback
//! undoes a change of the rules. A restore of the database does not, because loops would act on outdated ones at once.

use std::time::Duration;

use serde_json::{Value, json};

use crate::backups::KEEP;
use crate::data::{DEFAULT_RETENTION, DELETE_PROTECTION, KEEP_DELETED, read_retention};
use crate::instance::{Instance, InstanceSpec, expanded};
use crate::registry::Resource as _;
use seedbed_model::{ClusterState, Config, Object, Spec, read_bool};

/// The field of a backup target with the ids of the backups that no rule deletes.
pub const PROTECTED_BACKUPS: &str = "protected_backups";
/// The field of a backup target with the rules for the backups of the database.
pub const DATABASE_KEEP: &str = "database_keep";
const READ_ONLY: &str = "read_only";
/// The beginnings of the keys that keep a replica, or say how long a snapshot stays.
const OF_COPIES: [&str; 3] = ["replication.", "failover.", "snapshots.expiry"];

/// Whether an object with this spec must not lose its data. `state` has the profiles of an instance.
pub fn is_protected(object: &Object, spec: &Spec, state: &ClusterState) -> bool {
    object.management.protect || protects(&effective_config(object, spec, state))
}

/// Adds the protection that an object has `now` to an earlier version of it. `state` has the profiles of both.
pub fn keep_protection(earlier: &mut Object, now: &Object, state: &ClusterState) {
    earlier.management.protect |= now.management.protect;
    let is_lost = protects(&effective_config(now, &now.spec, state))
        && !protects(&effective_config(earlier, &earlier.spec, state));
    if is_lost {
        set_key(&mut earlier.spec, DELETE_PROTECTION, Some("true"));
    }
    keep_protected_backups(&mut earlier.spec, &now.spec);
    // A repair would otherwise take the protection for drift.
    if let Some((applied, declared)) = earlier.applied.as_mut().zip(now.applied.as_ref()) {
        if is_lost && (protects(&declared.config()) || applied.config().contains_key(DELETE_PROTECTION)) {
            set_key(applied, DELETE_PROTECTION, Some("true"));
        }
        keep_protected_backups(applied, declared);
    }
}

/// Gives an earlier version of an object the rules that it has `now`, except a shorter time for kept data. Each state has the
/// profiles of its version.
pub fn keep_rules(earlier: &mut Object, earlier_state: &ClusterState, now: &Object, present: &ClusterState) {
    earlier.management.may_delete &= now.management.may_delete;
    let then = effective_config(earlier, &earlier.spec, earlier_state);
    let wanted = effective_config(now, &now.spec, present);
    let inherited = effective_config(earlier, &without_config(&earlier.spec), earlier_state);
    for key in then.keys().chain(wanted.keys()).filter(|key| is_rule(key) && then.value(key) != wanted.value(key)) {
        if key == KEEP_DELETED && time_kept(&wanted) < time_kept(&then) {
            continue;
        }
        // An empty value hides that of a profile.
        let value = wanted.value(key).or_else(|| inherited.value(key).map(|_| ""));
        set_key(&mut earlier.spec, key, value);
        if let Some(applied) = &mut earlier.applied {
            let declared = now.applied.as_ref().map(Spec::config).unwrap_or_default();
            set_key(applied, key, declared.value(key));
        }
    }
    set_field(&mut earlier.spec, DATABASE_KEEP, now.spec.0.get(DATABASE_KEEP));
    if let Some((applied, declared)) = earlier.applied.as_mut().zip(now.applied.as_ref()) {
        set_field(applied, DATABASE_KEEP, declared.0.get(DATABASE_KEEP));
    }
}

/// The keys of an object with this spec, for an instance together with those of its profiles.
pub fn effective_config(object: &Object, spec: &Spec, state: &ClusterState) -> Config {
    if object.key.kind.as_str() != Instance::KIND {
        return spec.config();
    }
    spec.read::<InstanceSpec>().map_or_else(|_| spec.config(), |typed| expanded(&object.key, &typed, state).config)
}

/// The ids in [`PROTECTED_BACKUPS`].
pub fn protected_backups(spec: &Spec) -> &[Value] {
    spec.0.get(PROTECTED_BACKUPS).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

fn keep_protected_backups(earlier: &mut Spec, now: &Spec) {
    let mut ids = protected_backups(earlier).to_vec();
    let added: Vec<Value> = protected_backups(now).iter().filter(|id| !ids.contains(id)).cloned().collect();
    if !added.is_empty() {
        ids.extend(added);
        earlier.0.insert(PROTECTED_BACKUPS.to_owned(), json!(ids));
    }
    if now.0.contains_key("repository") && now.0.get(READ_ONLY) == Some(&Value::Bool(true)) {
        earlier.0.insert(READ_ONLY.to_owned(), Value::Bool(true));
    }
}

fn protects(config: &Config) -> bool {
    config.value(DELETE_PROTECTION).and_then(read_bool) == Some(true)
}

fn is_rule(key: &str) -> bool {
    [KEEP, KEEP_DELETED].contains(&key) || OF_COPIES.iter().any(|start| key.starts_with(start))
}

fn time_kept(server: &Config) -> Duration {
    server.value(KEEP_DELETED).and_then(read_retention).unwrap_or(DEFAULT_RETENTION)
}

fn without_config(spec: &Spec) -> Spec {
    let mut spec = spec.clone();
    spec.0.remove("config");
    spec
}

fn set_key(spec: &mut Spec, key: &str, value: Option<&str>) {
    let mut config = spec.config();
    if config.get(key).map(String::as_str) == value {
        return;
    }
    config.remove(key);
    config.extend(value.map(|value| (key.to_owned(), value.to_owned())));
    spec.set_config(&config);
}

fn set_field(spec: &mut Spec, field: &str, value: Option<&Value>) {
    spec.0.remove(field);
    spec.0.extend(value.map(|value| (field.to_owned(), value.clone())));
}
