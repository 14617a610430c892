//! The objects as they were before some applies, and their declarations.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use super::changed_paths::changed_between;
use super::earlier_disks::EarlierDisk;
use super::history::renames;
use super::unsaved_files::{self, UnsavedChanges};
use crate::context::AddedEntry;
use crate::export::declare;
use crate::kept::roots::replacing_declaration;
use crate::rules::order::order;
use crate::succession::earlier_name;
use seedbed_kinds::certificate::is_certificate;
use seedbed_kinds::data::{DataId, holds_data};
use seedbed_kinds::directives::{self, IMAGE, PRUNE, REBUILD, RENAMED_FROM, RESTART, SECRETS, SPREAD};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::holders::guards;
use seedbed_kinds::records::history::{PriorObject, PriorObjects};
use seedbed_kinds::{self as kinds, Prune};
use seedbed_model::{ApplyMode, ClusterState, CollectMap as _, Declared, Desired, Key, Object, Phase};

/// The objects as they were before the first of some applies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PriorState {
    pub(crate) objects: BTreeMap<Key, Option<Object>>,
    /// For each key that the applies have renamed an object to, the key that it had before them.
    pub(crate) earlier_keys: BTreeMap<Key, Key>,
    /// What the applies are known to have added to each object.
    pub(crate) added: BTreeMap<Key, Vec<AddedEntry>>,
    /// The paths that all but the last apply of each instance have changed.
    pub(crate) paths: Vec<(DataId, String)>,
    pub(super) unsaved: UnsavedChanges,
    pub(crate) disks: Vec<EarlierDisk>,
}

impl PriorState {
    /// The state before all of these applies, which are in chronological order.
    pub fn before(applies: impl IntoIterator<Item = PriorObjects>) -> Self {
        let Self { mut objects, mut earlier_keys, added, .. } = Self::default();
        let applies = Vec::from_iter(applies);
        let (paths, unsaved) = (changed_between(&applies), unsaved_files::changes(&applies));
        for apply in applies {
            // The renames of one record happen at once: that of a restore can give the name of one object to another.
            let with_first_key = |(earlier, new)| (earlier_keys.remove(&earlier).unwrap_or(earlier), new);
            let renamed: Vec<(Key, &Key)> = renames(&apply).into_iter().map(with_first_key).collect();
            for (first, new) in renamed {
                // A name may have been given to another object since.
                if !earlier_keys.values().any(|known| *known == first) {
                    earlier_keys.insert(new.clone(), first);
                }
            }
            for PriorObject { key, object, .. } in apply.objects {
                objects.entry(key).or_insert(object);
            }
        }
        Self { objects, earlier_keys, added, paths, unsaved, disks: Vec::new() }
    }

    /// The previous object, or `Some(None)` when it did not exist; `None` when none of the applies changed it.
    pub fn object(&self, key: &Key) -> Option<Option<&Object>> {
        self.objects.get(key).map(Option::as_ref)
    }

    /// The objects that existed.
    pub(crate) fn existing(&self) -> impl Iterator<Item = &Object> {
        self.objects.values().flatten()
    }

    /// The number of objects that the applies have changed.
    pub(crate) fn count(&self) -> usize {
        self.objects.len()
    }

    /// Whether one of the applies has created an object, other than by a rename.
    pub(crate) fn is_created_since(&self, key: &Key) -> bool {
        self.object(key) == Some(None) && !self.earlier_keys.contains_key(key)
    }

    /// The renames and moves of the applies, each as the earlier and the last key.
    pub(crate) fn renames(&self) -> impl Iterator<Item = (&Key, &Key)> {
        self.earlier_keys.iter().map(|(last, earlier)| (earlier, last))
    }

    /// The key that the applies have left an object with.
    pub(crate) fn last_key<'a>(&'a self, first: &'a Key) -> &'a Key {
        self.renames().find(|(earlier, _)| *earlier == first).map_or(first, |(_, last)| last)
    }

    /// Removes an object together with its rename, and returns it.
    pub(crate) fn take(&mut self, first: &Key) -> Option<Object> {
        let last = self.last_key(first).clone();
        self.earlier_keys.retain(|_, earlier| earlier != first);
        if self.object(&last) == Some(None) {
            self.drop(&last);
        }
        self.objects.remove(first).flatten()
    }

    /// Only these objects.
    #[must_use]
    pub fn only(&self, keys: &BTreeSet<Key>) -> Self {
        let some = self.objects.iter().filter(|(key, _)| keys.contains(*key));
        Self {
            objects: some.map(|(key, object)| (key.clone(), object.clone())).collect_map(),
            earlier_keys: self.earlier_keys.clone(),
            added: self.added.clone(),
            paths: self.paths.clone(),
            unsaved: self.unsaved.clone(),
            disks: self.disks.clone(),
        }
    }

    /// Replaces the previous object.
    pub fn set(&mut self, object: Object) {
        self.objects.insert(object.key.clone(), Some(object));
    }

    /// Removes an object.
    pub fn drop(&mut self, key: &Key) {
        self.objects.remove(key);
    }

    /// All objects in the order in which they can be reverted: an object is restored before its users, and deleted
    /// after them.
    pub fn steps(&self, state: &ClusterState) -> Vec<Key> {
        let mut keys = order(&self.desired(state).objects);
        keys.extend(self.created_since(state));
        let is_named: BTreeSet<Key> = keys.iter().cloned().collect();
        keys.extend(self.objects.keys().filter(|key| !is_named.contains(*key)).cloned());
        keys
    }

    /// The same objects with the protection that they have in `state`.
    pub(crate) fn protected(&self, state: &ClusterState) -> Cow<'_, Self> {
        let mut protected = Cow::Borrowed(self);
        for was in self.existing() {
            let Some(now) = self.successor(was, state).or(state.get(&was.key)) else { continue };
            let mut object = was.clone();
            guards::keep_protection(&mut object, now, state);
            if object != *was {
                let protected = protected.to_mut();
                if let Some(added) = protected.added.get_mut(&was.key) {
                    added.retain(|entry| !entry.is_in(&object.spec));
                }
                protected.set(object);
            }
        }
        protected
    }

    /// The previous objects as declarations. Members that have left since then are omitted.
    pub fn desired(&self, state: &ClusterState) -> Desired {
        let members = state.members();
        let previous = self.objects.iter().filter_map(|(key, object)| Some((key.clone(), object.as_ref()?)));
        let declared = previous.map(|(key, object)| {
            let mut declared: Declared = declare(object);
            declared.members.retain(|member, _| member.is_every() || members.contains(member));
            // These policies would make the rollback skip the object. They return with its management.
            let is_changed = state
                .get(&key)
                .is_some_and(|now| now.management.apply != object.management.apply && now.spec != object.spec);
            declared.policy.apply.take_if(|it| is_changed && matches!(it, ApplyMode::IfNotPresent | ApplyMode::Ignore));
            let kept = [directives::OWNERSHIP, PRUNE, RESTART, SECRETS, SPREAD]
                .into_iter()
                .filter(|it| directives::has(&key, it));
            declared
                .spec
                .0
                .extend(kept.filter_map(|it| Some((it.to_owned(), object.applied.as_ref()?.0.get(it)?.clone()))));
            let successor = self.successor(object, state);
            declared.spec.0.extend(successor.map(|it| (RENAMED_FROM.to_owned(), earlier_name(&it.key).into())));
            // The present declaration decides, because the present root is deleted.
            let now = successor.or(state.get(&key)).and_then(|now| now.applied.as_ref());
            let rebuilt = now.filter(|now| object.applied.as_ref().is_none_or(|it| it.text(IMAGE) != now.text(IMAGE)));
            // A rename by hand drops the declaration.
            let dropped =
                now.is_none_or(|it| it.text(IMAGE).is_empty()).then(|| replacing_declaration(object, state)).flatten();
            declared.spec.0.extend(
                dropped.as_ref().or(rebuilt).and_then(|now| Some((REBUILD.to_owned(), now.0.get(REBUILD)?.clone()))),
            );
            // With the image of its root, the plan would cancel the rebuild that an earlier apply has ordered.
            if let Some(awaited) = InstanceTurn::rebuild_in(&object.spec) {
                declared.spec.0.insert(IMAGE.to_owned(), awaited.into());
                let permission = object.applied.as_ref().and_then(|applied| applied.0.get(REBUILD));
                declared.spec.0.extend(permission.map(|value| (REBUILD.to_owned(), value.clone())));
            }
            (key, declared)
        });
        Desired { objects: declared.collect_map() }
    }

    /// The object that has taken the place of a previous one under another key, and gives it its name and its data back.
    fn successor<'a>(&self, previous: &'a Object, state: &'a ClusterState) -> Option<&'a Object> {
        let id = DataId::of(previous);
        let has_its_data = |now: &Object| id.is_some() && DataId::of(now) == id;
        let is_there = |now: &Object| !holds_data(previous) || now.uid == previous.uid || has_its_data(now);
        if !directives::has(&previous.key, RENAMED_FROM) || state.get(&previous.key).is_some_and(is_there) {
            return None;
        }
        if id.is_none() && self.earlier_keys.is_empty() {
            return None;
        }
        let is_it = |it: &&Object| {
            let is_new = self.object(&it.key) == Some(None);
            has_its_data(it) || is_new && self.earlier_keys.get(&it.key) == Some(&previous.key)
        };
        state
            .of_kind(previous.key.kind.as_str())
            .filter(|it| it.key != previous.key)
            .filter(|it| it.phase != Phase::Deleting)
            .find(is_it)
    }

    /// The objects that exist now but did not exist before, in the order of deletion.
    pub(crate) fn created_since(&self, state: &ClusterState) -> Vec<Key> {
        let exists = |key: &&Key| state.get(key).is_some_and(|object| object.phase != Phase::Deleting);
        let new = self.objects.iter().filter(|(_, object)| object.is_none()).map(|(key, _)| key).filter(exists);
        // Companions are deleted together with their object, and records of the cluster stay.
        let goes_by_itself = |key: &&Key| {
            let is_revocable = is_certificate(key);
            let stays = kinds::of(key).is_some_and(|kind| kind.handling().prune == Prune::Never) && !is_revocable;
            kinds::is_permanent(key) || stays
        };
        let new: BTreeMap<Key, Declared> = new
            .filter(|key| !goes_by_itself(key))
            .filter_map(|key| Some((key.clone(), declare(state.get(key)?))))
            .collect_map();
        let mut keys = order(&new);
        keys.reverse();
        keys
    }
}
