//! Trials: whether the objects of an apply have become healthy, and what a rollback cannot restore.

use std::collections::BTreeSet;
use std::time::Duration;

use crate::change::{Action, PlannedChange};
use crate::read_set::of_users;
use crate::report::Plan;
use crate::rules::effective::is_instance;
use crate::rules::references::users;
use seedbed_kinds::follow_up::{FollowUp, InstanceTurn};
use seedbed_kinds::instance::power;
use seedbed_kinds::instance::service::file_history::SAVED_BYTES_MAX;
use seedbed_kinds::instance::service::files;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::profile::is_heritable;
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_kinds::records::trial::{KnownCondition, Trial};
use seedbed_kinds::{self as kinds, Prune};
use seedbed_model::{
    Assignment, ClusterState, Code, Condition, ConditionState, Desired, Finding, Key, MemberName, Object, PartialState,
    Phase, Placement, ReadSet, ReasonCode, printable,
};

/// How far an object of a trial is. The worst one decides.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TrialProgress {
    /// It has converged and is healthy.
    Done,
    /// It waits for an earlier wave.
    Queued(String),
    /// Its members are at work.
    Pending(String),
    /// The changed objects are healthy, and a witness is not. Its check needs this time to pass again.
    Harmful(Duration, String),
    /// It is unhealthy, or a member cannot go on with it.
    Failed(String),
}

/// The objects that a trial answers for, and those of them from which others inherit.
fn subjects(trial: &Trial, superseded: &BTreeSet<Key>) -> (BTreeSet<Key>, Vec<Key>) {
    let keys: BTreeSet<Key> = trial.keys.iter().filter(|key| !superseded.contains(key)).cloned().collect();
    let inherited = keys.iter().filter(|key| is_heritable(key) || kinds::is_input_everywhere(key)).cloned().collect();
    (keys, inherited)
}

/// The read set of [`progress`].
pub fn read_set(trial: &Trial, superseded: &BTreeSet<Key>, known: &PartialState) -> ReadSet {
    let (keys, inherited) = subjects(trial, superseded);
    let mut reads = of_users(&inherited, known);
    reads.keys.extend(keys.into_iter().chain(trial.witnesses.iter().cloned()));
    reads
}

/// The objects whose conditions the verdict reads.
fn judged(trial: &Trial, state: &ClusterState) -> BTreeSet<Key> {
    let (mut keys, inherited) = subjects(trial, &BTreeSet::new());
    keys.extend(users(&inherited, state).into_values().flatten());
    keys.extend(trial.witnesses.iter().cloned());
    keys
}

/// The read set of [`add_known`].
pub fn of_known(trial: &Trial, known: &PartialState) -> ReadSet {
    read_set(trial, &BTreeSet::new(), known)
}

/// Records [what is known](Trial::known) of the objects that a trial judges, and has not judged `before` its latest apply. `state`
/// is from before that apply.
pub fn add_known(trial: &mut Trial, before: &Trial, state: &ClusterState) {
    let all = judged(trial, state);
    let earlier = judged(before, state);
    let Some(known) = &mut trial.known else { return };
    for object in all.difference(&earlier).filter_map(|key| state.get(key)) {
        for (member, placement) in object.assigned() {
            if fails(&placement.condition) || trial.silent.contains(member) {
                let since = placement.condition.since;
                known.insert(KnownCondition { key: object.key.clone(), member: member.clone(), since });
            }
        }
    }
}

fn fails(condition: &Condition) -> bool {
    condition.state == ConditionState::Stalled || condition.reason == ReasonCode::Unhealthy
}

/// The progress of the changed objects, and of those that inherit from them.
pub fn progress(
    trial: &Trial,
    (superseded, state): (&BTreeSet<Key>, &ClusterState),
    lacks_inherited: &dyn Fn(&Object) -> bool,
) -> TrialProgress {
    let (mut keys, inherited) = subjects(trial, superseded);
    keys.extend(users(&inherited, state).into_values().flatten().filter(|key| !superseded.contains(key)));
    let all = keys.iter().filter_map(|key| state.get(key)).map(|it| of_object(it, trial, lacks_inherited(it)));
    // A person may stop or restart a witness meanwhile, so only its check counts.
    let is_unhealthy = |it: &&Object| it.assigned().any(|(_, it)| it.condition.reason == ReasonCode::Unhealthy);
    let broken = trial.witnesses.difference(superseded).filter_map(|key| state.get(key)).filter(is_unhealthy);
    let own = all.max().unwrap_or(TrialProgress::Done);
    // A dependent may fail for a moment, while the instance that it needs restarts.
    match own == TrialProgress::Done {
        true => broken.filter_map(|it| of_witness(it, trial)).min().unwrap_or(own),
        false => own,
    }
}

/// The changes of a trial that later applies answer for.
pub fn taken_over(trial: &Trial, superseded: &BTreeSet<Key>) -> Vec<RemainingChange> {
    let keys = trial.keys.iter().filter(|key| superseded.contains(key)).cloned();
    keys.map(|key| RemainingChange { key, why: "a later apply has changed it, and ended its trial".to_owned() })
        .collect()
}

/// The changes that a trial passes without having seen them in force.
pub fn untried(trial: &Trial, (superseded, state): (&BTreeSet<Key>, &ClusterState)) -> Vec<RemainingChange> {
    let (mut keys, inherited) = subjects(trial, superseded);
    keys.extend(users(&inherited, state).into_values().flatten());
    let of_object = |object: &Object| {
        let why = object.assigned().find_map(|(member, it)| match () {
            () if it.condition.reason == ReasonCode::RestartNeeded => {
                Some("it is in force only after a restart; to try such changes, declare `restart: allow`".to_owned())
            }
            () if trial.silent.contains(member) && trial.has_known(&object.key, member, &it.condition) => {
                Some(format!("{member} does not answer"))
            }
            () if it.lacks_health() || it.condition.state == ConditionState::Stalled => {
                Some(format!("it has failed on {member} before"))
            }
            () => (!HealthCheck::of(&object.spec).is_empty()
                && !power::is_up(object)
                && object.spec.text("state") != "stopped")
                .then(|| "it does not run".to_owned()),
        })?;
        Some(RemainingChange { key: object.key.clone(), why })
    };
    let own =
        keys.iter().filter_map(|key| state.get(key)).filter(|it| it.phase != Phase::Deleting).filter_map(of_object);
    taken_over(trial, superseded).into_iter().chain(own).collect()
}

fn of_witness(instance: &Object, trial: &Trial) -> Option<TrialProgress> {
    let TrialProgress::Failed(cause) = of_object(instance, trial, false) else { return None };
    Some(TrialProgress::Harmful(HealthCheck::of(&instance.spec).policy().ok()??.recovery_time(), cause))
}

fn of_object(object: &Object, trial: &Trial, lacks_inherited: bool) -> TrialProgress {
    let key = &object.key;
    // A member that has reported since is back, and counts again.
    let counts = |(member, it): &(&MemberName, &Placement)| {
        !trial.silent.contains(*member)
            || !trial.has_known(key, member, &it.condition) && it.observed == object.generation
    };
    if InstanceTurn::waits(&object.spec) && object.assigned().any(|it| counts(&it)) {
        return TrialProgress::Queued(format!("{key} waits for its wave"));
    }
    // Its witnesses cannot miss it before it has stopped.
    let is_stopping = |(member, placement): (&MemberName, &Placement)| {
        let is_there = !trial.silent.contains(member) && placement.assignment != Assignment::Lost;
        is_there && placement.condition.state != ConditionState::Stalled
    };
    if object.phase == Phase::Deleting && is_instance(key) && object.placements.iter().any(is_stopping) {
        return TrialProgress::Pending(format!("{key} is still being shut down"));
    }
    let of_members = object.assigned().filter(counts).map(|(member, placement)| {
        let (condition, is_current) = (&placement.condition, placement.observed == object.generation);
        let cause = Some(condition.cause()).filter(|cause| is_current && !cause.is_empty());
        let text = format!("{key} on {member}: {}", cause.unwrap_or("the member has not reported on the change"));
        match () {
            // It has failed before the apply, which has not touched it.
            () if is_current && fails(condition) && trial.has_known(key, member, condition) => TrialProgress::Done,
            () if is_current && fails(condition) => TrialProgress::Failed(text),
            () if !placement.has_made(object.generation) || placement.lacks_health() => TrialProgress::Pending(text),
            // The new member has the root, but starts the instance only after the old one has removed its own.
            () if placement.inputs == Placement::MOVING => TrialProgress::Pending(text),
            () if FollowUp::is_open(&object.spec) || lacks_inherited => TrialProgress::Pending(text),
            () => TrialProgress::Done,
        }
    });
    of_members.filter(|_| object.phase != Phase::Deleting).max().unwrap_or(TrialProgress::Done)
}

/// The data that an apply destroys before its verdict.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TrialLosses {
    /// None: the cluster retires it.
    Nothing,
    /// All that the plan does not say is kept.
    AsPlanned,
}

impl Plan {
    /// A warning for each changed instance that cannot pass a trial of this `time`.
    pub fn too_slow_for(&self, time: Duration, desired: &Desired) -> Vec<Finding> {
        let warning = |PlannedChange { key, .. }: &PlannedChange| {
            let check = HealthCheck::of(&desired.objects.get(key)?.spec).policy().ok()??;
            let text = format!(
                "{key} cannot pass the trial: its `min_healthy` takes {} s, and the trial ends after {} s",
                check.min_healthy.as_secs(),
                time.as_secs()
            );
            (check.min_healthy >= time)
                .then(|| Code::NoRollback.warning(text).helping("allow more time with --rollback=TIME"))
        };
        self.changes.iter().filter_map(warning).collect()
    }

    /// A warning for each change that a rollback cannot undo.
    pub fn rollback_warnings(&self, losses: TrialLosses) -> Vec<Finding> {
        let warning = |change: &PlannedChange| {
            let kind = kinds::of(&change.key)?;
            let may_hold_data = kind.handling().prune == Prune::UntilMade && kind.placement_policy().is_chosen();
            let is_kept = losses == TrialLosses::Nothing
                || self.consequences.iter().any(|it| it.key == change.key && it.kept_ms.is_some());
            let text = match change.action {
                Action::Update | Action::Delete if is_kept => return None,
                _ if change.is_rebuild() => {
                    "would rebuild it from the earlier image, without the files of its present root"
                }
                Action::Delete if may_hold_data => "cannot restore it",
                Action::Create if may_hold_data => "keeps it, because it may contain data by then",
                _ => return None,
            };
            Some(Code::NoRollback.warning(format!("{}: a rollback {text}", change.key)))
        };
        let updates = self.changes.iter().filter(|change| change.action == Action::Update);
        self.changes.iter().filter_map(warning).chain(updates.filter_map(new_files)).collect()
    }
}

/// An instance may have a file before it is declared, and only its member knows.
fn new_files(change: &PlannedChange) -> Option<Finding> {
    let added = change.fields.iter().filter(|field| field.before.is_none() && field.after.is_some());
    let paths: Vec<&str> = added.filter_map(|field| files::path_of_text(&field.path)).collect();
    let text =
        format!("{}: a rollback may not restore what it has at {} now", change.key, printable(&paths.join(", ")));
    (!paths.is_empty()).then(|| {
        Code::NoRollback.warning(text).helping(format!(
            "a member saves up to {} KiB; for LXD and Incus, the client saves short texts",
            SAVED_BYTES_MAX >> 10
        ))
    })
}
