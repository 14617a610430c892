//! The effect of a change on running workloads: interruptions, and the users of an object.

use std::collections::{BTreeMap, BTreeSet};

use super::{consequence, host_power, left_behind};
use crate::change::{Action, PlannedChange};
use crate::headline::some_of;
use crate::overlay::Overlay;
use crate::read_set;
use crate::report::Plan;
use crate::rules::effective;
use crate::rules::references::{add_references, users};
use seedbed_kinds as kinds;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::KeptData;
use seedbed_kinds::profile::is_heritable;
use seedbed_model::{Change, ClusterState, Code, Finding, Key, PartialState, ReadSet, Severity};

impl PlannedChange {
    /// What is interrupted, in words; empty when nothing is. A new object interrupts nothing.
    pub fn stops(&self) -> String {
        if self.action != Action::Update {
            return String::new();
        }
        let own = self.members.iter().flat_map(|row| &row.fields);
        let keys: Vec<&str> = self.fields.iter().chain(own).map(|field| field.path.short()).collect();
        let kind = kinds::of(&self.key);
        kind.and_then(|kind| kind.restarts(&keys)).unwrap_or_default().to_owned()
    }
}

impl Plan {
    /// The existing objects that change or are deleted. Only these can have users.
    pub fn changing(&self) -> Vec<Key> {
        let exists = |change: &&PlannedChange| change.precondition.is_some() && change.action != Action::Adopt;
        self.changes.iter().filter(exists).map(PlannedChange::stored_key).collect()
    }

    /// The changed objects, and those that take content from them. The plan must have its [users](Self::with_users).
    pub fn reached(&self) -> Vec<Key> {
        let is_input = |key: &Key| is_heritable(key) || seedbed_kinds::is_input_everywhere(key);
        let inherited = self.changes.iter().filter(|it| it.action == Action::Update && is_input(&it.key));
        let mut heirs: BTreeSet<&Key> = inherited.flat_map(|change| &change.used_by).collect();
        for change in &self.changes {
            heirs.remove(&change.key);
        }
        self.changes.iter().map(|change| &change.key).chain(heirs).cloned().collect()
    }

    /// The read set of [`with_users`](Self::with_users).
    pub fn users_read_set(&self, known: &PartialState) -> ReadSet {
        let mut keys = self.changing();
        keys.extend(intermediaries(&users(&keys, &known.state)));
        let mut reads = read_set::of_users(&keys, known);
        // Instances are judged together with their profiles and networks, before and after the changes.
        let stored = known.state.objects.values().map(|it| (&it.key, &it.spec));
        let planned = self.planned_write.changes.iter().filter_map(|change| match change {
            Change::Put(put) => Some((&put.key, &put.spec)),
            _ => None,
        });
        for (key, spec) in planned.chain(stored).filter(|(key, _)| effective::is_instance(key) || is_heritable(key)) {
            reads.keys.insert(key.clone());
            add_references(&mut reads, key, spec);
        }
        reads.keys.extend(keys);
        if self.changes.iter().any(|change| change.action == Action::Delete) {
            reads.kinds.insert(KeptData::KIND.into());
        }
        left_behind::read(&mut reads, self, known);
        super::lost_files::read(&mut reads, &self.changes);
        reads
    }

    /// Sets the blast radius of each change: the users of the object, theirs, and those among them that need a restart.
    /// Sets the consequences, too.
    #[must_use]
    pub fn with_users(mut self, state: &ClusterState) -> Self {
        let mut direct = users(&self.changing(), state);
        let indirect = users(&intermediaries(&direct), state);
        let is_restarted = |change: &&PlannedChange| !change.restarts.is_empty();
        let restarted: BTreeSet<Key> =
            self.changes.iter().filter(is_restarted).map(PlannedChange::stored_key).collect();
        for change in &mut self.changes {
            let direct = direct.remove(&change.stored_key()).unwrap_or_default();
            let all: BTreeSet<&Key> =
                direct.iter().filter_map(|user| indirect.get(user)).flatten().chain(&direct).collect();
            let config_keys: Vec<&str> = change.fields.iter().filter_map(|field| field.path.config_key()).collect();
            let needs_restart = |key: &&Key| {
                kinds::of(key)
                    .zip(state.get(key))
                    .is_some_and(|(kind, it)| kind.needs_restart(it, &change.key, &config_keys))
            };
            let of_leases = std::mem::take(&mut change.restart_needed);
            change.restart_needed = direct
                .iter()
                .chain([&change.key])
                .filter(|key| !restarted.contains(*key))
                .filter(|key| of_leases.contains(key) || needs_restart(key))
                .cloned()
                .collect();
            change.used_by = all.into_iter().cloned().collect();
        }
        let after = Overlay::before_removals(state, &self.planned_write.changes);
        self.consequences = self
            .changes
            .iter()
            .flat_map(|change| consequence::of(change, state, &after, host_power::gained(change, state, &after)))
            .collect();
        self.notes.extend(left_behind::warnings(&self, state, &after));
        self.notes.extend(self.changes.iter().filter_map(|change| lasting_volumes(change, state)));
        self
    }
}

/// The users through which others may use an object: the profile with a pool, for the instances with that profile.
fn intermediaries(users: &BTreeMap<Key, Vec<Key>>) -> Vec<Key> {
    let is_named = |key: &&Key| kinds::all().iter().any(|kind| kind.names().contains(&key.kind.as_str()));
    users.values().flatten().filter(is_named).collect::<BTreeSet<_>>().into_iter().cloned().collect()
}

/// `restart needed: web1, web2`; empty without any.
pub fn restart_needed(keys: &[Key]) -> String {
    if keys.is_empty() { String::new() } else { format!("restart needed: {}", consequence::names(keys)) }
}

/// `used by 3 profiles and 1 project`.
pub fn used_by(keys: &[Key]) -> String {
    let mut kinds: BTreeMap<&str, usize> = BTreeMap::new();
    keys.iter().for_each(|key| *kinds.entry(key.kind.as_str()).or_default() += 1);
    let word = |kind: &str| kinds::find(kind).map_or(kind.to_owned(), |kind| kind.words().spoken.to_owned());
    let part = |(kind, count): (&str, usize)| format!("{count} {}{}", word(kind), if count == 1 { "" } else { "s" });
    let parts: Vec<String> = kinds.into_iter().map(part).collect();
    if parts.is_empty() { String::new() } else { format!("used by {}", parts.join(", ")) }
}

/// The note for a rebuild of an instance with volumes. The programs of a new image may convert their files.
fn lasting_volumes(change: &PlannedChange, state: &ClusterState) -> Option<Finding> {
    let instance = change.is_rebuild().then(|| state.get(&change.stored_key()))??;
    let devices = consequence::devices(&instance.key, instance.placement_policy, &Overlay::of(state));
    let volumes = devices.values().filter_map(|device| VolumeName::attached(|key| device.value(key)));
    let volumes = some_of(volumes.map(|volume| volume.name.to_owned()));
    let text = format!("{}: a way back restores its root, but does not roll back its volumes: {volumes}", change.key);
    let warning =
        Code::NoRollback.warning(text).helping("if the new root may convert their files, take snapshots first");
    (!volumes.is_empty()).then_some(Finding { severity: Severity::Note, ..warning })
}
