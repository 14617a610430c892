//! Derives the audit entry of a command. This is a pure function, so that every member writes the same entry.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::apply::Changed;
use super::packed::PackedObject;
use super::state_view::PackedView;
use seedbed_model::{
    AuditEntry, AuditedAction, AuditedChange, CollectMap as _, Command, Condition, ConditionState, Key, Object, Phase,
    PlacementReport, ReasonCode, Report, Write,
};

/// What a command has changed in the state `before`; `None` when it is not worth an entry.
pub fn entry(before: &dyn PackedView, command: &Command, changed: &Changed) -> Option<AuditEntry> {
    let entry = match command {
        Command::Write(write) => written(before, write, changed),
        Command::Report(report) => reported(before, report, changed),
    };
    Some(entry).filter(|entry| !entry.what.is_empty())
}

fn written(before: &dyn PackedView, write: &Write, changed: &Changed) -> AuditEntry {
    let change = |(key, new): (&Key, &Option<PackedObject>)| {
        let old = new.as_ref().and_then(|_| before.object(key));
        let (did, names) = match (&old, new) {
            (_, None) => before.versions(key).map(|_| (AuditedAction::Delete, Vec::new()))?,
            (None, Some(new)) if new.bare.phase == Phase::Pending => (AuditedAction::Define, Vec::new()),
            (None, Some(_)) => (AuditedAction::Create, Vec::new()),
            (Some(old), Some(new)) if new.bare.phase == Phase::Deleting && old.bare.phase != Phase::Deleting => {
                (AuditedAction::Delete, Vec::new())
            }
            // Another object now refers to it, which is no change of its own.
            (Some(old), Some(new)) if is_only_referred(old, new) => return None,
            (Some(old), Some(new)) if old.bare.phase == Phase::Pending => (
                if new.bare.phase == Phase::Pending { AuditedAction::Define } else { AuditedAction::Create },
                names(old, new),
            ),
            (Some(old), Some(new)) => (AuditedAction::Change, names(old, new)),
        };
        Some(AuditedChange { did, key: key.to_string(), member: String::new(), names })
    };
    let what = changed.iter().filter_map(change).collect();
    AuditEntry { at: write.at, by: write.by.clone(), from: write.origin.clone(), what }
}

/// Whether the only change of an object is that another one may now refer to it.
fn is_only_referred(old: &PackedObject, new: &PackedObject) -> bool {
    old.bare.referred != new.bare.referred
        && (&old.spec, &old.applied) == (&new.spec, &new.applied)
        && Object { referred: new.bare.referred, ..old.bare.clone() } == new.bare
}

/// The paths at which two versions of an object differ, without the values.
fn names(old: &PackedObject, new: &PackedObject) -> Vec<String> {
    let (old_spec, new_spec) = (old.spec.parsed().0, new.spec.parsed().0);
    let (old, new) = (&old.bare, &new.bare);
    let mut names = Vec::new();
    if old.phase != new.phase {
        names.push("phase".to_owned());
    }
    let fields: BTreeSet<&String> = old_spec.keys().chain(new_spec.keys()).collect();
    for field in fields {
        match (old_spec.get(field), new_spec.get(field)) {
            (was, is) if was == is => {}
            (Some(Value::Object(was)), Some(Value::Object(is))) => {
                names.extend(differing(was, is).into_iter().map(|key| format!("{field}.{key}")));
            }
            _ => names.push(field.clone()),
        }
    }
    if old.management != new.management {
        names.push("management".to_owned());
    }
    let nothing = BTreeMap::new();
    let config = |object: &Object, member| object.placements.get(member).map(|it| it.config.0.clone());
    for member in old.placements.keys().chain(new.placements.keys()).collect::<BTreeSet<_>>() {
        match (config(old, member), config(new, member)) {
            (Some(was), Some(is)) => {
                names.extend(differing(&was, &is).into_iter().map(|key| format!("members.{member}.{key}")));
            }
            (was, is) => {
                names.push(format!("members.{member}"));
                let (was, is) = (was.unwrap_or_default(), is.unwrap_or_default());
                let keys = differing(&was, &nothing).into_iter().chain(differing(&nothing, &is));
                names.extend(keys.map(|key| format!("members.{member}.{key}")));
            }
        }
    }
    names
}

/// The keys whose values differ between two maps of any type.
fn differing<'a, M, V>(was: &'a M, is: &'a M) -> BTreeSet<&'a String>
where
    &'a M: IntoIterator<Item = (&'a String, &'a V)>,
    V: PartialEq + 'a,
{
    let old: BTreeMap<&String, &V> = was.into_iter().collect_map();
    let new: BTreeMap<&String, &V> = is.into_iter().collect_map();
    old.keys().chain(new.keys()).copied().filter(|key| old.get(*key) != new.get(*key)).collect()
}

fn reported(before: &dyn PackedView, report: &Report, changed: &Changed) -> AuditEntry {
    let old: BTreeMap<&Key, Object> =
        changed.keys().filter_map(|key| Some((key, before.object(key)?.bare))).collect_map();
    let change = |entry: &PlacementReport| {
        let was = old.get(&entry.key)?.placements.get(&entry.member)?;
        let is = changed.get(&entry.key)?.as_ref()?.bare.placements.get(&entry.member)?;
        let did = turned(&was.condition, &is.condition)?;
        Some(AuditedChange { did, key: entry.key.to_string(), member: entry.member.0.clone(), names: Vec::new() })
    };
    let what = report.entries.iter().filter_map(change).collect();
    AuditEntry { at: report.at, by: "reconciler".to_owned(), from: None, what }
}

/// The drift or the repair that a new condition reports.
fn turned(was: &Condition, is: &Condition) -> Option<AuditedAction> {
    let is_other = was.reason != is.reason || was.since != is.since;
    match (was.state, is.state) {
        (_, ConditionState::Ready) if is.reason == ReasonCode::Restored && is_other => Some(AuditedAction::Healed),
        (ConditionState::Drifted, ConditionState::Ready) => Some(AuditedAction::Cleared),
        (ConditionState::Drifted, ConditionState::Drifted) => None,
        (_, ConditionState::Drifted) => Some(AuditedAction::Drifted),
        _ => None,
    }
}
