//! Tracks which objects depend on the content of others on this member, and whether that has changed since. A restart
//! loses nothing: the first look compares with the digests that are stored in placements.

use std::collections::{BTreeMap, BTreeSet};

use super::lister::Lister;
use seedbed_kinds::{ContentInput, Inputs};
use seedbed_model::{Key, KindName, MemberName};
use seedbed_store::StoreError;

/// The inputs of each object at its last attempt, by their digests.
#[derive(Debug, Default)]
pub(super) struct InputWatch {
    seen: BTreeMap<Key, BTreeMap<Key, String>>,
    /// The kinds of all inputs, which are asked for after every attempt. Some may be left from earlier inputs.
    kinds: BTreeSet<KindName>,
}

impl InputWatch {
    /// Records the inputs with which `user` was reconciled.
    pub fn saw(&mut self, user: &Key, inputs: &Inputs) {
        let seen: BTreeMap<Key, String> = inputs.iter().map(|input| (input.key.clone(), input.digest())).collect();
        self.kinds.extend(seen.keys().map(|input| input.kind.clone()));
        match seen.is_empty() {
            true => self.seen.remove(user),
            false => self.seen.insert(user.clone(), seen),
        };
    }

    /// Forgets all objects but those that are still wanted.
    pub fn retain(&mut self, is_wanted: impl Fn(&Key) -> bool) {
        let before = self.seen.len();
        self.seen.retain(|user, _| is_wanted(user));
        if self.seen.len() < before {
            self.kinds = self.seen.values().flat_map(BTreeMap::keys).map(|input| input.kind.clone()).collect();
        }
    }

    /// The kinds of all inputs.
    pub fn kinds(&self) -> &BTreeSet<KindName> {
        &self.kinds
    }

    /// The objects with a changed input. Each input is read once, however many objects use it.
    pub fn stale(&self, state: &dyn Lister, me: &MemberName) -> Result<BTreeSet<Key>, StoreError> {
        let mut now: BTreeMap<&Key, String> = BTreeMap::new();
        for key in self.seen.values().flat_map(BTreeMap::keys).collect::<BTreeSet<_>>() {
            now.insert(key, ContentInput::of(key.clone(), state.get(key)?.as_ref(), me).digest());
        }
        let has_changed = |seen: &BTreeMap<Key, String>| seen.iter().any(|(key, then)| now.get(key) != Some(then));
        Ok(self.seen.iter().filter(|(_, seen)| has_changed(seen)).map(|(user, _)| user.clone()).collect())
    }
}
