//! The order of changes: by kind, and within a kind by dependency.

use std::collections::{BTreeMap, BTreeSet};

use super::references;
use seedbed_kinds as kinds;
use seedbed_kinds::instance::service::order as start;
use seedbed_model::{Declared, Key};

/// The keys in the order in which they are created.
pub fn order(wanted: &BTreeMap<Key, Declared>) -> Vec<Key> {
    let mut keys: Vec<&Key> = wanted.keys().collect();
    keys.sort_by_key(|key| kinds::rank(key.kind.as_str()));
    let mut ordered = Ordered { wanted, seen: BTreeSet::new(), keys: Vec::with_capacity(keys.len()) };
    for key in keys {
        ordered.visit(key);
    }
    ordered.keys
}

struct Ordered<'a> {
    wanted: &'a BTreeMap<Key, Declared>,
    seen: BTreeSet<Key>,
    keys: Vec<Key>,
}

impl Ordered<'_> {
    // Marked before its dependencies are visited, so that a cycle ends here.
    fn visit(&mut self, key: &Key) {
        if !self.seen.insert(key.clone()) {
            return;
        }
        let needs = self.wanted.get(key).map(|declared| references::needs(key, &declared.spec)).unwrap_or_default();
        for need in needs {
            // Only within a kind, because the order of the kinds already covers the other dependencies.
            if need.key.kind == key.kind && self.wanted.contains_key(&need.key) {
                self.visit(&need.key);
            }
        }
        let after = self.wanted.get(key).into_iter().flat_map(|declared| start::names(&declared.spec));
        for earlier in
            after.flat_map(|name| start::meant(key, name, &|it| self.wanted.contains_key(it))).collect::<Vec<_>>()
        {
            self.visit(&earlier);
        }
        self.keys.push(key.clone());
    }
}
