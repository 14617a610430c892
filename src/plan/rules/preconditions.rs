//! Preconditions of a log entry: the objects that it changes or refers to are unchanged since they were read, and an
//! object that it deletes has no new users.

use std::collections::{BTreeMap, BTreeSet};

use super::references;
use seedbed_model::{Change, ClusterState, Expect, Key, Object, PlacementPolicy};

/// Collects the preconditions of an entry against one state, one for each object.
pub struct Preconditions<'a> {
    state: &'a ClusterState,
    expect: BTreeMap<Key, Expect>,
}

impl<'a> Preconditions<'a> {
    pub fn on(state: &'a ClusterState) -> Self {
        Self { state, expect: BTreeMap::new() }
    }

    /// Expects that the object is unchanged.
    pub fn unchanged(&mut self, key: &Key) {
        self.expectation(key);
    }

    /// Expects that the object is unchanged, for an entry that may add references to it.
    pub fn refer(&mut self, key: &Key) {
        self.expectation(key).refers = true;
    }

    /// Adds the preconditions of a change. A deletion also expects that no other object has begun to refer to this one.
    pub fn change(&mut self, change: &Change) {
        let (key, depends_on_users) = match change {
            Change::Put(put) => (&put.key, references::depends_on_users(put, self.state)),
            Change::Delete { key } | Change::Forget { key } => (key, true),
            Change::Remember { key, .. } => (key, false),
            Change::ForgetMember { .. } | Change::RenameMember { .. } => return,
        };
        let referred = self.state.get(key).filter(|_| depends_on_users).map(|object| object.referred);
        let expectation = self.expectation(key);
        expectation.referred = expectation.referred.or(referred);
    }

    pub fn expect(self) -> Vec<Expect> {
        self.expect.into_values().collect()
    }

    fn expectation(&mut self, key: &Key) -> &mut Expect {
        let version = self.state.get(key).map(Object::version);
        self.expect.entry(key.clone()).or_insert_with(|| Expect::at(key.clone(), version))
    }
}

/// The preconditions that mark the members which get an instance or a volume, so that a removal or a rename that has not seen
/// it is refused.
///
/// # Errors
/// Those of `stored`.
pub fn receiving_members<E>(
    changes: &[Change],
    stored: &dyn Fn(&Key) -> Result<Option<Object>, E>,
) -> Result<Vec<Expect>, E> {
    let mut members = BTreeSet::new();
    for change in changes {
        if let Change::Put(put) = change
            && matches!(put.placement_policy, PlacementPolicy::One | PlacementPolicy::Fixed)
        {
            let before = stored(&put.key)?.map(|it| it.member_configs()).unwrap_or_default();
            members.extend(put.placements.keys().filter(|name| !before.contains_key(*name)).map(Key::member));
        }
    }
    members.iter().filter_map(|key| stored(key).transpose()).map(|it| Ok(Expect::unchanged(&it?).referring())).collect()
}
