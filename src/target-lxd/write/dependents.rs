//! The steps that a failure holds back. All others go on.

use std::collections::BTreeSet;

use super::steps::{WriteStage, WriteStep};
use crate::mapping::instance::STATE;
use crate::references::needs;
use seedbed_model::{Change, Key, ProjectName};
use seedbed_plan::Action;

/// What has failed or was held back so far.
#[derive(Default)]
pub struct FailedChanges {
    keys: BTreeSet<Key>,
    /// The same without their members, under their old names too.
    names: BTreeSet<Key>,
    /// The objects that use one of them.
    users: BTreeSet<Key>,
    /// Whether one of them is no deletion.
    has_write: bool,
    /// Whether an instance has not come through its restart or rebuild. The others might not either.
    has_turn: bool,
}

impl FailedChanges {
    /// `is_turn` is set for the failure of an instance in a rollout.
    pub fn add(&mut self, step: &WriteStep<'_>, is_turn: bool) {
        let planned = step.planned;
        self.keys.insert(planned.key.clone());
        self.names.extend([planned.key.unlocated(), planned.stored_key().unlocated()]);
        self.has_turn |= is_turn;
        if planned.action != Action::Delete {
            self.has_write = true;
            self.users.extend(planned.used_by.iter().cloned());
        }
    }

    pub fn has(&self, key: &Key) -> bool {
        self.keys.contains(key)
    }

    /// `is_repair` is set when the declaration of the step's object stays the same.
    pub fn holds_back(&self, step: &WriteStep<'_>, is_repair: impl FnOnce() -> bool) -> bool {
        let planned = step.planned;
        if self.has_turn && step.changes_files() {
            return true;
        }
        if self.keys.is_empty() || step.calls.is_empty() || self.keys.contains(&planned.key) {
            return self.keys.contains(&planned.key);
        }
        if planned.action == Action::Delete {
            // What has failed may be the replacement of the object, or still use it.
            return self.has_write || planned.used_by.iter().any(|user| self.names.contains(&user.unlocated()));
        }
        // After a new address, the failures could not be recorded.
        if step.stage == WriteStage::Address || matches!(step.stage, WriteStage::Turn(_)) && self.has_turn {
            return true;
        }
        let is_needed = |key: Key| {
            // A project without the feature has the objects of the default project.
            self.names.contains(&key) || self.names.contains(&Key { project: ProjectName::default(), ..key })
        };
        let depends = self.users.contains(&planned.stored_key())
            || matches!(&step.change, Some(Change::Put(put)) if needs(&put.key, &put.spec).into_iter().any(is_needed));
        // An instance that should be running already starts as it is.
        let only_starts = || {
            step.calls.iter().all(|call| ["start", "unfreeze"].contains(&call.verb))
                && planned.fields.iter().all(|field| field.path == STATE)
                && (planned.restarts.is_empty() || planned.action == Action::Retry)
        };
        depends && !(only_starts() && is_repair())
    }
}
