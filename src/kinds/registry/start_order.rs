//! The order in which a member brings its objects back after it has started. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use seedbed_model::{CollectMap as _, Key};

/// The place of an object in that order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StartOrder {
    /// Higher ones come first. Those of one priority come together.
    pub priority: i64,
    /// Whether those of its own priority with later names wait for it, too.
    pub is_awaited: bool,
}

impl StartOrder {
    /// For each object, those that come right before it. No project waits for another one, which could keep it off for hours.
    pub fn predecessors(mut all: Vec<(Key, Self)>) -> BTreeMap<Key, Vec<Key>> {
        all.sort_by_cached_key(|(key, order)| (key.project.clone(), Reverse(order.priority), key.clone()));
        all.chunk_by(|(one, _), (next, _)| one.project == next.project).flat_map(Self::chain).collect_map()
    }

    fn chain(all: &[(Key, Self)]) -> BTreeMap<Key, Vec<Key>> {
        let (mut predecessors, mut before) = (BTreeMap::new(), Vec::new());
        for together in all.chunk_by(|(_, one), (_, next)| one.priority == next.priority && !one.is_awaited) {
            predecessors.extend(together.iter().map(|(key, _)| (key.clone(), before.clone())));
            before = together.iter().map(|(key, _)| key.clone()).collect();
        }
        predecessors
    }
}
