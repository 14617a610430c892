//! The order of changes: by kind, and within a kind by dependency.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet};

use super::references;
use seedbed_kinds as kinds;
use seedbed_kinds::instance::service::order as start;
use seedbed_model::{Declared, Key, natural_order};

/// The keys in the order in which they are created.
pub fn order<D: Borrow<Declared>>(wanted: &BTreeMap<Key, D>) -> Vec<Key> {
    let mut keys: Vec<&Key> = wanted.keys().collect();
    keys.sort_by_cached_key(|key| (kinds::rank(key.kind.as_str()), in_natural_order(key)));
    let mut ordered = Ordered { wanted, seen: BTreeSet::new(), keys: Vec::with_capacity(keys.len()) };
    for key in keys {
        ordered.visit(key);
    }
    ordered.keys
}

/// What the objects of one kind are sorted by, so that `web-2` comes before `web-10`.
pub fn in_natural_order(key: &Key) -> impl Ord + use<> {
    (key.kind.clone(), key.project.clone(), natural_order(&key.name))
}

struct Ordered<'a, D> {
    wanted: &'a BTreeMap<Key, D>,
    seen: BTreeSet<Key>,
    keys: Vec<Key>,
}

impl<D: Borrow<Declared>> Ordered<'_, D> {
    // Marked before its dependencies are visited, so that a cycle ends here.
    fn visit(&mut self, key: &Key) {
        if !self.seen.insert(key.clone()) {
            return;
        }
        let spec = self.wanted.get(key).map(|declared| &declared.borrow().spec);
        let names_own_kind = kinds::of(key).is_some_and(|kind| kind.names().contains(&key.kind.as_str()));
        for need in spec.filter(|_| names_own_kind).map(|spec| references::needs(key, spec)).unwrap_or_default() {
            // Only within a kind, because the order of the kinds already covers the other dependencies.
            if need.key.kind == key.kind && self.wanted.contains_key(&need.key) {
                self.visit(&need.key);
            }
        }
        let after = spec.into_iter().flat_map(start::names);
        for earlier in
            after.flat_map(|name| start::meant(key, name, &|it| self.wanted.contains_key(it))).collect::<Vec<_>>()
        {
            self.visit(&earlier);
        }
        self.keys.push(key.clone());
    }
}
