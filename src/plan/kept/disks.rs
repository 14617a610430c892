//! The disks that an entry points at other data. That deletes nothing, but the programs of an instance lose their files.

use std::collections::BTreeMap;

use crate::change::{FieldChange, PlannedChange};
use crate::diff::implied::stored_features;
use crate::overlay::Overlay;
use crate::report::Plan;
use crate::rules::effective::is_instance;
use crate::rules::references::add_references;
use crate::rules::references::meant;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{self, DataId};
use seedbed_kinds::effective_key;
use seedbed_kinds::instance::{Expanded, expanded};
use seedbed_kinds::profile::is_heritable;
use seedbed_model::{
    Change, ClusterState, Code, CollectMap as _, Config, FieldPath, Finding, Key, Object, PartialState, Put, ReadSet,
    Severity, Spec,
};

/// The field that lists such disks, if the plan changes neither a device nor a profile of its user.
const FILES_AT: &str = "files_at";

/// A path at which an instance, or the instances of a profile, get another volume.
pub struct ExchangedDisk {
    pub(super) user: Key,
    path: String,
    old: Key,
    new: Key,
}

impl std::fmt::Display for ExchangedDisk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { user, path, old, new } = self;
        write!(f, "{user} gets {new} at {}, without the files of {old}", seedbed_model::printable(path))
    }
}

/// The puts that may attach a volume.
pub(super) fn users(changes: &[Change]) -> impl Iterator<Item = &Put> {
    let puts = changes.iter().filter_map(|change| if let Change::Put(put) = change { Some(put) } else { None });
    puts.filter(|put| is_instance(&put.key) || is_heritable(&put.key) && put.references.iter().any(DataId::applies_to))
}

/// The stored object that a put changes or renames.
fn stored<'a>(put: &Put, changes: &[Change], state: &'a ClusterState) -> Option<&'a Object> {
    state.get(&put.key).or_else(|| {
        let earlier = data::predecessors(&Object { spec: put.spec.clone(), ..Object::blank(put.key.clone()) }).pop()?;
        state.get(&earlier.key).filter(|_| changes.contains(&Change::Forget { key: earlier.key.clone() }))
    })
}

/// Those of the [`users`] whose disks may change, each with its stored object.
fn changed<'a>(changes: &'a [Change], state: &'a ClusterState) -> impl Iterator<Item = (&'a Put, Option<&'a Object>)> {
    users(changes).map(|put| (put, stored(put, changes, state))).filter(|(put, old)| {
        old.is_none_or(|old| {
            ["devices", "profiles"].iter().any(|field| old.spec.0.get(*field) != put.spec.0.get(*field))
                || !old.assigned().map(|(member, _)| member).eq(put.placements.keys())
        })
    })
}

/// Adds what the other functions need to a read set.
pub(super) fn read(reads: &mut ReadSet, changes: &[Change], known: &PartialState) {
    reads.keys.extend(users(changes).map(|put| put.key.clone()));
    for (put, old) in changed(changes, &known.state).filter(|(put, _)| known.read_set.covers(&put.key)) {
        old.map(|it| &it.spec).into_iter().chain([&put.spec]).for_each(|spec| add_references(reads, &put.key, spec));
    }
    let profiles = known.state.objects.values().filter(|it| is_heritable(&it.key));
    profiles
        .filter(|it| it.references.iter().any(DataId::applies_to))
        .for_each(|it| add_references(reads, &it.key, &it.spec));
}

/// The volume at each path, without its member.
fn disks(key: &Key, spec: &Spec, state: &ClusterState) -> BTreeMap<String, Key> {
    let all: Option<Expanded> =
        if is_instance(key) { spec.read().ok().map(|spec| expanded(key, &spec, state)) } else { spec.read().ok() };
    let disk = |device: &Config| {
        let named = VolumeName::attached(|key| device.value(key))?.key(&key.project);
        Some((device.value("path")?.to_owned(), effective_key(&named, |project| stored_features(project, state))))
    };
    all.unwrap_or_default().devices.values().filter_map(disk).collect_map()
}

fn has_volumes(state: &ClusterState) -> bool {
    state.of_kind(seedbed_kinds::custom_volume::KIND).next().is_some()
}

/// The disks that show other data after the changes.
pub fn exchanged_disks(changes: &[Change], state: &ClusterState) -> Vec<ExchangedDisk> {
    if !has_volumes(state) {
        return Vec::new();
    }
    let (after, mut found) = (Overlay::after(state, changes), Vec::new());
    for (put, user) in changed(changes, state).filter_map(|(put, old)| Some((put, old?))) {
        for (path, named) in disks(&user.key, &user.spec, state) {
            let Some(next) = disks(&put.key, &put.spec, after.state()).remove(&path) else { continue };
            let is_seen = |volume: &Key| {
                is_heritable(&user.key) || user.assigned().any(|(member, _)| volume.location.as_ref() == Some(member))
            };
            let exchanged = |old: Key| {
                let id = DataId::of(state.get(&old).filter(|it| data::holds_data(it) && !it.is_lost())?);
                let new = after
                    .state()
                    .get(&next.clone().located(put.placements.keys().next().or(old.location.as_ref())?))?;
                (DataId::of(new) != id).then(|| ExchangedDisk {
                    user: put.key.clone(),
                    path: path.clone(),
                    old,
                    new: new.key.clone(),
                })
            };
            found.extend(meant(&named, state).into_iter().filter(is_seen).filter_map(exchanged));
        }
    }
    found
}

/// A volume that gets a new user while it is being moved. What that user writes would be deleted with it.
pub(super) fn attached_while_moving(changes: &[Change], state: &ClusterState) -> Option<Key> {
    state.of_kind(seedbed_kinds::custom_volume::KIND).find_map(|it| data::copy_of(it, state))?;
    let after = Overlay::after(state, changes).into_state();
    changed(changes, state).find_map(|(put, old)| {
        let before = old.map(|it| disks(&it.key, &it.spec, state)).unwrap_or_default();
        let mut added =
            disks(&put.key, &put.spec, &after).into_values().filter(|new| before.values().all(|it| it != new));
        added.find_map(|named| {
            let mut volumes = meant(&named, &after);
            volumes.retain(|it| put.placements.keys().all(|member| it.location.as_ref() == Some(member)));
            let all_move =
                volumes.iter().all(|key| after.get(key).is_some_and(|it| data::copy_of(it, &after).is_some()));
            volumes.pop().filter(|_| all_move)
        })
    })
}

impl PlannedChange {
    /// Whether its fields show that a disk may change.
    pub(super) fn lists_disks(&self) -> bool {
        self.fields.iter().any(|field| ["devices", "profiles", FILES_AT].contains(&field.path.field()))
    }
}

impl Plan {
    /// Names each disk that shows other data afterwards.
    pub(crate) fn list_exchanged_disks(&mut self, state: &ClusterState) {
        for disk in exchanged_disks(&self.planned_write.changes, state) {
            if let Some(change) = self.changes.iter_mut().find(|it| it.key == disk.user && !it.lists_disks()) {
                let [old, new] = [&disk.old, &disk.new].map(|key| Some(key.to_string()));
                change.fields.push(FieldChange::at(FieldPath::new(&[FILES_AT, &disk.path]), old, new));
            }
            self.notes.push(Finding { severity: Severity::Note, ..Code::LeftBehind.warning(disk.to_string()) });
        }
    }
}
