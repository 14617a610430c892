//! Splits a plan that is too large for one log entry. The changes are in the order of their dependencies, so every prefix of them
//! leaves a consistent state.

use std::collections::{BTreeMap, BTreeSet};

use crate::report::{Plan, PlannedWrite};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_model::{Change, ClusterState, CollectMap as _, Expect, Key, Object};

/// The room for the precondition and the history of one change, beside its key.
const OVERHEAD_BYTES: usize = 256;

/// One entry of a large apply.
pub struct PlanPart {
    plan: Plan,
    /// The objects of the part as they were planned on.
    state: ClusterState,
    /// The objects of earlier parts that this one may refer to.
    earlier: Vec<Key>,
}

impl PlanPart {
    /// The plan and its state. `stored` reads an object after the earlier parts were committed.
    pub fn ready<E>(&self, stored: impl Fn(&Key) -> Result<Option<Object>, E>) -> Result<(Plan, ClusterState), E> {
        let mut plan = self.plan.clone();
        for key in &self.earlier {
            let version = stored(key)?.as_ref().map(Object::version);
            plan.planned_write.expect.push(Expect { refers: true, ..Expect::at(key.clone(), version) });
        }
        Ok((plan, self.state.clone()))
    }
}

impl Plan {
    /// The parts, with about `bytes_max` each at most. `None` when the plan has to be one entry, or one change is too large.
    pub fn parts(&self, state: &ClusterState, bytes_max: usize) -> Option<Vec<PlanPart>> {
        let changes = &self.planned_write.changes;
        let is_step = |change: &Change| matches!(change, Change::Put(put) if FollowUp::of(&put.spec).is_some());
        if self.waves.is_some() || changes.len() != self.changes.len() || changes.iter().any(is_step) {
            return None;
        }
        let (mut starts, mut filled) = (vec![0], 0);
        for (index, (planned, change)) in self.changes.iter().zip(changes).enumerate() {
            let bytes = seedbed_model::json_len(change) + 2 * planned.key.to_string().len() + OVERHEAD_BYTES;
            if bytes > bytes_max || planned.earlier_key().is_some() {
                return None;
            }
            if filled + bytes > bytes_max {
                starts.push(index);
                filled = 0;
            }
            filled += bytes;
        }
        starts.push(changes.len());
        let positions: BTreeMap<&Key, usize> =
            self.changes.iter().enumerate().map(|(at, it)| (&it.key, at)).collect_map();
        let empty = Self { changes: Vec::new(), planned_write: PlannedWrite::default(), ..self.clone() };
        let part = |bounds: &[usize]| {
            let range = bounds[0]..bounds[1];
            let position = |expect: &Expect| positions.get(&expect.key).copied();
            let all = self.planned_write.expect.iter();
            let expect = all.clone().filter(|it| position(it).is_none_or(|at| range.contains(&at))).cloned().collect();
            let earlier = all.filter(|it| it.refers && position(it).is_some_and(|at| at < range.start));
            let own: BTreeSet<&Key> = self.changes[range.clone()].iter().map(|change| &change.key).collect();
            let is_kept = |key: &Key| own.contains(key) || !positions.contains_key(key);
            let objects =
                state.objects.iter().filter(|(key, _)| is_kept(key)).map(|(key, it)| (key.clone(), it.clone()));
            PlanPart {
                earlier: earlier.map(|it| it.key.clone()).collect(),
                state: ClusterState { revision: state.revision, objects: objects.collect_map() },
                plan: Self {
                    changes: self.changes[range.clone()].to_vec(),
                    planned_write: PlannedWrite { expect, changes: changes[range.clone()].to_vec(), seed: None },
                    ..empty.clone()
                },
            }
        };
        Some(starts.windows(2).map(part).collect())
    }
}
