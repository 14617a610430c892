//! The reads of a member's loop: from its store, or from a simulated state.

use std::collections::BTreeSet;

use seedbed_kinds as kinds;
use seedbed_model::{ClusterState, Key, MemberName, Object, PlacementPolicy, ReadSet, Revision};
use seedbed_store::{Store, StoreError, needs_action};

/// The state as a member has applied it.
pub trait Lister {
    /// The revision of the state. While it stays the same, nothing has changed.
    fn revision(&self) -> Revision;

    /// One object.
    ///
    /// # Errors
    /// When the store does not answer.
    fn get(&self, key: &Key) -> Result<Option<Object>, StoreError>;

    /// The objects whose placement on `member` needs action.
    ///
    /// # Errors
    /// When the store does not answer.
    fn work(&self, member: &MemberName) -> Result<Vec<Object>, StoreError>;

    /// All objects that have a placement on `member`.
    ///
    /// # Errors
    /// When the store does not answer.
    fn placed(&self, member: &MemberName) -> Result<Vec<Object>, StoreError>;

    /// All objects that are part of a rollout, whichever members have them.
    ///
    /// # Errors
    /// When the store does not answer.
    fn in_waves(&self) -> Result<Vec<Object>, StoreError>;
}

impl Lister for Store {
    fn revision(&self) -> Revision {
        *self.applied().borrow()
    }

    fn get(&self, key: &Key) -> Result<Option<Object>, StoreError> {
        self.get(key)
    }

    fn work(&self, member: &MemberName) -> Result<Vec<Object>, StoreError> {
        self.work(member)
    }

    fn placed(&self, member: &MemberName) -> Result<Vec<Object>, StoreError> {
        let mut objects = self.work(member)?;
        let mut seen: BTreeSet<Key> = objects.iter().map(|object| object.key.clone()).collect();
        for kind in kinds::all().iter().filter(|kind| kind.placement_policy() != PlacementPolicy::Record) {
            let all = self.list(kind.words().kind)?;
            let here = all.into_iter().filter(|object| object.placements.contains_key(member));
            objects.extend(here.filter(|object| seen.insert(object.key.clone())));
        }
        Ok(objects)
    }

    fn in_waves(&self) -> Result<Vec<Object>, StoreError> {
        self.part(&|_| ReadSet { placed: true, ..ReadSet::default() })?.in_waves()
    }
}

/// The state in memory, for tests and the simulator.
impl Lister for ClusterState {
    fn revision(&self) -> Revision {
        self.revision
    }

    fn get(&self, key: &Key) -> Result<Option<Object>, StoreError> {
        Ok(self.get(key).cloned())
    }

    fn work(&self, member: &MemberName) -> Result<Vec<Object>, StoreError> {
        Ok(self.objects.values().filter(|object| needs_action(object, member)).cloned().collect())
    }

    fn placed(&self, member: &MemberName) -> Result<Vec<Object>, StoreError> {
        Ok(self.objects.values().filter(|object| object.placements.contains_key(member)).cloned().collect())
    }

    fn in_waves(&self) -> Result<Vec<Object>, StoreError> {
        Ok(self.objects.values().filter(|object| object.management.waves.is_some()).cloned().collect())
    }
}
