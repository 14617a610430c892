//! The notes with which a plan against a base reports what only a cluster can know.

use std::collections::BTreeSet;

use super::assumptions::Assumptions;
use crate::diff::implied::stored_features;
use crate::diff::spelling::as_stored;
use crate::headline::some_of;
use crate::report::Plan;
use crate::rules::effective::is_instance;
use seedbed_kinds::directives::RENAMED_FROM;
use seedbed_kinds::effective_key;
use seedbed_model::{ClusterState, Code, Declared, Desired, Finding, Key, MemberName, Place, Severity};

fn note(text: impl Into<String>) -> Finding {
    Finding { severity: Severity::Note, ..Code::AssumedState.warning(text) }
}

/// For deletions that the caller has not requested.
pub fn pruning() -> Finding {
    note("objects are deleted only by an apply, a watch or a source with --prune")
}

/// What the plan takes for granted.
pub fn assumed(plan: &Plan, assumptions: &Assumptions, unchecked: &BTreeSet<Key>) -> Vec<Finding> {
    let reached = plan.reached().into_iter().filter(|key| unchecked.contains(key)).collect();
    let lists = [
        ("named for the first time and not declared, so assumed to exist", &assumptions.newly_named),
        ("not declared, so assumed to exist", &assumptions.existing),
        ("shown as new, but the base uses it, so it may exist with other values", &assumptions.newly_declared),
        ("not checked against the objects that it uses, which are not fully declared", &reached),
    ];
    let lists = lists.into_iter().filter(|(_, keys)| !keys.is_empty());
    let mut notes: Vec<Finding> =
        lists.map(|(text, keys)| note(format!("{text}: {}", some_of(keys.iter().map(Key::to_string))))).collect();
    if plan.reached().iter().any(is_instance) {
        notes.push(note(
            "instances are assumed to run unless declared as stopped; their members and images are unknown",
        ));
    }
    notes.push(note(
        "not checked without the server: whether it has the base, its drift, its other objects, and its hosts",
    ));
    notes
}

/// A warning for the changed declarations that the plan does not mention, such as a member for an instance that may be there already.
pub fn undecided(plan: &Plan, (base, desired): (&Desired, &Desired), state: &ClusterState) -> Option<Finding> {
    let shown: BTreeSet<Key> =
        plan.changes.iter().flat_map(|it| [it.key.unlocated(), it.stored_key().unlocated()]).collect();
    let content = |set: &Desired, key: &Key| {
        let mut declared = Declared { at: Place::default(), ..set.objects.get(key)?.clone() };
        declared.spec.0.remove(RENAMED_FROM);
        if let Some(stored) = state.get(key) {
            declared = as_stored(&declared, stored, &MemberName::EVERY.into()).into_owned();
        }
        Some(declared)
    };
    let explains_removals = plan.notes.iter().any(|note| Code::is_any(&note.code, &[Code::NotPruned, Code::LeftOver]));
    let is_undecided = |key: &&Key| {
        let (old, new) = (content(base, key), content(desired, key));
        let is_newly_pinned = old.as_ref().zip(new.as_ref()).is_some_and(|(old, new)| {
            is_instance(key) && old.members.is_empty() && new.members.keys().any(|member| !member.is_every())
        });
        let is_shown =
            new.is_none() && explains_removals || shown.contains(&effective_key(key, |it| stored_features(it, state)));
        is_newly_pinned || old != new && !is_shown
    };
    let keys: BTreeSet<&Key> = base.objects.keys().chain(desired.objects.keys()).filter(is_undecided).collect();
    (!keys.is_empty() && plan.barred.is_empty()).then(|| {
        let names = some_of(keys.into_iter().map(Key::to_string));
        Code::UndecidedChange
            .warning(format!("the declaration changes, and the effect depends on the cluster: {names}"))
    })
}
