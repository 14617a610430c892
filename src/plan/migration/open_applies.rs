//! Gives the confirmations and trials that were opened below level 4 the records that the leader judges today.

use std::collections::BTreeSet;

use super::Migration;
use crate::open_apply::trial::{add_known, of_known};
use crate::rollback::history::{record, spec_of};
use seedbed_kinds::records::confirmation::{AppliedObject, Content, PendingConfirmation};
use seedbed_kinds::records::history::PriorObjects;
use seedbed_kinds::records::superseded::AppliedObjects;
use seedbed_kinds::records::trial::Trial;
use seedbed_model::{
    Assignment, Change, ClusterState, Condition, Config, Expect, Generation, Object, PartialState, Phase, Placement,
    PlacementPhase, PriorAction, PriorObject, ReadSet, Timestamp,
};

pub(super) fn read_set(known: &PartialState) -> ReadSet {
    let keys = [AppliedObjects::key(), PendingConfirmation::key()].into();
    let mut reads = ReadSet { keys, kinds: [Trial::KIND.into()].into(), ..ReadSet::default() };
    for trial in known.state.of_kind(Trial::KIND).filter_map(trial_without_known) {
        reads.extend(of_known(&trial, known));
    }
    reads
}

/// Moves the objects that an unconfirmed apply has written to [their record](Trial::written_key).
pub(super) fn add_confirmation(migration: &mut Migration, state: &ClusterState) {
    let Some(stored) = state.get(&AppliedObjects::key()) else { return };
    migration.expect.push(Expect::unchanged(stored));
    migration.changes.push(Change::Forget { key: stored.key.clone() });
    let Some(waiting) = state.get(&PendingConfirmation::key()) else { return };
    let Ok(pending) = waiting.spec.read::<PendingConfirmation>() else { return };
    let Ok(applied) = stored.spec.read::<AppliedObjects>() else { return };
    let written = PriorObjects { objects: applied.objects.into_iter().map(written_row).collect() };
    migration.expect.push(Expect::unchanged(waiting));
    migration.changes.push(record(Trial::written_key(&pending.apply), spec_of(&written)));
}

/// The row that `RecordedApply::open` reads as this object.
fn written_row(applied: AppliedObject) -> PriorObject {
    let AppliedObject { key, content } = applied;
    let object = content.map(|Content { spec, management, placements }| Object {
        phase: Phase::Created,
        spec,
        management,
        placements: placements.into_iter().map(|(member, config)| (member, placement(config))).collect(),
        ..Object::blank(key.clone())
    });
    PriorObject { key, action: PriorAction::Written, object }
}

pub(super) fn placement(config: Config) -> Placement {
    Placement {
        config,
        assignment: Assignment::Assigned,
        phase: PlacementPhase::Pending,
        observed: Generation::default(),
        applied_generation: Generation::default(),
        inputs: String::new(),
        condition: Condition::defined(Timestamp::default()),
    }
}

/// Lists in each open trial the [failures that it has found](Trial::known). Only their times tell them from later ones.
pub(super) fn add_trials(migration: &mut Migration, state: &ClusterState) {
    for stored in state.of_kind(Trial::KIND) {
        let Some(mut trial) = trial_without_known(stored) else { continue };
        trial.known = Some(BTreeSet::new());
        add_known(&mut trial, &Trial::default(), state);
        if let Some(known) = &mut trial.known {
            known.retain(|condition| condition.since < trial.begun);
        }
        migration.expect.push(Expect::unchanged(stored));
        migration.changes.push(record(stored.key.clone(), spec_of(&trial)));
    }
}

fn trial_without_known(stored: &Object) -> Option<Trial> {
    stored.spec.read::<Trial>().ok().filter(|trial| trial.verdict.is_none() && trial.known.is_none())
}
