//! Takes a plan apart for storage, and restores it.

use super::report::{Plan, PlannedWrite};
use seedbed_model::{Change, ClusterState, Expect};

impl Plan {
    /// The preconditions and changes of the plan's write. They contain values, secrets included.
    pub fn write_parts(&self) -> (Vec<Expect>, Vec<Change>) {
        (self.planned_write.expect.clone(), self.planned_write.changes.clone())
    }

    /// Puts the secret values of instances and profiles into the changes. `state` is what the plan was computed from.
    #[doc(hidden)]
    pub fn reveal(&mut self, state: &ClusterState) {
        for change in &self.planned_write.changes {
            let Change::Put(put) = change else { continue };
            let Some(planned) = self.changes.iter_mut().find(|planned| planned.key == put.key) else { continue };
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
