//! The status of a source after a round. Pure.

use std::collections::BTreeMap;

use super::state::{Withheld, is_open};
use crate::unfinished::UNSETTLED_MAX;
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_kinds::records::trial::{Trial, TrialVerdict};
use seedbed_kinds::source::{Reason, ReasonDetail, SourceState, SourceStatus};
use seedbed_model::{Code, CollectMap as _, Finding, Key, OrderBy as _, Revision, Timestamp, suggest};
use seedbed_status::rfc3339;
use seedbed_target::{TargetError, Verdict};

/// The most findings in a status, which people read.
const FINDINGS_MAX: usize = 20;

/// How long a source retries one kind of failure before it counts as stalled.
const RETRYING_MINUTES_MAX: u64 = 10;

/// What the target has accepted in a round.
pub(super) struct AcceptedSet {
    pub revision: Option<Revision>,
    pub notes: Vec<Finding>,
    pub withheld: BTreeMap<Key, Withheld>,
    pub is_repair: bool,
}

impl AcceptedSet {
    /// Whether only what needs a decision by a person is left.
    pub fn is_healed(&self) -> bool {
        self.withheld.values().all(|why| why.stops().is_some())
    }
}

/// The status for the set `name`, which is in force. `trial` is the one that it has passed.
pub(super) fn in_force(
    name: &str,
    status: SourceStatus,
    accepted: &AcceptedSet,
    trial: Option<&Trial>,
    now: Timestamp,
) -> SourceStatus {
    let count = |code: Code| accepted.notes.iter().filter(|note| note.code == code).count();
    let untried = trial.map_or(0, |trial| trial.untried.len());
    let mut message = format!("{name} is in force");
    let not_pruned = count(Code::NotPruned);
    for (count, words) in [(not_pruned, "not pruned"), (count(Code::Held), "held"), (untried, "not tried")] {
        if count > 0 {
            message.push_str(&format!("; {count} {words}"));
        }
    }
    let unhealed = accepted.withheld.iter().filter_map(|(key, why)| Some((key.clone(), why.stops()?.clone())));
    let ready = status.clone().state(SourceState::Ready, Reason::Applied, &message, now);
    let ready = ready.with_unhealed(unhealed.collect_map());
    // A repeated round that has changed nothing is not a new success.
    let is_repeated = accepted.is_repair || is_open(&status.findings);
    let is_again = is_repeated && accepted.revision.is_none() && status.message == ready.message;
    SourceStatus {
        applied: accepted.revision.unwrap_or(status.applied),
        last_success: if is_again { status.last_success.or(Some(now)) } else { Some(now) },
        partial_commit: String::new(),
        undone_commit: String::new(),
        ..ready
    }
}

/// Stalls a source whose failure has not passed in time. It is still retried.
pub fn limited(before: &SourceStatus, status: SourceStatus, now: Timestamp) -> SourceStatus {
    let (limit_ms, ending) = match status.reason {
        Reason::Unsettled => {
            let seconds = UNSETTLED_MAX.as_secs();
            (seconds * 1000, format!("; this has lasted for more than {seconds} s"))
        }
        _ => (
            RETRYING_MINUTES_MAX * 60_000,
            format!("; this has failed for more than {RETRYING_MINUTES_MAX} minutes, and is still retried"),
        ),
    };
    let is_retried = status.state == SourceState::Reconciling
        && matches!(status.reason, Reason::FetchFailed | Reason::ApplyFailed | Reason::Unread | Reason::Unsettled);
    let since = match before.state {
        _ if !is_retried || before.reason != status.reason => return status,
        SourceState::Stalled if before.has_detail(ReasonDetail::Overdue) => before.since,
        SourceState::Reconciling if now.since_ms(before.since) >= limit_ms => now,
        _ => return status,
    };
    let message = format!("{}{ending}", status.message);
    SourceStatus { state: SourceState::Stalled, since, message, ..status }.with_detail(ReasonDetail::Overdue)
}

/// Whether a status is about a set, and so has its findings.
pub fn is_about_set(status: &SourceStatus) -> bool {
    matches!(status.reason, Reason::Applied | Reason::Invalid | Reason::Unread | Reason::Refused | Reason::ApplyFailed)
        || status.has_detail(ReasonDetail::AwaitsHealth)
}

/// Whether a round with this status may have changed the target, although its set is not in force.
pub fn may_have_written(status: &SourceStatus) -> bool {
    status.reason == Reason::ApplyFailed || status.has_detail(ReasonDetail::RolledBack)
}

/// The status while a trial is open. It still names the last good set as applied.
pub fn on_trial(trial: &Trial, set: &str, status: SourceStatus, now: Timestamp) -> Option<SourceStatus> {
    let until = rfc3339(Timestamp(trial.until.0 - trial.until.0.rem_euclid(1000)));
    let message = format!("{set} is being rolled out, and is rolled back unless it is healthy by {until}");
    trial.verdict.is_none().then(|| status.state(SourceState::Reconciling, Reason::Progressing, &message, now))
}

/// The trial as a round reports it. A rollback since `before` may have reverted what the round has applied or found in force,
/// so that trial counts as open. Its verdict starts the next round.
pub fn without_late_rollback(mut trial: Trial, before: Option<&Trial>) -> Trial {
    if before != Some(&trial) {
        trial.verdict.take_if(|it| matches!(it, TrialVerdict::RolledBack { .. }));
    }
    trial
}

/// The status for a set that was rolled back.
pub fn rolled_back(
    trial: &Trial,
    set: &str,
    status: SourceStatus,
    now: Timestamp,
) -> Option<(SourceStatus, Vec<Finding>)> {
    let Some(TrialVerdict::RolledBack { cause, left }) = &trial.verdict else {
        return None;
    };
    let warning = |RemainingChange { key, why }: &RemainingChange| {
        Code::NoRollback.warning(format!("{key} was not rolled back: {why}"))
    };
    let message = format!(
        "{set} was rolled back, and is not tried again: {cause}; to try it anyway: {}",
        suggest!("source retry {}", trial.source).plain()
    );
    let status = status.state(SourceState::Stalled, Reason::Refused, &message, now);
    Some((status.with_detail(ReasonDetail::RolledBack), left.iter().map(warning).collect()))
}

pub fn with_findings(status: SourceStatus, mut findings: Vec<Finding>) -> SourceStatus {
    // The status is stored, and must not say where secrets are kept.
    findings.retain(|finding| finding.code != Code::ReferenceRead);
    // Errors come first, because they prevent the apply.
    findings.order_by(|finding| !finding.is_error());
    findings.truncate(FINDINGS_MAX);
    SourceStatus { findings, ..status }
}

/// The status after an error of the cluster.
pub fn refused(status: SourceStatus, error: TargetError, now: Timestamp) -> (Verdict, SourceStatus) {
    let verdict = error.verdict();
    if error.is_postponed() {
        let status = status.state(SourceState::Reconciling, Reason::Progressing, &error.message, now);
        return (verdict, with_findings(status.with_detail(ReasonDetail::AwaitsHealth), Vec::new()));
    }
    let (state, reason) = match verdict {
        Verdict::Bad => (SourceState::Stalled, Reason::Refused),
        Verdict::Good | Verdict::Later => (SourceState::Reconciling, Reason::ApplyFailed),
    };
    let status = status.state(state, reason, &error.message, now);
    (verdict, with_findings(status, error.findings))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_that_does_not_pass_stalls_the_source_until_it_does() {
        let after = |before: &SourceStatus, state, reason, minute: i64| {
            let now = Timestamp(minute * 60_000);
            limited(before, before.clone().state(state, reason, "why", now), now)
        };
        let failed =
            |before: &SourceStatus, minute| after(before, SourceState::Reconciling, Reason::FetchFailed, minute);
        let early = failed(&failed(&SourceStatus::default(), 100), 109);
        let late = failed(&early, 110);
        assert_eq!((early.state, late.state), (SourceState::Reconciling, SourceState::Stalled));
        assert_eq!(failed(&late, 111), late, "a retry writes no new status");
        assert_eq!(after(&late, SourceState::Ready, Reason::Applied, 112).state, SourceState::Ready);
    }

    #[test]
    fn the_message_names_the_objects_that_are_unhealed_now() {
        let unhealed = BTreeMap::from([(Key::new("network", "br0"), "its DHCP server".to_owned())]);
        let ready =
            SourceStatus::default().state(SourceState::Ready, Reason::Applied, "set 1 is in force", Timestamp(1));
        let status = ready.clone().with_unhealed(unhealed.clone());
        assert_eq!(
            status.message,
            "set 1 is in force; not healed, as something would stop: network/br0 (its DHCP server)"
        );
        assert_eq!(status.clone().with_unhealed(unhealed), status);
        assert_eq!(status.with_unhealed(BTreeMap::new()), ready);
    }

    #[test]
    fn a_set_stays_on_trial_if_the_rollback_comes_during_its_round() {
        let open = Trial { until: Timestamp(2), ..Trial::default() };
        let ended = |verdict| Trial { verdict: Some(verdict), ..open.clone() };
        let failed = ended(TrialVerdict::RolledBack { cause: "unhealthy".to_owned(), left: Vec::new() });
        let earlier = Trial { until: Timestamp(1), ..failed.clone() };
        let is_on_trial = |trial: &Trial, before| {
            let trial = without_late_rollback(trial.clone(), before);
            on_trial(&trial, "set", SourceStatus::default(), Timestamp(0)).is_some()
        };
        for before in [None, Some(&open), Some(&earlier)] {
            assert!(is_on_trial(&failed, before));
            assert!(!is_on_trial(&ended(TrialVerdict::Passed), before));
        }
        assert!(!is_on_trial(&failed, Some(&failed)), "the round has planned after this rollback");
    }

    #[test]
    fn only_an_error_in_the_set_itself_stalls_the_source() {
        for (code, verdict, state) in [
            (400, Verdict::Bad, SourceState::Stalled),
            (412, Verdict::Later, SourceState::Reconciling),
            (423, Verdict::Later, SourceState::Reconciling),
            (500, Verdict::Later, SourceState::Reconciling),
            (503, Verdict::Later, SourceState::Reconciling),
        ] {
            let (got, status) =
                refused(SourceStatus::default(), seedbed_api::ApiError::new(code, "no").into(), Timestamp(1));
            assert_eq!((got, status.state, status.message.as_str()), (verdict, state, "no"), "{code}");
        }
    }
}
