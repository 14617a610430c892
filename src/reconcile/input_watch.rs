//! Tracks which objects depend on the content of others on this member, and whether that has changed since. A restart
//! loses nothing: the first look compares with the digests that are stored in placements.

use std::collections::{BTreeMap, BTreeSet};

use super::lister::Lister;
use seedbed_kinds::{ContentInput, Inputs};
use seedbed_model::{CollectMap as _, Key, KindName, MemberName, Version};
use seedbed_store::StoreError;

/// The inputs of each object at its last attempt, by their digests.
#[derive(Debug, Default)]
pub(super) struct InputWatch {
    seen: BTreeMap<Key, BTreeMap<Key, String>>,
    /// For instances with access to the host: the versions of the objects that grant or withhold it.
    grants: BTreeMap<Key, BTreeMap<Key, Option<Version>>>,
    /// The kinds of all inputs, which are asked for after every attempt. Some may be left from earlier inputs.
    kinds: BTreeSet<KindName>,
}

impl InputWatch {
    /// Records the inputs with which `user` was reconciled.
    pub fn saw(&mut self, user: &Key, inputs: &Inputs) {
        let seen: BTreeMap<Key, String> = inputs.iter().map(|input| (input.key.clone(), input.digest())).collect_map();
        let grants = inputs.grant_versions();
        self.kinds.extend(seen.keys().chain(grants.keys()).map(|input| input.kind.clone()));
        match grants.is_empty() {
            true => self.grants.remove(user),
            false => self.grants.insert(user.clone(), grants.clone()),
        };
        match seen.is_empty() {
            true => self.seen.remove(user),
            false => self.seen.insert(user.clone(), seen),
        };
    }

    /// Forgets all objects but those that are still wanted.
    pub fn retain(&mut self, is_wanted: impl Fn(&Key) -> bool) {
        let before = self.seen.len();
        self.seen.retain(|user, _| is_wanted(user));
        self.grants.retain(|user, _| is_wanted(user));
        if self.seen.len() < before {
            let inputs =
                self.seen.values().flat_map(BTreeMap::keys).chain(self.grants.values().flat_map(BTreeMap::keys));
            self.kinds = inputs.map(|input| input.kind.clone()).collect();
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
        let mut stale = self.with_changed_grants(state)?;
        stale.extend(self.seen.iter().filter(|(_, seen)| has_changed(seen)).map(|(user, _)| user.clone()));
        Ok(stale)
    }

    fn with_changed_grants(&self, state: &dyn Lister) -> Result<BTreeSet<Key>, StoreError> {
        let mut now = BTreeMap::new();
        for key in self.grants.values().flat_map(BTreeMap::keys).collect::<BTreeSet<_>>() {
            now.insert(key, state.get(key)?.map(|object| object.version()));
        }
        let changed = self.grants.iter().filter(|(_, seen)| seen.iter().any(|(key, then)| now.get(key) != Some(then)));
        Ok(changed.map(|(user, _)| user.clone()).collect())
    }
}
