//! A rollback suspends the sources whose objects it changes. Their next round would apply the same manifests again.

use std::collections::BTreeSet;

use crate::change::unchanged;
use crate::report::Plan;
use seedbed_kinds::Resource as _;
use seedbed_kinds::source::SourceKind;
use seedbed_model::{Change, ClusterState, Code, Expect, Key, Timestamp, suggest};

impl Plan {
    /// The same rollback, which also suspends the owners of its objects. The history does not record the suspension, so no
    /// later rollback ends it.
    #[must_use]
    pub fn suspending_sources(mut self, state: &ClusterState, now: Timestamp) -> Self {
        let present = self.changes.iter().filter_map(|it| state.get(&it.stored_key())?.management.source.as_deref());
        let restored = self.planned_write.changes.iter().filter_map(|change| match change {
            Change::Put(put) => put.management.as_ref()?.source.as_deref(),
            _ => None,
        });
        let owners: BTreeSet<Key> = present.chain(restored).map(SourceKind::key).collect();
        for key in owners {
            let write = &mut self.planned_write;
            if let Some(source) = state.get(&key).filter(|_| self.changes.iter().all(|it| it.key != key)) {
                write.expect.push(Expect::unchanged(source));
                write.changes.push(Change::Put(unchanged(source)));
            }
            for change in &mut write.changes {
                if let Change::Put(put) = change
                    && put.key == key
                {
                    SourceKind::suspend_until_resumed(&mut put.spec, now);
                    self.notes.push(Code::SourceSuspended.warning(format!(
                        "the rollback suspends {key}; correct its manifests, then: {}",
                        suggest!("source resume {}", key.name)
                    )));
                }
            }
        }
        self
    }
}
