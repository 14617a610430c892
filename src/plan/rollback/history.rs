//! The history of applies: who applied what, and the objects as they were before.

use std::collections::BTreeMap;

use super::unsaved_files;
use crate::change::{Action, PlannedChange};
use crate::context::AddedEntry;
use crate::report::Plan;
use crate::requests::Stamp;
use seedbed_kinds::Resource as _;
use seedbed_kinds::records::history::{ApplyRecord, NAMED_MAX, PriorObjects, outdated};
use seedbed_kinds::source::SourceKind;
use seedbed_model::{
    Change, ClusterState, CollectMap as _, Key, Object, PlacementPolicy, PriorAction, PriorObject, Put, Spec, Stage,
    Write, json_len,
};

impl From<Action> for PriorAction {
    fn from(action: Action) -> Self {
        match action {
            Action::Create => Self::Create,
            Action::Resume => Self::Resume,
            Action::Retry => Self::Retry,
            Action::Update => Self::Update,
            Action::Adopt => Self::Adopt,
            Action::Delete => Self::Delete,
            // A plan with one of these is never applied.
            Action::Recreate | Action::Refused => Self::Other(action.word()),
        }
    }
}

/// The earlier key in a row that links two keys.
fn linked_key(row: &PriorObject) -> Option<Key> {
    if let PriorAction::RenamedFrom(earlier) = &row.action { Some(earlier.clone()) } else { None }
}

/// The two rows that record a rename or a move, each a key and an action.
pub(crate) fn rename_rows(earlier: Key, new: &Key) -> [(Key, PriorAction); 2] {
    [(new.clone(), PriorAction::RenamedFrom(earlier.clone())), (earlier, PriorAction::Rename)]
}

/// The renames and moves of an apply: the earlier key of each new one.
pub fn renames(apply: &PriorObjects) -> Vec<(Key, &Key)> {
    let linked: Vec<_> = apply.objects.iter().filter_map(|row| Some((linked_key(row)?, &row.key))).collect();
    if linked.is_empty() { renames_of_level_2(apply) } else { linked }
}

/// The records of release 6b3c8e9a have no links, but the earlier and the new keys in the same order.
fn renames_of_level_2(apply: &PriorObjects) -> Vec<(Key, &Key)> {
    let earlier = apply.objects.iter().filter(|it| it.action == PriorAction::Rename);
    let new = apply.objects.iter().filter(|it| it.object.is_none() && it.action == PriorAction::Update);
    earlier.zip(new).map(|(earlier, new)| (earlier.key.clone(), &new.key)).collect()
}

/// What the history says of an apply besides its changes: see [`ApplyRecord::why`] and [`ApplyRecord::reason`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Occasion<'a> {
    /// What it was; empty for a manifest.
    pub why: &'a str,
    /// The reason that the user gave, if any.
    pub reason: &'a str,
}

/// A [`PriorObject`] that borrows its object, which is only measured here.
#[derive(serde::Serialize)]
struct PriorView<'a> {
    key: Key,
    action: PriorAction,
    object: Option<&'a Object>,
}

impl Plan {
    /// Whether the plan only lets members try again, so that there is nothing to roll back.
    pub fn leaves_nothing_to_revert(&self, state: &ClusterState) -> bool {
        self.only_retries() && self.keeps_declarations(state)
    }

    /// The source in whose name the plan was made, if the plan changes what that source has declared.
    pub fn redeclared_source(&self, state: &ClusterState) -> Option<&str> {
        // A saved plan has only this trace of its source.
        let source =
            self.planned_write.expect.iter().find(|it| it.refers && it.key == SourceKind::key(&it.key.name))?;
        (!self.keeps_declarations(state)).then_some(&source.key.name)
    }

    fn keeps_declarations(&self, state: &ClusterState) -> bool {
        let keeps_declaration = |change: &Change| match change {
            Change::Put(put) => {
                let is_declared_so = |it: &Object| put.applied.is_none() || put.applied == it.applied;
                put.management.is_none() && state.get(&put.key).is_some_and(is_declared_so)
            }
            _ => false,
        };
        self.planned_write.changes.iter().all(keeps_declaration)
    }

    /// The log entry that applies the whole plan and records it in the history: see [`Plan::write`].
    ///
    /// `state` is the state that the plan was computed from, and `records` are the records of earlier applies.
    pub fn write_remembered(
        &self,
        stamp: Stamp,
        occasion: Occasion<'_>,
        state: &ClusterState,
        records: &[Object],
    ) -> Write {
        let history = self.remembered(&stamp, occasion, state, records);
        let mut write = self.envelope(stamp, history);
        self.copy_changes_into(&mut write);
        write
    }

    /// An entry with the preconditions of the plan and these `records`. It lacks the plan's own changes, which are most of its
    /// size, until they are [moved](Self::move_changes_into) or [copied](Self::copy_changes_into) into it.
    pub fn envelope(&self, Stamp { request, at, by }: Stamp, records: Vec<Change>) -> Write {
        Write { request, at, by, origin: None, expect: self.planned_write.expect.clone(), changes: records }
    }

    /// Completes an [envelope](Self::envelope), and leaves the plan without changes to write.
    pub fn move_changes_into(&mut self, envelope: &mut Write) {
        envelope.changes.splice(0..0, std::mem::take(&mut self.planned_write.changes));
    }

    /// Completes an [envelope](Self::envelope).
    pub fn copy_changes_into(&self, envelope: &mut Write) {
        envelope.changes.splice(0..0, self.planned_write.changes.iter().cloned());
    }

    /// The size as JSON that an [envelope](Self::envelope) has when it is complete; one byte more if it has no records.
    pub fn completed_bytes(&self, envelope: &Write) -> usize {
        // Each change is followed by a comma.
        json_len(envelope) + self.planned_write.changes.iter().map(|change| json_len(change) + 1).sum::<usize>()
    }

    /// The size of the plan's entry as JSON, without earlier records and an occasion.
    pub fn write_bytes(&self, stamp: Stamp, state: &ClusterState) -> usize {
        let history = self.remembered(&stamp, Occasion::default(), state, &[]);
        self.completed_bytes(&self.envelope(stamp, history))
    }

    /// What it writes first under each key.
    pub(crate) fn puts(&self) -> BTreeMap<&Key, &Put> {
        let puts = self.planned_write.changes.iter().rev().filter_map(|change| match change {
            Change::Put(put) => Some((&put.key, put)),
            _ => None,
        });
        puts.collect_map()
    }

    /// The rows of its record in the history, each a key and an action.
    pub fn recorded_actions(&self, state: &ClusterState) -> Vec<(Key, PriorAction)> {
        let puts = self.puts();
        let of_merge = |change: &PlannedChange| {
            let stored = state.get(&change.stored_key())?;
            Some((stored.key.clone(), AddedEntry::action(&stored.spec, puts.get(&change.key)?)?))
        };
        let of_rename = |change: &PlannedChange| Some(rename_rows(change.earlier_key()?, &change.key));
        let changed = self.changes.iter().map(|change| (change.key.clone(), change.action.into()));
        let merged = self.changes.iter().filter_map(of_merge);
        changed.chain(merged).chain(self.changes.iter().filter_map(of_rename).flatten()).collect()
    }

    /// The changes that record the apply in the history, and remove the records that it outdates.
    pub fn remembered(
        &self,
        stamp: &Stamp,
        occasion: Occasion<'_>,
        state: &ClusterState,
        records: &[Object],
    ) -> Vec<Change> {
        let was = |(key, action)| PriorView { object: state.get(&key), key, action };
        let rows = self.recorded_actions(state);
        let before: Vec<PriorView<'_>> = unsaved_files::row(&rows, state).into_iter().chain(rows).map(was).collect();
        let mut counts = BTreeMap::new();
        self.changes.iter().for_each(|change| *counts.entry(change.action.word()).or_default() += 1);
        let named = self.changes.iter().take(NAMED_MAX).map(|change| change.key.clone()).collect();
        let bytes = json_len(&BTreeMap::from([("objects", &before)]));
        let (why, reason) = (occasion.why.to_owned(), occasion.reason.to_owned());
        let applied = ApplyRecord { at: stamp.at, by: stamp.by.clone(), why, reason, counts, named, bytes };
        let mut changes = forget_outdated(records.iter(), bytes);
        let name = ApplyRecord::name(stamp.at, &stamp.request);
        changes.push(record(ApplyRecord::key(&name), spec_of(&applied)));
        // Every member has the previous objects already, so the entry contains only their keys.
        let objects = before.into_iter().map(|was| (was.key, was.action.to_string())).collect();
        changes.push(Change::Remember { key: PriorObjects::key(&name), objects });
        changes
    }
}

/// The changes that remove the oldest `records`, to make room for one of this size.
pub(crate) fn forget_outdated<'a>(records: impl Iterator<Item = &'a Object>, bytes: usize) -> Vec<Change> {
    let known: Vec<_> = records.map(|record| (record.key.name.clone(), record.uid, bytes_of(record))).collect();
    let keys = outdated(&known, bytes).into_iter().flat_map(|name| [ApplyRecord::key(&name), PriorObjects::key(&name)]);
    keys.map(|key| Change::Forget { key }).collect()
}

fn bytes_of(record: &Object) -> usize {
    record.spec.0.get("bytes").and_then(serde_json::Value::as_u64).and_then(|bytes| bytes.try_into().ok()).unwrap_or(0)
}

pub fn spec_of(typed: &impl serde::Serialize) -> Spec {
    // Records consist of texts and numbers, which always serialise.
    Spec::of(typed).unwrap_or_default()
}

pub fn record(key: Key, spec: Spec) -> Change {
    let (placement_policy, stage) = (PlacementPolicy::Record, Stage::Live);
    // Records of the cluster refer to no other object.
    let (references, placements) = Default::default();
    Change::Put(Put { key, placement_policy, stage, spec, applied: None, management: None, references, placements })
}
