//! Manual changes after an apply. A rollback leaves them unchanged and lists them.

use std::collections::BTreeSet;

use super::prior_state::PriorState;
use crate::context::Context;
use crate::drift::drift;
use crate::report::Plan;
use seedbed_kinds::Rng;
use seedbed_kinds::data::{holds_data, predecessors};
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_kinds::records::history::PriorObjects;
use seedbed_kinds::secrets::declaration;
use seedbed_model::{ClusterState, Code, Finding, Key, Phase, PriorAction, Severity};

/// How many objects are listed by name.
const NAMED_MAX: usize = 5;

impl Plan {
    /// Adds a warning for each change that remains.
    pub fn warn_of(&mut self, left: &[RemainingChange]) {
        self.notes.extend(left.iter().map(super::remainder::warning));
    }

    /// Adds notes on objects that were changed or deleted manually and that this plan leaves unchanged. `applies` is
    /// the whole history in order; `past` is the state that the plan restores.
    #[must_use]
    pub fn with_changes_by_hand(
        mut self,
        (past, applies): (&PriorState, &[PriorObjects]),
        state: &ClusterState,
        context: &Context<'_>,
        rng: &mut dyn Rng,
    ) -> Self {
        let planned: BTreeSet<Key> =
            self.changes.iter().flat_map(|change| [change.key.clone(), change.stored_key()]).collect();
        let is_planned = |key: &Key| planned.contains(key);
        let declared =
            state.objects.values().filter(|object| declaration(object).is_some() && !is_planned(&object.key));
        let changed = drift(declared, state, context, rng).into_iter().map(|change| change.key);
        let changed: BTreeSet<Key> = changed.filter(|key| !is_planned(key) && state.get(key).is_some()).collect();
        let deleted = deleted(applies, past, state).into_iter().filter(|key| !is_planned(key)).collect();
        let notes: Vec<Finding> =
            [(changed, "changed"), (deleted, "deleted")].iter().filter_map(|(keys, done)| note(keys, done)).collect();
        self.notes.extend(notes);
        self
    }
}

impl PriorState {
    /// Excludes the objects with data that the `earlier` applies have left, that were deleted manually, and that a later apply
    /// has made again. They look new, but the revision has them. Returns a note for each.
    pub fn keep_recreated(&mut self, earlier: &[PriorObjects], state: &ClusterState) -> Vec<Finding> {
        let mut kept = left_by(earlier);
        kept.retain(|key| self.is_created_since(key) && state.get(key).is_some_and(holds_data));
        kept.iter().for_each(|key| self.drop(key));
        let text =
            |key: &Key| format!("{key} was deleted manually and created again, and is left unchanged with its data");
        kept.iter().map(|key| Finding { severity: Severity::Note, ..Code::HandEdits.warning(text(key)) }).collect()
    }
}

/// The objects that exist after these applies, unless somebody has deleted them.
fn left_by(applies: &[PriorObjects]) -> BTreeSet<Key> {
    let mut left = BTreeSet::new();
    for was in applies.iter().flat_map(|before| &before.objects) {
        match was.action {
            PriorAction::Delete | PriorAction::Rename => left.remove(&was.key),
            _ => left.insert(was.key.clone()),
        };
    }
    left
}

/// The objects that the applies have left behind and that were deleted without an apply.
fn deleted(applies: &[PriorObjects], past: &PriorState, state: &ClusterState) -> BTreeSet<Key> {
    let mut left = left_by(applies);
    let is_gone = |key: &Key| state.get(key).is_none_or(|object| object.phase == Phase::Deleting);
    let renamed: BTreeSet<Key> = state.objects.values().flat_map(predecessors).map(|it| it.key).collect();
    // An object that did not exist at that time is not missing.
    left.retain(|key| is_gone(key) && !renamed.contains(key) && past.object(key) != Some(None));
    left
}

fn note(keys: &BTreeSet<Key>, done: &str) -> Option<Finding> {
    let named: Vec<String> = keys.iter().take(NAMED_MAX).map(Key::to_string).collect();
    let more = match keys.len() {
        0 => return None,
        all if all > NAMED_MAX => format!(" and {} more", all - NAMED_MAX),
        _ => String::new(),
    };
    let text = format!(
        "{}{more}: {done} manually since it was applied, and left unchanged; to restore it, apply its manifest",
        named.join(", ")
    );
    Some(Finding { severity: Severity::Note, ..Code::HandEdits.warning(text) })
}
