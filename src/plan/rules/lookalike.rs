//! Refuses a removal and a creation that look like a rename or a move. The new object would be empty, and the data would be
//! deleted with the old one, or be written by both.

use crate::change::{Action, PlannedChange};
use crate::context::WantedObjects;
use crate::diff::fields::OWNER;
use crate::diff::merge::{APPLIED_HERE, APPLIED_MEMBERS};
use crate::headline::some_of;
use crate::succession::earlier_name;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{DataId, holds_data};
use seedbed_kinds::directives::{PRUNE, REBUILD, RENAMED_FROM, RESTART, SECRETS, prunes_strictly};
use seedbed_kinds::{self as kinds, Kind};
use seedbed_model::{Change, ClusterState, Code, Finding, Key, Object, Put, Severity, Spec};

/// Declared fields that say nothing of what an object is.
const INCIDENTAL: [&str; 8] = ["description", "state", PRUNE, REBUILD, RESTART, SECRETS, APPLIED_HERE, APPLIED_MEMBERS];

/// An error for each of the `undeclared` objects with data whose place a new one seems to take. With `prune: strict`, that is
/// any object of its kind that is created, adopted, or `returning` with its kept data.
pub fn check<'a>(
    undeclared: impl Iterator<Item = &'a Object>,
    changes: &[(PlannedChange, Change)],
    returning: &[Key],
    wanted: &WantedObjects<'_>,
) -> Vec<Finding> {
    let earlier = |key: &Key| wanted.get(key)?.spec.0.get(RENAMED_FROM)?.as_str();
    let finding = |old: &Object| {
        let kind = kinds::of(&old.key).filter(|_| holds_data(old))?;
        let is_successor = |(planned, change): &&(PlannedChange, Change)| {
            planned.action == Action::Create
                && match earlier(&planned.key) {
                    // It is created, so its earlier name has matched nothing: that may be a typing error.
                    Some(name) => !name.is_empty() && planned.key.kind == old.key.kind,
                    None => matches!(change, Change::Put(put) if resembles(old, put)),
                }
        };
        let is_strict = old.management.may_delete && prunes_strictly(old.applied.as_ref());
        let is_adopted = |it: &PlannedChange| it.fields.iter().any(|field| field.path == OWNER);
        let arriving = changes.iter().map(|(it, _)| it).filter(|it| it.action == Action::Create || is_adopted(it));
        let any_new = || arriving.map(|it| &it.key).chain(returning).find(|it| is_strict && it.kind == old.key.kind);
        let new = changes.iter().find(is_successor).map(|(it, _)| &it.key).or_else(any_new)?;
        Some(Finding { place: wanted.get(new).map(|it| it.at.clone()), ..refusal(kind, old, new, is_strict) })
    };
    undeclared.filter_map(finding).collect()
}

/// A warning for each `pruned` object with data while one of its kind is created in its project. That may be a rename with other
/// changes, which [`check`] cannot tell from a replacement.
pub fn notes<'a>(
    pruned: impl Iterator<Item = &'a Object>,
    changes: &[(PlannedChange, Change)],
    wanted: &WantedObjects<'_>,
) -> Vec<Finding> {
    let note = |old: &Object| {
        let key = &old.key;
        let (new, _) = changes.iter().find(|(new, _)| {
            new.action == Action::Create
                && new.kept_data().is_none()
                && new.key.kind == key.kind
                && new.key.project == key.project
                && new.key.name != key.name
                && wanted.get(&new.key).is_some_and(|it| !it.spec.0.contains_key(RENAMED_FROM))
        })?;
        let text = format!(
            "{} does not get the data of {key}, which is pruned; if this is a rename, add: renamed_from: {}",
            new.key,
            earlier_name(key)
        );
        Some(Finding { place: new.at.clone(), ..Code::LikelyRename.warning(text) })
    };
    pruned.filter(|old| holds_data(old)).filter_map(note).collect()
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

fn refusal(kind: &dyn Kind, old: &Object, new: &Key, is_strict: bool) -> Finding {
    let key = &old.key;
    let (text, give_up) = match is_strict {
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
    let keep = match key.project == new.project {
        true => format!("to keep the data, declare {new} with: renamed_from: {}", earlier_name(key)),
        false => format!("to keep the data, export the {} and import it into the other project", kind.words().spoken),
    };
    Code::LikelyRename.error(text).helping(keep).helping(give_up)
}
