//! Refuses a removal and a creation that look like a rename or a move. The new object would be empty, and the data would be
//! deleted with the old one, or be written by both.

use crate::kinds::custom_volume::VolumeName;
use crate::kinds::{self, Kind};
use crate::model::{Change, Finding, Key, Object, Put, Spec};
use crate::plan::change::{Action, PlannedChange};
use crate::plan::diff::merge::{APPLIED_HERE, APPLIED_MEMBERS};
use crate::plan::impact::consequence::has_data;

/// Declared fields that say nothing of what an object is.
const INCIDENTAL: [&str; 4] = ["description", "state", APPLIED_HERE, APPLIED_MEMBERS];

/// An error for each of the `undeclared` objects with data whose place a new one seems to take.
pub fn check<'a>(undeclared: impl Iterator<Item = &'a Object>, changes: &[(PlannedChange, Change)]) -> Vec<Finding> {
    let finding = |old: &Object| {
        let kind = kinds::of(&old.key).filter(|_| has_data(old))?;
        let is_successor = |(planned, change): &&(PlannedChange, Change)| {
            planned.action == Action::Create && matches!(change, Change::Put(put) if resembles(old, put))
        };
        let (planned, _) = changes.iter().find(is_successor)?;
        let finding = refusal(kind, &old.key, &planned.key);
        Some(Finding { place: planned.at.clone(), ..finding })
    };
    undeclared.filter_map(finding).collect()
}

fn resembles(old: &Object, new: &Put) -> bool {
    if (&old.key.kind, &old.key.project) != (&new.key.kind, &new.key.project) || old.key.name == new.key.name {
        return false;
    }
    let same = |old: &Spec, new: &Spec| {
        let mut fields = old.0.keys().chain(new.0.keys());
        fields.all(|field| INCIDENTAL.contains(&field.as_str()) || old.0.get(field) == new.0.get(field))
    };
    let is_declared_alike = old.applied.as_ref().zip(new.applied.as_ref()).is_some_and(|(old, new)| same(old, new));
    match VolumeName::of(&old.key).zip(VolumeName::of(&new.key)) {
        Some((from, to)) => from.name == to.name || is_declared_alike && from.pool == to.pool,
        None => is_declared_alike,
    }
}

fn refusal(kind: &dyn Kind, old: &Key, new: &Key) -> Finding {
    let (noun, arguments) = (kind.words().noun, kind.arguments(old));
    let text = format!("{new} looks like {old}, which is no longer declared, and would not get its data");
    Finding::error("SB078", text)
        .helping(format!(
            "to keep the data, or both objects: seedbed adopt {old} --release; then rename or copy it by hand"
        ))
        .helping(format!("to begin without the data: seedbed {noun} delete {arguments}"))
}
