//! What the rounds of one source remember, and what they decide from it. Pure: the time is an argument.
//!
//! - A set is in force once the target has committed it, or a part of it. Repairs from an older set would undo that part.
//! - A set with a trial is in force only once it has passed.
//! - A repair deletes nothing and interrupts no service, except to finish what the apply of the newest set has left open.
//! - A repair leaves out the objects that cannot be repaired now, and repairs the others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use super::backoff::{DELAY_MAX, ObjectBackoff};
use crate::retry::retry_delay;
use seedbed_kinds::directives;
use seedbed_model::{Code, CollectMap as _, Finding, Key, Severity};
use seedbed_model::{Declared, Desired};
use seedbed_plan::{Action, Impact, Plan, PlannedChange};
use seedbed_target::{TargetError, TargetErrorKind, Verdict};

/// Findings on work that a later round may finish without a change of the set.
const OPEN: [Code; 4] = [Code::NotPruned, Code::Held, Code::NotAdopted, Code::MemberStateUnknown];
/// Those among them that keep a declared change from being made.
const DEFERRING: [Code; 2] = [Code::Held, Code::MemberStateUnknown];

/// Whether a round with these findings has left work that a later one may finish.
pub fn is_open(findings: &[Finding]) -> bool {
    findings.iter().any(|finding| Code::is_any(&finding.code, &OPEN))
}

/// Whether a note of a plan says that a declared change is not made.
fn leaves_change_out(note: &Finding) -> bool {
    let is_unlisted_kind = note.code == Code::OtherVersion && note.severity == Severity::Warning;
    let is_not_pruned = note.code == Code::NotPruned && note.severity == Severity::Note;
    is_unlisted_kind || is_not_pruned || note.code == Code::NotInForce || Code::is_any(&note.code, &DEFERRING)
}

/// Whether the keys of a change interrupt a service.
pub fn interrupts(change: &PlannedChange) -> bool {
    change.impact == Impact::Restart && !change.stops().is_empty()
}

/// Whether the steps of a change stop an instance whose declaration allows no restart, as a move does.
fn stops_without_permission(change: &PlannedChange, desired: &Desired) -> bool {
    let forbids_restart = |declared: &Declared| !directives::allows(&declared.spec, directives::RESTART);
    change.action == Action::Update
        && !change.restarts.is_empty()
        && directives::has(&change.key, directives::RESTART)
        && desired.objects.get(&change.key).is_some_and(forbids_restart)
}

/// What a severe change would stop or replace.
fn interrupted(change: &PlannedChange) -> String {
    if change.is_rebuild() { "the instance, to rebuild it".to_owned() } else { change.restarts.clone() }
}

/// Why a repair leaves an object out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Withheld {
    /// The repair would stop this service, which needs a decision by a person.
    Interrupts(String),
    /// The last attempt has failed.
    Failed,
    /// The instance has ended after so many starts in a row. It is started again at this time.
    KeepsEnding(u32, Instant),
    /// The plan has an error for the object, or one of its secrets cannot be read.
    Refused,
    /// The object needs another one that is left out and does not exist.
    Needs(Key),
}

impl Withheld {
    /// What the repair would stop, if that is the reason.
    pub fn stops(&self) -> Option<&String> {
        if let Self::Interrupts(what) = self { Some(what) } else { None }
    }
}

/// The state of the rounds of one source. `S` is what its reader keeps of a set.
pub struct RoundState<S> {
    in_force: Option<S>,
    /// Whether no other set was read after the one in force.
    is_newest: bool,
    /// Whether changes of the set in force have failed, and were not made since.
    is_partial: bool,
    /// The findings on what the set in force has left open.
    open: Vec<Finding>,
    /// The first note on a change of that set which is not made.
    left_out: Option<Finding>,
    /// The notes of its apply on the objects that stay because the source does not prune. No repair looks for those.
    leftovers: Vec<Finding>,
    objects: ObjectBackoff,
    /// The repairs in a row that have failed as a whole.
    failures: u32,
    /// The longest wait after these.
    interval: Duration,
    due: Option<Instant>,
}

impl<S> RoundState<S> {
    /// The state before the first round. `interval` is the usual time between two rounds.
    pub fn new(interval: Duration) -> Self {
        let (open, objects) = (Vec::new(), ObjectBackoff::default());
        Self {
            in_force: None,
            is_newest: false,
            is_partial: false,
            open,
            left_out: None,
            leftovers: Vec::new(),
            objects,
            failures: 0,
            interval,
            due: None,
        }
    }

    /// The set that repairs restore.
    pub fn in_force(&self) -> Option<&S> {
        self.in_force.as_ref()
    }

    /// The set in force, if it is the newest and was applied completely. Another apply of it could only repair.
    pub fn settled(&self) -> Option<&S> {
        self.in_force().filter(|_| self.is_newest && !self.is_partial)
    }

    /// Why a declared change of the set in force is not made.
    pub(super) fn left_out(&self) -> Option<&Finding> {
        self.left_out.as_ref()
    }

    /// The notes on the objects that have left the set in force, and stay because its source does not prune.
    pub(super) fn leftovers(&self) -> &[Finding] {
        &self.leftovers
    }

    /// Lets the next repair try the objects that have failed, whatever their backoff.
    pub(super) fn retry_failures(&mut self) {
        self.objects.retry_failures();
    }

    /// Whether the set in force is the newest.
    pub fn is_newest(&self) -> bool {
        self.is_newest
    }

    /// Whether the newest set is in force in part.
    pub fn is_unfinished(&self) -> bool {
        self.is_newest && self.is_partial
    }

    /// Whether a repair may delete, if its source prunes: only to finish the apply of the newest set.
    pub fn may_prune(&self) -> bool {
        self.is_newest && (self.is_partial || self.open.iter().any(|finding| finding.code == Code::NotPruned))
    }

    /// When a failed repair or an object should be tried again.
    pub fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Whether the last repair has failed as a whole, and its backoff has not ended.
    pub fn is_paused(&self, now: Instant) -> bool {
        self.failures > 0 && self.due.is_some_and(|due| now < due)
    }

    /// The newest manifests are not the set in force: they are others, or they are missing.
    pub fn superseded(&mut self) {
        self.is_newest = false;
    }

    /// The set in force is the newest one again.
    pub fn restored(&mut self) {
        self.is_newest = self.in_force.is_some();
    }

    /// The set in force was read again.
    pub fn reloaded(&mut self, set: S) {
        self.in_force = Some(set);
    }

    /// Records the commit of a set, with its notes or its error. `changes` are those of its plan, if one was made beforehand.
    pub fn applied(
        &mut self,
        set: S,
        changes: &[PlannedChange],
        outcome: Result<&[Finding], &TargetError>,
        now: Instant,
    ) {
        self.is_newest = match outcome.map_err(|error| error.kind) {
            Ok(_) | Err(TargetErrorKind::PartlyDone(_)) => true,
            // The commit may have happened. Without a plan, the set may also be one that the target refuses.
            Err(TargetErrorKind::Unavailable(_)) => !changes.is_empty(),
            Err(TargetErrorKind::Refused(_) | TargetErrorKind::Stale | TargetErrorKind::TrialFailed) => false,
        };
        if !self.is_newest {
            return;
        }
        (self.in_force, self.is_partial, self.objects) = (Some(set), outcome.is_err(), ObjectBackoff::default());
        self.remember(outcome.unwrap_or_default());
        self.leftovers =
            outcome.unwrap_or_default().iter().filter(|note| note.code == Code::LeftOver).cloned().collect();
        if self.is_partial {
            self.objects.record(changes, true, now);
        }
        (self.failures, self.due) = (0, self.objects.next_after(now));
    }

    /// The same for a commit with a trial. One that has ended without a verdict leaves no set in force until it is repeated: a
    /// repair would finish the new set without a trial, or undo its open trial.
    pub fn tried(
        &mut self,
        set: S,
        changes: &[PlannedChange],
        outcome: Result<&[Finding], &TargetError>,
        now: Instant,
    ) {
        self.applied(set, changes, outcome, now);
        if self.is_unfinished() {
            *self = Self::new(self.interval);
        }
    }

    fn remember(&mut self, notes: &[Finding]) {
        self.open = open_among(notes);
        self.left_out = notes.iter().find(|note| leaves_change_out(note)).cloned();
    }

    /// Records work of the newest set that its last round has left to a later one.
    pub fn postponed(&mut self, reasons: &[Finding]) {
        self.open.extend(open_among(reasons));
    }

    /// Decides which changes of a plan a repair leaves out. `refused` are the objects with errors.
    pub(super) fn withhold(
        &mut self,
        plan: &Plan,
        desired: &Desired,
        refused: &BTreeSet<Key>,
        now: Instant,
    ) -> BTreeMap<Key, Withheld> {
        self.objects.observe(&plan.changes, now);
        let has_ended = |note: &Finding| plan.notes.iter().all(|it| it.message != note.message);
        let is_deferred = self.open.iter().any(|note| Code::is_any(&note.code, &DEFERRING) && has_ended(note));
        let mut withheld: BTreeMap<Key, Withheld> =
            refused.iter().map(|key| (key.clone(), Withheld::Refused)).collect_map();
        let mut missing = BTreeSet::new();
        for change in &plan.changes {
            let streak = self.objects.streak(change);
            let is_of_set = self.is_newest && (is_deferred || streak.is_some_and(|it| it.has_failed));
            let is_severe = interrupts(change) || change.is_rebuild() || stops_without_permission(change, desired);
            let why = match streak.filter(|it| now < it.next()) {
                _ if refused.contains(&change.key) || !change.barred.is_empty() => Some(Withheld::Refused),
                _ if is_severe && !is_of_set => Some(Withheld::Interrupts(interrupted(change))),
                Some(attempt) if attempt.has_failed => Some(Withheld::Failed),
                Some(attempt) => Some(Withheld::KeepsEnding(attempt.count, attempt.next())),
                None => change.depends_on.iter().find(|key| missing.contains(key)).cloned().map(Withheld::Needs),
            };
            let Some(why) = why else { continue };
            if change.precondition.is_none() || change.earlier_key().is_some() {
                missing.insert(&change.key);
            }
            withheld.insert(change.key.clone(), why);
        }
        // Deletions and unfinished restarts are planned only for a whole set. Backoffs that overlap would delay them for ever.
        let needs_all = |it: &PlannedChange| is_of_whole_set(it) && !withheld.contains_key(&it.key);
        let is_timed = |why: &Withheld| !matches!(why, Withheld::Interrupts(_) | Withheld::Refused);
        if plan.changes.iter().any(needs_all) && withheld.values().all(is_timed) {
            withheld.clear();
        }
        withheld
    }

    /// Whether all these changes are the same as in the last attempt of their objects.
    pub(super) fn is_repeated(&self, changes: &[PlannedChange]) -> bool {
        changes.iter().all(|change| self.objects.is_repeated(change))
    }

    /// Records a repair that began at `begun` and has tried these changes. `notes` are those of the plan of the whole set, if it
    /// could be made.
    pub(super) fn repaired(
        &mut self,
        (changes, notes): (&[PlannedChange], Option<&[Finding]>),
        error: Option<&TargetError>,
        (begun, now): (Instant, Instant),
    ) {
        let is_attempt = |it: &TargetError| {
            !changes.is_empty() && matches!(it.kind, TargetErrorKind::PartlyDone(_) | TargetErrorKind::Unavailable(_))
        };
        if let Some(error) = error.filter(|it| !is_attempt(it)) {
            self.failures = self.failures.saturating_add(1);
            let delay = retry_delay(self.failures, self.interval.min(DELAY_MAX));
            self.due = (error.verdict() == Verdict::Later).then(|| now + delay);
            return;
        }
        self.objects.record(changes, error.is_some(), now);
        if let Some(notes) = notes.filter(|_| self.is_newest) {
            let has_deletions = changes.iter().any(|change| change.action == Action::Delete);
            self.is_partial = (self.is_partial || has_deletions) && self.objects.has_failures();
            self.remember(notes);
        }
        (self.failures, self.due) = (0, self.objects.next_after(begun));
    }
}

/// Whether a plan of a part of the set lacks this change.
pub(super) fn is_of_whole_set(change: &PlannedChange) -> bool {
    matches!(change.action, Action::Delete | Action::Retry)
}

fn open_among(notes: &[Finding]) -> Vec<Finding> {
    notes.iter().filter(|note| Code::is_any(&note.code, &OPEN)).cloned().collect()
}
