//! Applies commands to the state, as a pure function.
//!
//! The database, the simulator and the tests all use this one. It depends only on the command and the state, so that
//! members that apply the same entries have the same rows.

use std::collections::{BTreeMap, BTreeSet};

use super::packed::{PackedObject, SpecText};
use super::placements::{forget, may_be_created, phase_after, placed, rolled_up};
use super::state_view::{PackedView, Packing, StateView, versions};
use seedbed_model::{
    Assignment, Change, CollectMap as _, Command, Expect, FailedPrecondition, Generation, KeptContent, Key, Management,
    MemberName, Object, Phase, Placement, PlacementPhase, PlacementPolicy, PlacementReport, PriorAction, Put, Reply,
    Revision, Spec, Stage, Timestamp, Version, Write,
};

/// What a command changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transition {
    /// Each changed object as it is afterwards; `None` where it was removed.
    pub objects: BTreeMap<Key, Option<Object>>,
    /// The reply to the proposer.
    pub reply: Reply,
}

/// The changed objects; `None` where one was removed.
pub type Changed = BTreeMap<Key, Option<PackedObject>>;

/// Applies `command` as the entry `revision`.
pub fn transition(view: &dyn StateView, revision: Revision, command: &Command) -> Transition {
    let (changed, reply) = packed_transition(&Packing(view), revision, command);
    let objects = changed.into_iter().map(|(key, object)| (key, object.map(PackedObject::unpacked))).collect_map();
    Transition { objects, reply }
}

/// The same on packed objects.
pub fn packed_transition(view: &dyn PackedView, revision: Revision, command: &Command) -> (Changed, Reply) {
    let mut write_set = WriteSet { view, revision, objects: BTreeMap::new() };
    match command {
        Command::Write(write) => {
            let faults = write_set.faults(write);
            if !faults.is_empty() {
                return (Changed::new(), Reply::Refused { faults });
            }
            for change in &write.changes {
                write_set.change(change, write.at);
            }
            write_set.refer(write);
        }
        Command::Report(report) => report.entries.iter().for_each(|entry| write_set.report(entry)),
    }
    (write_set.objects, Reply::Applied { revision })
}

/// The changes that a command has made so far to the state before it.
struct WriteSet<'a> {
    view: &'a dyn PackedView,
    revision: Revision,
    objects: Changed,
}

impl WriteSet<'_> {
    fn object(&self, key: &Key) -> Option<PackedObject> {
        match self.objects.get(key) {
            Some(changed) => changed.clone(),
            None => self.view.object(key),
        }
    }

    fn versions(&self, key: &Key) -> Option<(Version, Revision)> {
        match self.objects.get(key) {
            Some(changed) => changed.as_ref().map(|object| versions(&object.bare)),
            None => self.view.versions(key),
        }
    }

    fn set(&mut self, object: PackedObject) {
        self.objects.insert(object.bare.key.clone(), Some(object));
    }

    fn drop(&mut self, key: &Key) {
        self.objects.insert(key.clone(), None);
    }

    /// Keeps a changed object, unless its removal has just been finished.
    fn settle(&mut self, mut packed: PackedObject) {
        let object = &mut packed.bare;
        if object.phase == Phase::Deleting && object.placements.is_empty() {
            return self.drop(&object.key);
        }
        object.phase = rolled_up(object);
        if object.assigned().all(|(_, placement)| placement.has_made(object.generation) && !placement.lacks_health()) {
            object.management.waves = None;
        }
        self.set(packed);
    }

    fn faults(&self, write: &Write) -> Vec<FailedPrecondition> {
        let fault = |expected: &Expect| {
            let (found, referred) = self.versions(&expected.key).unzip();
            let is_as_decided = expected.referred.is_none_or(|then| referred == Some(then));
            (found != expected.version || !is_as_decided)
                .then(|| FailedPrecondition { expected: expected.clone(), found })
        };
        write.expect.iter().filter_map(fault).collect()
    }

    /// Marks the objects that others may refer to from now on. This fails the preconditions of commands that were
    /// decided when nothing referred to them.
    fn refer(&mut self, write: &Write) {
        for expected in write.expect.iter().filter(|expected| expected.refers) {
            if let Some(mut object) = self.object(&expected.key) {
                object.bare.referred = self.revision;
                self.set(object);
            }
        }
    }

    fn change(&mut self, change: &Change, at: Timestamp) {
        match change {
            Change::Put(put) => self.put(put, SpecText::of(&put.spec), at),
            Change::Delete { key } => self.delete(key, at),
            Change::Forget { key } => {
                if self.versions(key).is_some() {
                    self.drop(key);
                }
            }
            Change::ForgetMember { member } => self.each_placed_on(member, |object| forget(object, member, at)),
            Change::Remember { key, objects } => self.remember(key, objects, at),
            Change::RenameMember { from, to } => self.rename_member(from, to),
        }
    }

    fn rename_member(&mut self, from: &MemberName, to: &MemberName) {
        if from == to {
            return;
        }
        let mut moved = Vec::new();
        self.each_placed_on(from, |object| {
            if let Some(placement) = object.placements.remove(from) {
                object.placements.insert(to.clone(), placement);
            }
            if let Some(waves) = &mut object.management.waves {
                waves.rename(from, to);
            }
            if object.key.location.as_ref() == Some(from) {
                moved.push(object.key.clone());
                object.key.location = Some(to.clone());
            }
        });
        // The key of an object with a fixed member contains the name of that member.
        moved.iter().for_each(|key| self.drop(key));
    }

    /// Stores the object of a put, with `spec` as its spec.
    fn put(&mut self, put: &Put, spec: SpecText, at: Timestamp) {
        let old = self.object(&put.key);
        let (uid, generation, referred, created_at) = match old.as_ref().map(|old| &old.bare) {
            Some(old) => (old.uid, old.generation.next(), old.referred, old.created_at),
            None => (self.revision, Generation(1), Revision::default(), at),
        };
        let (old_phase, old_spec, old_applied, old_management, mut old_placements) = match old {
            Some(PackedObject { bare, spec, applied }) => {
                (Some(bare.phase), Some(spec), applied, bare.management, bare.placements)
            }
            None => (None, None, None, Management::default(), BTreeMap::new()),
        };
        if old_phase == Some(Phase::Deleting) {
            // Members may have removed it already: it is then to be created again, and not lost.
            old_placements.values_mut().for_each(|placement| placement.applied_generation = Generation(0));
        }
        let held = |member: &MemberName| held(member, &old_management, old_spec.as_ref(), &old_placements);
        let management = managed(put, self.revision, &old_management, held);
        let (phase, placements) = (phase_after(put, old_phase), placed(put, old_phase, old_placements, at));
        let bare = Object {
            key: put.key.clone(),
            uid,
            generation,
            phase,
            placement_policy: put.placement_policy,
            spec: Spec::default(),
            applied: None,
            management,
            referred,
            references: put.references.clone(),
            created_at,
            updated_at: at,
            placements,
        };
        self.settle(PackedObject { bare, spec, applied: put.applied.as_ref().map(SpecText::of).or(old_applied) });
    }

    /// Stores objects as they were before this entry. The record has the form of a spec, so that no kind is needed to
    /// write it.
    fn remember(&mut self, key: &Key, objects: &[(Key, String)], at: Timestamp) {
        let was = |(key, action): &(Key, String)| {
            let object = if PriorAction::read(action) == PriorAction::Written {
                self.object(key)
            } else {
                self.view.object(key)
            };
            let object = object.map(PackedObject::unpacked);
            // This is a `PriorObject`, with the action exactly as the entry has it, so that all versions store the same text.
            SpecText::of(&serde_json::json!({"action": action, "key": key, "object": object}))
        };
        let text = SpecText::of(&BTreeMap::from([("objects", objects.iter().map(was).collect::<Vec<_>>())]));
        let (key, placement_policy, stage) = (key.clone(), PlacementPolicy::Record, Stage::Live);
        let (spec, applied, management, references, placements) = Default::default();
        self.put(&Put { key, placement_policy, stage, spec, applied, management, references, placements }, text, at);
    }

    fn delete(&mut self, key: &Key, at: Timestamp) {
        let Some(mut packed) = self.object(key) else { return };
        let object = &mut packed.bare;
        if object.phase == Phase::Deleting {
            return;
        }
        // No member is left to remove a lost placement.
        object.placements.retain(|_, placement| placement.assignment != Assignment::Lost);
        if !may_be_created(object) {
            return self.drop(key);
        }
        object.phase = Phase::Deleting;
        // All members remove it at once.
        object.management.waves = None;
        object.generation = object.generation.next();
        object.updated_at = at;
        self.set(packed);
    }

    /// Changes every object that has a placement on `member`, including those that this command has created.
    fn each_placed_on(&mut self, member: &MemberName, mut change: impl FnMut(&mut Object)) {
        let stored = self.view.keys_placed_on(member).into_iter();
        let changed = self.objects.keys().cloned();
        let keys: BTreeSet<Key> = stored.chain(changed).collect();
        for key in keys {
            let Some(mut object) = self.object(&key) else { continue };
            if object.bare.placements.contains_key(member) {
                change(&mut object.bare);
                self.settle(object);
            }
        }
    }

    fn report(&mut self, entry: &PlacementReport) {
        let is_about = |object: &mut PackedObject| is_about(entry, &object.bare);
        // One entry has the reports of all members on an object, which is not copied for each of them.
        let found = match self.objects.get_mut(&entry.key) {
            Some(changed) => changed.take_if(is_about),
            None => self.view.object(&entry.key).take_if(is_about),
        };
        let Some(mut packed) = found else { return };
        let object = &mut packed.bare;
        let Some(placement) = object.placements.get_mut(&entry.member) else { return };
        match entry.phase {
            None => {
                object.placements.remove(&entry.member);
            }
            Some(phase) => {
                placement.phase = phase;
                placement.observed = entry.generation;
                if phase == PlacementPhase::Created {
                    placement.applied_generation = entry.generation;
                    placement.inputs.clone_from(&entry.inputs);
                }
                placement.condition = entry.condition.clone();
                placement.config.extend(entry.computed.clone());
            }
        }
        if let Some(waves) = &mut object.management.waves {
            waves.kept.remove(&entry.member);
        }
        self.settle(packed);
    }
}

/// Whether a report is about the object as it is. A slow member may report on an object, or on a generation, that no longer
/// exists. A new member with the name of one that has left does not have what was lost with it.
fn is_about(entry: &PlacementReport, object: &Object) -> bool {
    (object.uid, object.generation) == (entry.uid, entry.generation)
        && object.placements.get(&entry.member).is_some_and(|placement| placement.assignment != Assignment::Lost)
}

/// The management of an object after a put. New waves begin; running ones continue, whatever the put says about them.
fn managed(put: &Put, revision: Revision, old: &Management, held: impl Fn(&MemberName) -> KeptContent) -> Management {
    let mut management = put.management.clone().unwrap_or_else(|| old.clone());
    management.waves = match management.waves {
        Some(new) if new.id == Revision(0) => Some(new.begun(revision, held)),
        Some(_) => old.waves.clone(),
        None => None,
    };
    management
}

/// The configuration that a member keeps until its wave: the one kept from earlier waves, or the one that it has
/// realised.
fn held(
    member: &MemberName,
    old: &Management,
    spec: Option<&SpecText>,
    placements: &BTreeMap<MemberName, Placement>,
) -> KeptContent {
    if let Some(kept) = old.waves.as_ref().and_then(|waves| waves.kept.get(member)) {
        return kept.clone();
    }
    match placements.get(member).filter(|placement| placement.applied_generation > Generation(0)) {
        Some(placement) => KeptContent { spec: spec.map(SpecText::parsed), config: placement.config.clone() },
        None => KeptContent::default(),
    }
}

/// Whether the placement on `member` needs action.
pub fn needs_action(object: &Object, member: &MemberName) -> bool {
    object.placements.get(member).is_some_and(|placement| is_due(object, placement, || object.awaits_takeover()))
}

/// The members whose placements need action. Asking [`needs_action`] for each would take quadratic time.
pub(super) fn due_members(object: &Object) -> BTreeSet<&MemberName> {
    let awaits_takeover = object.awaits_takeover();
    let due = object.placements.iter().filter(|(_, placement)| is_due(object, placement, || awaits_takeover));
    due.map(|(member, _)| member).collect()
}

fn is_due(object: &Object, placement: &Placement, awaits_takeover: impl FnOnce() -> bool) -> bool {
    match (object.phase, placement.assignment) {
        (Phase::Pending, _) | (_, Assignment::Lost) => false,
        (Phase::Deleting, Assignment::Assigned | Assignment::Withdrawn) => true,
        (Phase::Creating | Phase::Created | Phase::Errored, Assignment::Withdrawn) => object.has_arrived(),
        (Phase::Creating | Phase::Created | Phase::Errored, Assignment::Assigned) => {
            object.placement_policy != PlacementPolicy::Record
                && (!placement.has_made(object.generation) || awaits_takeover())
        }
    }
}
