//! Read sets: the part of the state that one decision depends on. With them, a decision about few objects does not read
//! a whole store.

use std::collections::BTreeSet;

use super::key::Key;
use super::name::{KindName, ProjectName};
use super::object::{Object, Phase};
use super::state::ClusterState;

/// A description of a part of the state.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReadSet {
    /// These objects, where they exist.
    pub keys: BTreeSet<Key>,
    /// All objects of these kinds.
    pub kinds: BTreeSet<KindName>,
    /// The objects that refer to an object of this kind and name, in any project.
    pub referring: BTreeSet<(KindName, String)>,
    /// All objects in these projects.
    pub projects: BTreeSet<ProjectName>,
    /// All objects that belong to these sources.
    pub owned: BTreeSet<String>,
    /// All objects that have a placement.
    pub placed: bool,
    /// All objects that are not [`Phase::Created`]: only defined, being created, failed, or being removed.
    pub uncreated: bool,
}

/// The part of the state that was read so far.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PartialState {
    /// The read set that was requested.
    pub read_set: ReadSet,
    /// The objects that were found.
    pub state: ClusterState,
}

impl ReadSet {
    /// Whether nothing is requested.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether it covers this key: the object was read, or is known not to exist.
    pub fn covers(&self, key: &Key) -> bool {
        self.keys.contains(key) || self.kinds.contains(&key.kind) || self.projects.contains(&key.project)
    }

    /// Whether it includes an object.
    pub fn includes(&self, object: &Object) -> bool {
        let refers =
            || object.references.iter().any(|key| self.referring.contains(&(key.kind.clone(), key.name.clone())));
        let is_owned = object.management.source.as_ref().is_some_and(|source| self.owned.contains(source));
        self.covers(&object.key)
            || is_owned
            || (self.placed && !object.placements.is_empty())
            || (self.uncreated && object.phase != Phase::Created)
            || (!self.referring.is_empty() && refers())
    }

    /// The difference to `read`: what is still to be read.
    fn without(self, read: &Self) -> Self {
        let keys = self.keys.into_iter().filter(|key| !read.covers(key)).collect();
        Self {
            keys,
            kinds: &self.kinds - &read.kinds,
            referring: &self.referring - &read.referring,
            projects: &self.projects - &read.projects,
            owned: &self.owned - &read.owned,
            placed: self.placed && !read.placed,
            uncreated: self.uncreated && !read.uncreated,
        }
    }

    /// Adds another read set.
    pub fn extend(&mut self, other: Self) {
        let Self { keys, kinds, referring, projects, owned, placed, uncreated } = other;
        self.keys.extend(keys);
        self.kinds.extend(kinds);
        self.referring.extend(referring);
        self.projects.extend(projects);
        self.owned.extend(owned);
        self.placed |= placed;
        self.uncreated |= uncreated;
    }
}

impl PartialState {
    /// Reads what `needed` requests until it requests nothing more. It is called repeatedly, because an object's
    /// references are known only after the object was read.
    ///
    /// # Errors
    /// Those of `read`.
    pub fn gather<E>(
        needed: &dyn Fn(&PartialState) -> ReadSet,
        mut read: impl FnMut(&ReadSet) -> Result<Vec<Object>, E>,
    ) -> Result<Self, E> {
        let mut known = Self::default();
        loop {
            let new = needed(&known).without(&known.read_set);
            if new.is_empty() {
                return Ok(known);
            }
            let mut unread = new.clone();
            unread.keys.retain(|key| known.state.get(key).is_none() && !new.kinds.contains(&key.kind));
            known.state.objects.extend(read(&unread)?.into_iter().map(|object| (object.key.clone(), object)));
            known.read_set.extend(new);
        }
    }
}

impl ClusterState {
    /// The part that `needed` requests, see [`PartialState::gather`].
    pub fn part(&self, needed: &dyn Fn(&PartialState) -> ReadSet) -> Self {
        let read = |read_set: &ReadSet| -> Result<Vec<Object>, !> {
            Ok(self.objects.values().filter(|object| read_set.includes(object)).cloned().collect())
        };
        let Ok(known) = PartialState::gather(needed, read);
        Self { revision: self.revision, ..known.state }
    }
}
