//! Makes an old state fit to go on from. Pure.

use seedbed_kinds::backups::BackupRestore;
use seedbed_kinds::data::{DataState, DeletionOrders, KeptData, KeptRecord, earlier_images, holds_data};
use seedbed_kinds::follow_up::InstanceTurn;
use seedbed_kinds::records::confirmation::{PendingConfirmation, RemainingChange};
use seedbed_kinds::records::maintenance::{Evacuation, EvacuationPhase, RollingRestart};
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_kinds::token::Token;
use seedbed_kinds::{self as kinds, Resource as _};
use seedbed_model::{
    Change, ClusterState, Command, Key, Level, MemberName, Object, Phase, PlacementPolicy, Revision, Spec, Timestamp,
    Version, Write, suggest,
};
use seedbed_plan::Migration;
use seedbed_plan::kept::cancelled;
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

/// The state of a database at this level with today's records, and the notes of its migration.
pub fn migrated(mut state: ClusterState, level: Level, now: Timestamp) -> (ClusterState, Vec<String>) {
    let mut notes = Vec::new();
    if level < Level::FLOOR {
        let closing = Migration::of_version_0_1(&state, now);
        notes = closing.notes;
        state = changed(state, closing.changes, now);
    }
    let migration = Migration::of_records(&state, now);
    notes.extend(migration.notes);
    (changed(state, migration.changes, now), notes)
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
    state.objects.retain(|key, _| ![Trial::WRITTEN_KIND, DeletionOrders::KIND].contains(&key.kind.as_str()));
    if state.of_kind(Token::KIND).next().is_some() {
        state.objects.retain(|key, _| key.kind.as_str() != Token::KIND);
        notes.push("All tokens are revoked.".to_owned());
    }
    if KeptRecord::all(state).any(|it| it.kept != it.kept.pinned()) {
        notes.push(format!("Kept data no longer expires; to see it: {}", suggest!("kept list")));
    }
    notes.extend(return_pruned(state));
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
    let read = |record: &Object| Some((record.key.clone(), record.spec.read::<Trial>().ok()?));
    let open: Vec<_> =
        state.of_kind(Trial::KIND).filter_map(read).filter(|(_, trial)| trial.verdict.is_none()).collect();
    let untried =
        |key: &Key| RemainingChange { key: key.clone(), why: "the database was restored during its trial".to_owned() };
    for (key, trial) in &open {
        let ended = Trial { untried: trial.keys.iter().map(untried).collect(), ..trial.ended(TrialVerdict::Passed) };
        state.objects.entry(key.clone()).and_modify(|record| {
            record.spec = Spec::of(&ended).unwrap_or_default();
            record.generation = record.generation.next();
        });
    }
    (!open.is_empty()).then(|| "The applies that were on trial are kept, without a verdict.".to_owned())
}

/// Cancels the deletions whose data is to be kept.
fn return_pruned(state: &mut ClusterState) -> Vec<String> {
    let pairs: Vec<[Object; 2]> =
        state.objects.values().filter_map(|object| cancelled::deletion(object, state)).collect();
    let notes = pairs.iter().map(|[object, _]| deletion_note(&object.key)).collect();
    state.objects.extend(pairs.into_iter().flatten().map(|object| (object.key.clone(), object)));
    notes
}

fn deletion_note(key: &Key) -> String {
    format!("{key} was being deleted: that is cancelled.")
}

fn keep_data(object: &mut Object) -> Vec<String> {
    let (key, mut notes) = (object.key.clone(), Vec::new());
    if cancel_overwrites(object) {
        notes.push(format!("{key} keeps its files: an open request to restore or rebuild it is cancelled."));
    }
    // It may have moved back since: the new member has to confirm its files again before the old one removes its own.
    if object.is_moving() {
        object.generation = object.generation.next();
    }
    if object.phase == Phase::Deleting {
        object.phase = Phase::Created;
        notes.push(deletion_note(&key));
    }
    notes
}

/// Cancels what would replace the files of an object. Returns whether anything was still open.
fn cancel_overwrites(object: &mut Object) -> bool {
    let is_at_work = !object.has_arrived();
    let awaits_backup = BackupRestore::is_open(object) && holds_data(object);
    let nothing = Version { uid: Revision(0), generation: object.generation };
    let mut was_open = awaits_backup;
    if earlier_images::is_uncertain(object) {
        let instance = object.clone();
        earlier_images::unsettle(&mut object.spec, &instance);
        was_open = true;
    }
    DataState::edit(&mut object.spec, |data| {
        was_open |= data.restore.take().is_some() && is_at_work;
        was_open |= data.from_kept.take_if(|kept| is_at_work && kept.request().is_some()).is_some();
        // It stays as a fulfilled request, because it names the series of the backups.
        if let Some(backup) = data.from_backup.as_mut().filter(|_| awaits_backup) {
            backup.request = Revision(0);
            backup.over = Some(nothing);
        }
    });
    let Some(turn) = InstanceTurn::of(&object.spec).filter(|turn| turn.rebuild.is_some()) else { return was_open };
    // The next apply of its manifest plans the rebuild again.
    *object = earlier_images::before_turn(object.clone());
    without_rebuild(turn).write(&mut object.spec);
    true
}

/// The same turn as a restart.
pub fn without_rebuild(turn: InstanceTurn) -> InstanceTurn {
    InstanceTurn { rebuild: None, kept: None, kept_for: None, ..turn }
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
