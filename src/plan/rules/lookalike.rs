//! Refuses a removal and a creation that look like a rename or a move. The new object would be empty, and the data would be
//! deleted with the old one, or be written by both.

use std::collections::BTreeSet;

use crate::change::{Action, PlannedChange};
use crate::context::WantedObjects;
use crate::diff::declared_configs::{APPLIED_HERE, APPLIED_MEMBERS};
use crate::diff::fields::OWNER;
use crate::headline::some_of;
use crate::succession::earlier_name;
use seedbed_kinds as kinds;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{DataId, holds_data};
use seedbed_kinds::directives::{PRUNE, REBUILD, REBUILD_ON, RENAMED_FROM, RESTART, SECRETS, prunes_strictly};
use seedbed_kinds::instance::service::order::{numbered, unnumbered};
use seedbed_model::{Change, ClusterState, Code, Finding, Key, Object, Put, Severity, Spec};

/// Declared fields that say nothing of what an object is.
const INCIDENTAL: [&str; 11] = [
    seedbed_kinds::directives::MERGED,
    "description",
    "state",
    seedbed_kinds::directives::OWNERSHIP,
    PRUNE,
    REBUILD,
    REBUILD_ON,
    RESTART,
    SECRETS,
    APPLIED_HERE,
    APPLIED_MEMBERS,
];

/// An error for each of the `undeclared` objects with data whose place a new one seems to take. With `prune: strict`, that is
/// any object of its kind that is created, adopted, or `returning` with its kept data.
pub fn check<'a>(
    undeclared: impl Iterator<Item = &'a Object>,
    changes: &[(PlannedChange, Change)],
    returning: &[Key],
    wanted: &WantedObjects<'_>,
) -> Vec<Finding> {
    let successors = |old: &Object| successors(old, changes, returning, wanted);
    // Those with a counterpart choose first.
    let (first, later): (Vec<_>, Vec<_>) = undeclared
        .filter(|old| holds_data(old))
        .partition(|old| successors(old).iter().any(|new| is_counterpart(&old.key, new)));
    let mut taken = BTreeSet::new();
    let finding = |old: &Object| {
        let (kind, all) = (kinds::of(&old.key)?, successors(old));
        let new = closest(&old.key, all.iter().copied().filter(|it| !taken.contains(it))).or(all.first().copied())?;
        let keep = if !created(changes).any(|it| it == new) {
            format!("declare {} again: {new} has data of its own", old.key)
        } else if old.key.project != new.project {
            format!("export the {} and import it into the other project", kind.words().spoken)
        } else if taken.insert(new) {
            rename_hint(&old.key, new, wanted)
        } else {
            format!("declare {} again: {new} can get the data of only one object", old.key)
        };
        Some(Finding { place: wanted.get(new).map(|it| it.at.clone()), ..refusal(old, new, &keep) })
    };
    first.into_iter().chain(later).filter_map(finding).collect()
}

/// The new objects that seem to take the place of `old`.
fn successors<'a>(
    old: &Object,
    changes: &'a [(PlannedChange, Change)],
    returning: &'a [Key],
    wanted: &WantedObjects<'_>,
) -> Vec<&'a Key> {
    let earlier = |key: &Key| wanted.get(key)?.spec.0.get(RENAMED_FROM)?.as_str();
    let is_successor = |(planned, change): &&(PlannedChange, Change)| {
        planned.action == Action::Create
            && match earlier(&planned.key) {
                // It is created, so its earlier name has matched nothing: that may be a typing error.
                Some(name) => !name.is_empty() && planned.key.kind == old.key.kind,
                None => matches!(change, Change::Put(put) if resembles(old, put)),
            }
    };
    let mut all: Vec<&Key> = changes.iter().filter(is_successor).map(|(it, _)| &it.key).collect();
    if all.is_empty() && is_strict(old) {
        all.extend(created(changes).chain(with_own_data(changes, returning)).filter(|it| it.kind == old.key.kind));
    }
    all
}

/// An object that was lost with its member has no data left for `prune: strict` to guard, unless it was moving: its
/// other member may have the data.
fn is_strict(object: &Object) -> bool {
    let has_no_data = object.is_lost() && !object.is_moving();
    object.management.may_delete && prunes_strictly(object.applied.as_ref()) && !has_no_data
}

/// A warning for each `pruned` object with data while one of its kind is new in its project. That may be a rename with other
/// changes, which [`check`] cannot tell from a replacement.
pub fn notes<'a>(
    pruned: impl Iterator<Item = &'a Object>,
    changes: &[(PlannedChange, Change)],
    returning: &[Key],
    wanted: &WantedObjects<'_>,
) -> Vec<Finding> {
    let note = |Object { key, .. }: &Object| {
        let may_follow = |new: &&Key| {
            (&new.kind, &new.project) == (&key.kind, &key.project)
                && new.name != key.name
                && wanted.get(*new).is_some_and(|it| !it.spec.0.contains_key(RENAMED_FROM))
        };
        let (new, remedy) = match closest(key, created(changes).filter(may_follow)) {
            Some(new) => (new, format!("if this is a rename, {}", rename_hint(key, new, wanted))),
            None => (with_own_data(changes, returning).find(may_follow)?, "it has data of its own".to_owned()),
        };
        let text = format!("{new} does not get the data of {key}, which is pruned; {remedy}");
        Some(Finding { place: wanted.get(new).map(|it| it.at.clone()), ..Code::LikelyRename.warning(text) })
    };
    pruned.filter(|old| holds_data(old)).filter_map(note).collect()
}

/// Whether two objects are on the same member, and have the same number in their counts.
fn is_counterpart(old: &Key, new: &Key) -> bool {
    let number = |key: &Key| key.name.rsplit_once('-').and_then(|(_, number)| number.parse::<usize>().ok());
    old.location == new.location && number(old) == number(new)
}

/// The first counterpart of `old` among the `new` objects, or else the first of all.
fn closest<'a>(old: &Key, new: impl Iterator<Item = &'a Key>) -> Option<&'a Key> {
    let mut new = new.peekable();
    let first = new.peek().copied();
    new.find(|it| is_counterpart(old, it)).or(first)
}

/// How to give `new` the data of `old`. One declaration may stand for several objects, which all get its `renamed_from`.
fn rename_hint(old: &Key, new: &Key, wanted: &WantedObjects<'_>) -> String {
    let place = |number: usize| wanted.get(&numbered(&unnumbered(new), number)).map(|it| &it.at);
    let own_place = wanted.get(new).map(|it| &it.at);
    let is_namesake = |it: &Key| it.name == new.name && it != new && it.unlocated() == new.unlocated();
    if place(1) == own_place && place(2) == own_place {
        format!("declare the instances of the `count` singly for one apply, {new} with: renamed_from: {}", old.name)
    } else if new.location.is_some() && wanted.keys().any(is_namesake) {
        format!("declare {} with: renamed_from: {}", new.unlocated(), earlier_name(&old.unlocated()))
    } else {
        format!("declare {new} with: renamed_from: {}", earlier_name(old))
    }
}

/// The objects that begin empty.
fn created(changes: &[(PlannedChange, Change)]) -> impl Iterator<Item = &Key> {
    changes.iter().filter(|(it, _)| it.action == Action::Create && it.kept_data().is_none()).map(|(it, _)| &it.key)
}

/// The objects that are new to the source, and are adopted or return with their kept data.
fn with_own_data<'a>(changes: &'a [(PlannedChange, Change)], returning: &'a [Key]) -> impl Iterator<Item = &'a Key> {
    let is_new = |it: &&PlannedChange| match it.action {
        Action::Create => it.kept_data().is_some(),
        _ => it.fields.iter().any(|field| field.path == OWNER),
    };
    changes.iter().map(|(it, _)| it).filter(is_new).map(|it| &it.key).chain(returning)
}

/// The note for the objects whose data a source may prune from now on. Its next set is applied before anybody reads [`notes`].
pub fn newly_deletable(
    changes: &[(PlannedChange, Change)],
    wanted: &WantedObjects<'_>,
    state: &ClusterState,
) -> Option<Finding> {
    let gains = |(planned, change): &&(PlannedChange, Change)| {
        DataId::applies_to(&planned.key)
            && matches!(change, Change::Put(put) if put.management.as_ref().is_some_and(|it| it.may_delete))
            && wanted.get(&planned.key).is_none_or(|it| !it.spec.0.contains_key(PRUNE))
            && state.get(&planned.key).is_none_or(|it| !it.management.may_delete)
    };
    let names = some_of(changes.iter().filter(gains).map(|(planned, _)| planned.key.to_string()));
    let text = format!(
        "{names}: with `delete: allow`, a rename without `renamed_from` can delete the data too; to refuse that, add: prune: strict"
    );
    (!names.is_empty()).then(|| Finding { severity: Severity::Note, ..Code::LikelyRename.warning(text) })
}

fn resembles(old: &Object, new: &Put) -> bool {
    let is_same_project = old.key.project == new.key.project;
    if old.key.kind != new.key.kind || is_same_project && old.key.name == new.key.name {
        return false;
    }
    let is_named_alike = |key: &Key| {
        let volumes = VolumeName::of(key).zip(VolumeName::of(&new.key));
        volumes.map_or(key.name == new.key.name, |(from, to)| from.name == to.name)
    };
    // The revert of a commit with a rename declares an earlier name.
    let has_its_name =
        is_named_alike(&old.key) || kinds::data::predecessors(old).iter().any(|it| is_named_alike(&it.key));
    // Where the data would really be deleted, a rename that comes with other keys counts, too.
    let counts =
        |field: &&String| !(INCIDENTAL.contains(&field.as_str()) || old.management.may_delete && *field == "config");
    let same = |old: &Spec, new: &Spec| {
        old.0.keys().chain(new.0.keys()).filter(counts).all(|field| old.0.get(field) == new.0.get(field))
    };
    has_its_name
        || is_same_project && old.applied.as_ref().zip(new.applied.as_ref()).is_some_and(|(old, new)| same(old, new))
}

fn refusal(old: &Object, new: &Key, keep: &str) -> Finding {
    let key = &old.key;
    let (text, give_up) = match is_strict(old) {
        true => (
            format!(
                "{key} has `prune: strict` and is no longer declared, while {new} is new and would not get its data"
            ),
            format!("to delete the data, use two applies: add {new} once {key} is gone"),
        ),
        false => (
            format!("{new} looks like {key}, which is no longer declared, and would not get its data"),
            format!("to begin without the data, declare {new} with: renamed_from: \"\""),
        ),
    };
    Code::LikelyRename.error(text).helping(format!("to keep the data, {keep}")).helping(give_up)
}
