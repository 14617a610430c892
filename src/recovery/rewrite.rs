//! Makes an old state fit to go on from. Pure.

use seedbed_kinds::data::{KeptData, KeptRecord};
use seedbed_kinds::records::confirmation::{PendingConfirmation, RemainingChange};
use seedbed_kinds::records::maintenance::{Evacuation, EvacuationPhase, RollingRestart};
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_kinds::token::Token;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{
    Change, ClusterState, Command, Key, MemberName, Object, Phase, PlacementPolicy, Spec, Timestamp, Write,
};
use seedbed_store::MemoryState;

/// The records of the members that have joined.
pub fn members(state: &ClusterState) -> Vec<&Object> {
    state.of_kind(Key::MEMBER).filter(|member| member.phase == Phase::Created).collect()
}

/// The name in a member's record.
pub fn name_of(member: &Object) -> MemberName {
    MemberName(member.key.name.clone())
}

/// The state after these changes.
pub fn changed(state: ClusterState, changes: Vec<Change>, at: Timestamp) -> ClusterState {
    let (revision, mut memory) = (state.revision, MemoryState::default());
    memory.state = state;
    let write = Write { request: String::new(), at, by: String::new(), origin: None, expect: Vec::new(), changes };
    memory.apply(revision, &Command::Write(write));
    memory.state
}

/// Cancels all that would delete data or let somebody in: it may have been taken back, or used, in the lost history.
/// Returns what was cancelled, in sentences.
pub fn cancel_open_requests(state: &mut ClusterState, now: Timestamp) -> Vec<String> {
    let mut notes = halt_maintenance(state);
    if let Some(record) = state.get(&PendingConfirmation::key()) {
        let records = record.spec.read::<PendingConfirmation>().unwrap_or_default().records();
        state.objects.retain(|key, _| !records.contains(key));
        notes.push("The apply that waited to be confirmed is kept.".to_owned());
    }
    notes.extend(end_trials(state));
    if state.of_kind(Token::KIND).next().is_some() {
        state.objects.retain(|key, _| key.kind.as_str() != Token::KIND);
        notes.push("All tokens are revoked.".to_owned());
    }
    if KeptRecord::all(state).any(|it| it.kept != it.kept.pinned()) {
        notes.push("Kept data no longer expires; to see it: seedbed kept list".to_owned());
    }
    for object in state.objects.values_mut() {
        if let Some(kept) = KeptData::of(object) {
            object.spec = kept.pinned().spec();
        }
        if matches!(object.placement_policy, PlacementPolicy::One | PlacementPolicy::Fixed) {
            notes.extend(keep_data(object));
        }
        notes.extend(kinds::of(&object.key).and_then(|kind| kind.after_recovery(object, now)));
    }
    notes
}

/// Nobody knows how a trial has ended in the lost history, and its deadline has passed. So its applies stay, as untried.
fn end_trials(state: &mut ClusterState) -> Option<String> {
    let mut has_ended = false;
    for record in state.objects.values_mut().filter(|record| record.key.kind.as_str() == Trial::KIND) {
        let Some(mut trial) = record.spec.read::<Trial>().ok().filter(|trial| trial.verdict.is_none()) else {
            continue;
        };
        let why = "the database was restored during its trial";
        trial.untried =
            trial.keys.iter().map(|key| RemainingChange { key: key.clone(), why: why.to_owned() }).collect();
        record.spec = Spec::of(&trial.ended(TrialVerdict::Passed)).unwrap_or_default();
        record.generation = record.generation.next();
        has_ended = true;
    }
    state.objects.retain(|key, _| key.kind.as_str() != Trial::WRITTEN_KIND);
    has_ended.then(|| "The applies that were on trial are kept, without a verdict.".to_owned())
}

fn keep_data(object: &mut Object) -> Vec<String> {
    let (key, mut notes) = (object.key.clone(), Vec::new());
    if object.spec.0.remove("restore").is_some() && !object.has_arrived() {
        notes.push(format!("{key} keeps its files: an open request to restore or rebuild it is cancelled."));
    }
    // It may have moved back since: the new member has to confirm its files again before the old one removes its own.
    if object.is_moving() {
        object.generation = object.generation.next();
    }
    if object.phase == Phase::Deleting {
        object.phase = Phase::Created;
        notes.push(format!("{key} was being deleted: that is cancelled."));
    }
    notes
}

fn halt_maintenance(state: &mut ClusterState) -> Vec<String> {
    let mut notes = Vec::new();
    if RollingRestart::of(state).is_some_and(|restart| restart.current(state).is_some()) {
        state.objects.remove(&RollingRestart::key());
        notes.push("The rolling upgrade is cancelled.".to_owned());
    }
    for name in state.members() {
        let open = Evacuation::of(state, &name).filter(|it| it.phase != EvacuationPhase::Evacuated);
        if let Some(record) = open.and_then(|it| state.objects.get_mut(&Evacuation::key(it.member))) {
            record.spec.0.insert("error".to_owned(), "the cluster was recovered meanwhile".into());
            notes.push(format!("No further instance leaves {name} or comes back to it, until you repeat the command."));
        }
    }
    notes
}
