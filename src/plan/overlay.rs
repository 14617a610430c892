//! The state after a plan. Every rule that judges the result of changes asks this one overlay.
//!
//! It predicts which objects exist, and their specs, declarations, owners, references and members. It keeps the stored
//! versions, so that preconditions can be taken from it, and it does not predict what members report.
//! `tests/plan/overlay.rs` compares it with the store.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::BTreeMap;

use seedbed_model::{
    Assignment, Change, ClusterState, CollectMap as _, Condition, Config, Generation, Key, MemberName, Object, Phase,
    Placement, PlacementPhase, Put, Spec, Timestamp,
};

/// Changes on top of a stored state. Objects are copied only when a rule needs the whole result, or edits it.
pub struct Overlay<'a> {
    base: &'a ClusterState,
    /// The changes of each object, in order; `None` is a removal.
    changes: BTreeMap<&'a Key, Vec<Option<&'a Put>>>,
    merged: OnceCell<ClusterState>,
}

impl<'a> Overlay<'a> {
    /// The state without changes.
    pub fn of(base: &'a ClusterState) -> Self {
        Self { base, changes: BTreeMap::new(), merged: OnceCell::new() }
    }

    /// The state when members have finished the removals among the changes.
    pub fn after(base: &'a ClusterState, changes: impl IntoIterator<Item = &'a Change>) -> Self {
        let mut overlay = Self::of(base);
        changes.into_iter().for_each(|change| overlay.add(change));
        overlay
    }

    /// The state while the objects that the changes remove still exist. Their users are changed first.
    pub fn before_removals(base: &'a ClusterState, changes: impl IntoIterator<Item = &'a Change>) -> Self {
        Self::after(base, changes.into_iter().filter(|change| matches!(change, Change::Put(_))))
    }

    fn add(&mut self, change: &'a Change) {
        match change {
            Change::Put(put) => self.changes.entry(&put.key).or_default().push(Some(put)),
            Change::Delete { key } | Change::Forget { key } => self.changes.entry(key).or_default().push(None),
            // No rule reads the history, and no plan removes or renames a member.
            Change::ForgetMember { .. } | Change::Remember { .. } | Change::RenameMember { .. } => {}
        }
    }

    /// The spec of one object. This copies nothing.
    pub fn spec(&self, key: &Key) -> Option<&Spec> {
        match (self.merged.get(), self.changes.get(key).and_then(|all| all.last())) {
            (None, Some(last)) => last.map(|put| &put.spec),
            (merged, _) => merged.unwrap_or(self.base).get(key).map(|object| &object.spec),
        }
    }

    /// All objects.
    pub fn state(&self) -> &ClusterState {
        if self.is_unchanged() { self.base } else { self.merged.get_or_init(|| self.merge(&|_| true)) }
    }

    /// The same as a value.
    pub fn into_state(mut self) -> Cow<'a, ClusterState> {
        if self.is_unchanged() { Cow::Borrowed(self.base) } else { Cow::Owned(std::mem::take(self.edit())) }
    }

    /// The objects that `changes` put, and the other stored ones that `is_kept` selects.
    pub(crate) fn excerpt(base: &ClusterState, changes: &[&Change], is_kept: &dyn Fn(&Object) -> bool) -> ClusterState {
        Overlay::after(base, changes.iter().copied()).merge(is_kept)
    }

    /// Assumes an object as it is given.
    pub(crate) fn insert(&mut self, object: Object) {
        self.edit().objects.insert(object.key.clone(), object);
    }

    /// Assumes that an object is gone, and returns it.
    pub fn remove(&mut self, key: &Key) -> Option<Object> {
        self.edit().objects.remove(key)
    }

    /// An object, to assume an edit of it.
    pub(crate) fn get_mut(&mut self, key: &Key) -> Option<&mut Object> {
        self.edit().objects.get_mut(key)
    }

    /// Assumes the spec of an object whose change is not planned yet. A new one has no member so far.
    pub(crate) fn set_spec(&mut self, key: &Key, spec: Spec) {
        self.edit().objects.entry(key.clone()).or_insert_with(|| Object::blank(key.clone())).spec = spec;
    }

    /// Assumes the members of such an object.
    pub(crate) fn set_members(&mut self, key: &Key, members: &BTreeMap<MemberName, Config>) {
        self.get_mut(key).into_iter().for_each(|object| place(object, members));
    }

    fn is_unchanged(&self) -> bool {
        self.changes.is_empty() && self.merged.get().is_none()
    }

    fn edit(&mut self) -> &mut ClusterState {
        self.merged.get_or_init(|| self.merge(&|_| true));
        self.merged.get_mut().expect("it was just initialised")
    }

    fn merge(&self, is_kept: &dyn Fn(&Object) -> bool) -> ClusterState {
        let unchanged = self.base.objects.values().filter(|it| is_kept(it) && !self.changes.contains_key(&it.key));
        let changed = self.changes.iter().filter_map(|(key, all)| {
            all.iter().fold(self.base.get(key).cloned(), |old, change| change.map(|put| stored(old, put)))
        });
        let objects = unchanged.cloned().chain(changed).map(|object| (object.key.clone(), object)).collect_map();
        ClusterState { revision: self.base.revision, objects }
    }
}

fn stored(old: Option<Object>, put: &Put) -> Object {
    let old = old.unwrap_or_else(|| Object::blank(put.key.clone()));
    let mut object = Object {
        phase: if old.phase == Phase::Deleting { Phase::Creating } else { old.phase },
        placement_policy: put.placement_policy,
        spec: put.spec.clone(),
        applied: put.applied.clone().or(old.applied),
        management: put.management.clone().unwrap_or(old.management),
        references: put.references.clone(),
        ..old
    };
    place(&mut object, &put.placements);
    object
}

/// An object that moves stays on its earlier member until that has removed it, and a lost one is lost until it has a member.
fn place(object: &mut Object, members: &BTreeMap<MemberName, Config>) {
    let (is_chosen, is_live) = (object.placement_policy.is_chosen(), object.phase != Phase::Pending);
    object.placements.retain(|member, placement| match placement.assignment {
        _ if members.contains_key(member) => true,
        Assignment::Lost => is_chosen && members.is_empty(),
        Assignment::Assigned | Assignment::Withdrawn => {
            placement.assignment = Assignment::Withdrawn;
            is_chosen && (is_live || placement.observed > Generation(0))
        }
    });
    for (member, config) in members {
        let placement = object.placements.entry(member.clone()).or_insert_with(|| Placement {
            config: Config::default(),
            assignment: Assignment::Assigned,
            phase: PlacementPhase::Pending,
            observed: Generation(0),
            applied_generation: Generation(0),
            inputs: String::new(),
            condition: Condition::waiting(Timestamp::default()),
        });
        (placement.config, placement.assignment) = (config.clone(), Assignment::Assigned);
    }
}
