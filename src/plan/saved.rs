//! Takes a plan apart for storage, and restores it.

use std::collections::BTreeMap;

use super::change::PlannedChange;
use super::report::{Plan, PlannedWrite};
use seedbed_model::{Change, ClusterState, CollectMap as _, Expect, Key};

impl Plan {
    /// The preconditions and changes of the plan's write. They contain values, secrets included.
    pub fn write_parts(&self) -> (Vec<Expect>, Vec<Change>) {
        (self.planned_write.expect.clone(), self.planned_write.changes.clone())
    }

    /// A copy without the write, which is most of a plan's size.
    #[must_use]
    pub fn without_write(&mut self) -> Self {
        let write = std::mem::take(&mut self.planned_write);
        let copy = self.clone();
        self.planned_write = write;
        copy
    }

    /// Moves the write to another plan, which is [a copy](Self::without_write) of this one.
    pub fn move_write_to(&mut self, copy: &mut Self) {
        copy.planned_write = std::mem::take(&mut self.planned_write);
    }

    /// Puts the secret values of instances and profiles into the changes. `state` is what the plan was computed from.
    pub fn reveal(&mut self, state: &ClusterState) {
        let mut by_key: BTreeMap<Key, &mut PlannedChange> =
            self.changes.iter_mut().rev().map(|planned| (planned.key.clone(), planned)).collect_map();
        for change in &self.planned_write.changes {
            let Change::Put(put) = change else { continue };
            let Some(planned) = by_key.get_mut(&put.key) else { continue };
            let before = state.get(&planned.stored_key()).map(|stored| &stored.spec);
            super::diff::fields::reveal(&put.key, &mut planned.fields, before, &put.spec);
        }
    }

    /// Restores the write of a plan that was read from JSON.
    #[must_use]
    pub fn with_write_parts(self, expect: Vec<Expect>, changes: Vec<Change>) -> Self {
        Self { planned_write: PlannedWrite { expect, changes, ..self.planned_write }, ..self }
    }
}
