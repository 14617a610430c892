//! The undo of applies: a three-way merge, by id and field, of the objects before them, after them and now.
//!
//! A deadline, a failed trial and a command all come here. Their differences are the [`UndoTerms`], and whether the objects after
//! the applies are known.

use std::collections::{BTreeMap, BTreeSet};

use super::history::renames;
use super::prior_state::PriorState;
use super::remainder::Rollback;
use super::revert::{NewData, revert_with_subjects};
use super::three_way::merged;
use super::{earlier_disks, follow_data, leftovers, open_rebuilds, refusals, remainder};
use crate::context::{AddedEntry, Context, HostedBy};
use crate::headline::some_of;
use crate::kept::restore::reattached;
use seedbed_kinds::data::{DataId, KeptRecord, LossCause};
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::records::confirmation::{AppliedObject, Content, PendingConfirmation, RemainingChange};
use seedbed_kinds::records::history::PriorObjects;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::{Rng, data, directives};
use seedbed_model::{
    ClusterState, Code, CollectMap, Finding, Generation, Key, MemberName, Object, PartialState, Phase, Placement,
    PlacementPhase, ReadSet, Revision,
};

/// One apply.
pub struct RecordedApply {
    /// The objects before it.
    pub before: PriorObjects,
    /// The objects as it wrote them. Without them, later edits of its objects are undone too.
    pub after: Vec<AppliedObject>,
}

impl RecordedApply {
    /// An open apply, with its [written objects](Trial::written_key).
    pub fn open(before: PriorObjects, written: PriorObjects) -> Self {
        let content = |object: Object| {
            // The members determine their own keys of a new object.
            let is_new = object.generation == Generation(1) && !DataId::applies_to(&object.key);
            let placements = if is_new { BTreeMap::new() } else { object.member_configs() };
            (object.phase != Phase::Deleting).then_some(Content {
                spec: object.spec,
                management: object.management,
                placements,
            })
        };
        let after =
            written.objects.into_iter().map(|it| AppliedObject { key: it.key, content: it.object.and_then(content) });
        Self { before, after: after.collect() }
    }
}

/// What depends on the trigger of an undo.
#[derive(Default)]
pub struct UndoTerms {
    /// Whether an object whose data is destroyed returns without it.
    pub recreates_empty: bool,
    /// The revision of the first apply that is undone. An object whose data began later and is destroyed does not return.
    pub first_apply: Option<Revision>,
    /// The objects that other applies have changed since. They stay as they are.
    pub superseded: BTreeSet<Key>,
    /// The changed objects that the history no longer has.
    pub unknown: Vec<Key>,
}

/// What tells an object from the others through all applies: its data, or else its first key.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum UndoSubject {
    Data(DataId),
    Named(Key),
}

impl UndoSubject {
    /// Its data and its key. LXD gives some objects no lasting id.
    fn all(object: &Object) -> impl Iterator<Item = Self> {
        DataId::of(object).map(Self::Data).into_iter().chain([Self::Named(object.key.clone())])
    }
}

/// The change of one object by one apply.
struct RecordedChange {
    was: Option<Object>,
    wrote: AppliedObject,
}

/// The undo of some applies.
pub struct Undo {
    past: PriorState,
    /// The changes whose results are known, the oldest first.
    changes: BTreeMap<UndoSubject, Vec<RecordedChange>>,
    /// What the applies have added to each object, as far as its last declaration may lack that.
    added: BTreeMap<UndoSubject, Vec<AddedEntry>>,
}

impl Undo {
    /// The undo of these applies, which are in chronological order.
    pub fn of(applies: Vec<RecordedApply>) -> Self {
        let (mut known, mut befores) = (Vec::new(), Vec::new());
        for RecordedApply { before, after } in applies {
            let earlier: BTreeMap<&Key, Key> =
                renames(&before).into_iter().map(|(earlier, new)| (new, earlier)).collect_map();
            let objects: BTreeMap<_, _> = before.objects.iter().map(|it| (&it.key, &it.object)).collect_map();
            for wrote in after {
                let key = earlier.get(&wrote.key).unwrap_or(&wrote.key).clone();
                known.extend(objects.get(&key).map(|was| (key.clone(), RecordedChange { was: (*was).clone(), wrote })));
            }
            befores.push(before);
        }
        let added = added_entries(&befores);
        let mut undo = Self { past: PriorState::before(befores), changes: BTreeMap::new(), added };
        for (key, change) in known {
            // An apply may create an object with the data that an earlier one has pruned.
            let written =
                change.wrote.content.as_ref().filter(|it| change.was.is_none() && data::has_lineage(&it.spec));
            let returned = written.and_then(|it| DataId::in_spec(&key, Revision(0), &it.spec)).map(UndoSubject::Data);
            undo.changes
                .entry(returned.unwrap_or_else(|| undo.subject(&key, change.was.as_ref())))
                .or_default()
                .push(change);
        }
        undo
    }

    /// Its read set.
    pub fn read_set(&self, known: &PartialState) -> ReadSet {
        let mut reads = self.past.read_set(known);
        // The data that the rollback retires is held by the other open applies.
        reads.kinds.extend([PendingConfirmation::KIND.into(), Trial::KIND.into()]);
        reads.keys.extend(self.past.objects.keys().filter(|key| seedbed_kinds::of(key).is_none()).cloned());
        reads
    }

    /// The objects as they are to be, and the changes of the applies that remain.
    pub fn target(mut self, terms: &UndoTerms, state: &ClusterState) -> (PriorState, Vec<RemainingChange>) {
        for key in &terms.superseded {
            let first = self.past.earlier_keys.get(key).unwrap_or(key).clone();
            self.past.take(&first);
        }
        self.past.disks = earlier_disks::of(&self.past.objects, state);
        let mut holders = data::holders(state);
        let keys: Vec<Key> = self.past.objects.keys().filter(|_| !self.changes.is_empty()).cloned().collect();
        let mut left: Vec<_> = keys.iter().filter_map(|key| self.keep_later_changes(key, &holders, state)).collect();
        left.extend(open_rebuilds::resolve(&mut self.past, &holders, state));
        let pruned = KeptRecord::available(state).filter(|it| it.kept.cause() == Some(LossCause::Deleted));
        let returning: Vec<Object> = pruned.filter_map(|record| reattached(&record, state)).collect();
        for (id, object) in returning.iter().filter_map(|object| Some((DataId::of(object)?, object))) {
            holders.entry(id).or_insert(object);
        }
        left.extend(follow_data::follow(&mut self.past, &holders, state, terms.recreates_empty));
        // An empty volume in the place of a destroyed one would hide the loss.
        let is_destroyed =
            |was: &&Object| data::holds_data(was) && DataId::of(was).is_some_and(|id| !holders.contains_key(&id));
        let is_later = |was: &&Object| terms.first_apply.is_some_and(|first| data::through(was)[0].uid > first);
        let later: Vec<Key> =
            self.past.existing().filter(is_destroyed).filter(is_later).map(|was| was.key.clone()).collect();
        for key in later {
            self.past.take(&key);
        }
        let destroyed = self.past.objects.values().flatten().filter(|_| !terms.recreates_empty).filter(is_destroyed);
        for key in destroyed.map(|was| was.key.clone()).collect::<Vec<_>>() {
            self.past.take(&key);
            left.push(RemainingChange { key, why: "it was deleted with its data".to_owned() });
        }
        left.extend(self.remove_added(state));
        let why = "its earlier state is not in the history";
        left.extend(terms.unknown.iter().map(|key| RemainingChange { key: key.clone(), why: why.to_owned() }));
        (self.past, left)
    }

    /// The plan for as much of the [target](Self::target) as can be reached, and whether the rest waits for members that are at work.
    ///
    /// # Errors
    /// When not even an empty plan can be made.
    pub fn as_far_as_possible(
        self,
        terms: &UndoTerms,
        state: &ClusterState,
        context: &Context<'_>,
        rng: &mut dyn Rng,
    ) -> Result<(Rollback, bool), Vec<Finding>> {
        reach(self.target(terms, state), HostedBy::Seedbed, state, context, rng)
    }

    /// Notes the [`AddedEntry`]s that the applies have written. Returns those that an unrecorded merge may have added.
    fn remove_added(&mut self, state: &ClusterState) -> Vec<RemainingChange> {
        let mut left = Vec::new();
        for target in self.past.objects.values().flatten() {
            let (key, Some(now)) = (&target.key, state.get(self.past.last_key(&target.key))) else { continue };
            let changes = self.changes.get(&self.subject(key, Some(target)));
            let written = || changes.into_iter().flatten().flat_map(|it| &it.wrote.content).map(|it| &it.spec);
            let mut others = AddedEntry::all(&target.spec, &now.spec);
            let subjects = UndoSubject::all(target).chain([UndoSubject::Named(now.key.clone())]);
            let mut added = Vec::from_iter(subjects.filter_map(|it| self.added.get(&it)).flatten().cloned());
            let is_recorded = !added.is_empty();
            added.retain(|it| it.is_in(&now.spec) && !it.is_in(&target.spec));
            added.extend(others.extract_if(.., |it| written().chain(&now.applied).any(|spec| it.is_in(spec))));
            self.past.added.extend((!added.is_empty()).then(|| (key.clone(), added)));
            // A merge stores nothing of its declaration but directives.
            let declared = |it: &Object| directives::without(key, it.applied.clone().unwrap_or_default());
            if changes.is_none() && !is_recorded && !others.is_empty() && declared(now) == declared(target) {
                let names = some_of(others.iter().map(AddedEntry::path));
                let why = format!("it keeps {names}, which a person or an earlier release has added");
                left.push(RemainingChange { key: key.clone(), why });
            }
        }
        left
    }

    fn subject(&self, key: &Key, was: Option<&Object>) -> UndoSubject {
        let named = || UndoSubject::Named(self.past.earlier_keys.get(key).unwrap_or(key).clone());
        was.and_then(DataId::of).map_or_else(named, UndoSubject::Data)
    }

    /// Merges what others have changed of an object into its target. Returns the change of the applies that remains because of it.
    fn keep_later_changes(
        &mut self,
        key: &Key,
        holders: &BTreeMap<DataId, &Object>,
        state: &ClusterState,
    ) -> Option<RemainingChange> {
        let was = self.past.object(key)?;
        let changes = self.changes.get(&self.subject(key, was))?;
        let last = &changes.last()?.wrote;
        let holder = was.and_then(DataId::of).and_then(|id| holders.get(&id).copied());
        let now = holder.or_else(|| state.get(&last.key)).filter(|now| now.phase != Phase::Deleting);
        let touched = last.touched(now);
        let why = match (was, now.filter(|_| last.content.is_some())) {
            // Members change new instances, and no rollback deletes one that has data.
            (None, now) if now.is_none() || !self.past.is_created_since(key) || DataId::applies_to(key) => return None,
            // The apply has deleted only the unfinished copy of a move.
            (Some(_), None) if holder.is_some_and(|it| it.key != last.key) && last.content.is_none() => return None,
            (Some(_), Some(now)) if touched.is_some() || changes.len() > 1 => {
                let (mut target, mut both) = (now.clone(), Vec::new());
                for (was, wrote) in changes.iter().rev().filter_map(|it| Some((it.was.as_ref()?, &it.wrote.content))) {
                    let (earlier, paths) =
                        wrote.as_ref().map_or_else(|| (was.clone(), Vec::new()), |it| merged(was, it, &target));
                    (target, both) = (earlier, [both, paths].concat());
                }
                self.past.set(target);
                (!both.is_empty()).then(|| format!("it was changed since then: {} stays", both.join(", ")))?
            }
            _ => {
                let why = touched?.to_owned();
                self.past.take(key);
                why
            }
        };
        Some(RemainingChange { key: key.clone(), why })
    }
}

/// What these applies have merged into each object, and what all but the last have declared anew.
fn added_entries(applies: &[PriorObjects]) -> BTreeMap<UndoSubject, Vec<AddedEntry>> {
    let (mut added, mut first) = (BTreeMap::<_, Vec<AddedEntry>>::new(), BTreeMap::<&Key, &Object>::new());
    for (row, object) in applies.iter().flat_map(|it| &it.objects).filter_map(|it| Some((it, it.object.as_ref()?))) {
        let mut entries = AddedEntry::all(&first.entry(&row.key).or_insert(object).spec, &object.spec);
        entries.retain(|it| object.applied.as_ref().is_some_and(|declared| it.is_in(declared)));
        entries.extend(AddedEntry::of_row(row).unwrap_or_default());
        for subject in UndoSubject::all(object).filter(|_| !entries.is_empty()) {
            added.entry(subject).or_default().extend_from_slice(&entries);
        }
    }
    added
}

/// Whether the members of an object answer, and have neither finished its last change nor failed at it.
fn is_under_way(object: &Object, context: &Context<'_>) -> bool {
    let is_working = |(member, it): (&MemberName, &Placement)| {
        let has_failed = it.phase == PlacementPhase::Errored && it.observed == object.generation;
        !has_failed && (member == context.here || context.liveness.is_reachable(member))
    };
    (!object.is_converged() || FollowUp::is_open(&object.spec)) && object.placements.iter().all(is_working)
}

/// As much of a rollback on LXD or Incus as can be reached.
///
/// # Errors
/// When not even an empty plan can be made.
pub fn roll_back_for_lxd(
    past: PriorState,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> Result<Rollback, Vec<Finding>> {
    reach((past, Vec::new()), HostedBy::Lxd, state, context, rng).map(|(rollback, _)| rollback)
}

fn reach(
    (mut past, mut left): (PriorState, Vec<RemainingChange>),
    hosts: HostedBy,
    state: &ClusterState,
    context: &Context<'_>,
    rng: &mut dyn Rng,
) -> Result<(Rollback, bool), Vec<Finding>> {
    let mut is_early = false;
    let created = past.created_since(state);
    loop {
        let findings = match revert_with_subjects((&past, hosts), NewData::Stays, state, context, rng) {
            Ok(plan) => {
                left.extend(remainder::of(&plan, (&past, hosts), state));
                let mut rollback = Rollback { plan, left };
                leftovers::stop(&mut rollback, &created, state);
                return Ok((rollback, is_early));
            }
            Err(findings) if past.count() == 0 => return Err(findings.all),
            Err(findings) => findings,
        };
        let waiting =
            findings.errors().filter(|(_, it)| it.code == Code::BeingRemoved).filter_map(|(subject, _)| subject);
        is_early |= waiting
            .flat_map(|key| [key, past.last_key(key)])
            .filter_map(|key| state.get(key))
            .any(|it| is_under_way(it, context));
        left.extend(refusals::leave_out(&mut past, &findings, state));
    }
}
