//! The status of a commit at its forge, derived from the status of the source. Pure: the time is an argument.
//!
//! A forge may be public, so a description has only fixed words, codes, and the names of files, objects and members.

use std::time::Duration;

use tokio::time::Instant;

use crate::convergence::view_of;
use crate::forge::{CommitReport, CommitState};
use seedbed_api::ObjectsReply;
use seedbed_kinds::source::{Reason, ReasonDetail, SourceState, SourceStatus};
use seedbed_manifest::codes;
use seedbed_model::{Code, Finding, Revision, millis};
use seedbed_status::spoken;

/// Objects that wait this long for a member or a person fail their commit.
const BLOCKED_MAX: Duration = Duration::from_secs(15);
/// The same for objects that still make progress.
const UNCONVERGED_MAX: Duration = Duration::from_secs(30 * 60);
/// The shortest and the longest time between two readings of the objects.
const READ_INTERVAL_MIN: Duration = Duration::from_millis(500);
const READ_INTERVAL_MAX: Duration = Duration::from_secs(30);
/// The same while a commit has its success.
const READ_INTERVAL_AT_REST: Duration = Duration::from_secs(10);

/// The description of a commit whose apply has no result yet.
pub const BEING_APPLIED: &str = "Is being applied";

/// What the status of a source says about its commit.
#[derive(Debug, PartialEq, Eq)]
pub enum CommitStanding {
    /// Nothing: the status is about the source.
    Unknown,
    /// The commit is not in force.
    Reported(CommitReport),
    /// It is in force, so its objects decide.
    InForce,
    /// It is in force except for a part. Its objects can make it fail, and otherwise it has this report.
    InPart(CommitReport),
}

impl CommitStanding {
    /// `left_out` is the note on a change of the set in force that is not made.
    pub fn of(commit: &str, status: &SourceStatus, left_out: Option<&Finding>) -> Self {
        let pending = |text: &str| Self::Reported(CommitReport::new(CommitState::Pending, text));
        let in_part = |text: &str| Self::InPart(CommitReport::new(CommitState::Pending, text));
        match (status.state, status.reason) {
            (_, Reason::FetchFailed | Reason::Suspended | Reason::ReaderLost) => Self::Unknown,
            (SourceState::Stalled, _) => Self::Reported(CommitReport::new(CommitState::Failure, &failure_of(status))),
            (_, Reason::ApplyFailed) if status.findings.iter().any(|finding| finding.code == Code::PartlyApplied) => {
                Self::Reported(CommitReport::new(CommitState::Failure, &failure_of(status)))
            }
            (SourceState::Suspended, _) => pending("Waits for a maintenance window"),
            (SourceState::Reconciling, _) => pending(BEING_APPLIED),
            (SourceState::Ready, _) if status.commit != commit => Self::Unknown,
            (SourceState::Ready, _) => match left_out {
                Some(note) => in_part(&format!("Is applied in part: {}", cause_of(note))),
                None if !status.facts.unhealed.is_empty() => in_part("Is applied, but has drift that is not repaired"),
                None => Self::InForce,
            },
        }
    }
}

fn failure_of(status: &SourceStatus) -> String {
    let what = match status.reason {
        Reason::Refused if status.has_detail(ReasonDetail::RolledBack) => "Was rolled back: it has failed its trial",
        Reason::Invalid => "Is invalid",
        Reason::VerifyFailed => "Has no signature of an allowed signer",
        Reason::SourceMissing => "Lacks manifests of this site",
        Reason::Unread | Reason::Unsettled => "Could not be read",
        Reason::Refused => "Was refused",
        _ => "Could not be applied",
    };
    match status.findings.iter().find(|finding| finding.is_error()) {
        Some(error) => format!("{what}: {}", cause_of(error)),
        None => what.to_owned(),
    }
}

/// A finding without its message, which may quote a value.
fn cause_of(finding: &Finding) -> String {
    let title = codes::find(finding.code.as_str()).map_or("", |rule| rule.title);
    let cause = format!("{} {title}", finding.code);
    match finding.place.as_ref().filter(|place| !place.file.is_empty()) {
        Some(place) => format!("{cause}, at {}:{}", place.file, place.line),
        None => cause,
    }
}

/// How the objects of a source are doing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ObjectsProgress {
    Converged,
    /// The target has not told, or its data is outdated.
    Unknown,
    /// The first object that has not converged, and whether all that is left waits for a member or a person.
    Open {
        first: String,
        is_blocked: bool,
    },
}

impl ObjectsProgress {
    /// That of the source `name`, whose last apply has this revision.
    pub fn of(name: &str, applied: Revision, reply: &ObjectsReply) -> Self {
        if reply.revision < applied || reply.outdated.is_some() {
            return Self::Unknown;
        }
        let Some(view) = view_of(name, reply).filter(|view| !view.is_converged()) else { return Self::Converged };
        let Some(row) = view.rows.iter().find(|row| !row.is_converged) else { return Self::Unknown };
        let first = match (row.shortfall, row.open().next()) {
            (Some(shortfall), _) => format!("{} ({})", row.key, shortfall.word().to_lowercase()),
            (None, Some((member, cell))) => format!("{} on {member} ({})", row.key, cell.state.label()),
            (None, None) => row.key.to_string(),
        };
        Self::Open { first, is_blocked: view.is_blocked() }
    }
}

/// What a loop remembers of the commit that its status is about.
pub struct CommitProgress {
    pub commit: String,
    /// The last report.
    last: Option<CommitReport>,
    /// `None` while the commit is not known to be in force.
    stint: Option<Stint>,
}

/// A time in which a commit is in force without another apply or repair.
struct Stint {
    applied: Revision,
    begun: Instant,
    next_read: Instant,
    converged_since: Option<Instant>,
    open_since: Option<Instant>,
    blocked_since: Option<Instant>,
}

impl CommitProgress {
    pub fn new(commit: &str) -> Self {
        Self { commit: commit.to_owned(), last: None, stint: None }
    }

    fn state(&self) -> Option<CommitState> {
        self.last.as_ref().map(|report| report.state)
    }

    /// Whether the objects have to be read now.
    pub fn needs_objects(&self, now: Instant) -> bool {
        self.stint.as_ref().is_none_or(|stint| stint.next_read <= now)
    }

    /// The objects are known to have changed.
    pub fn read_again(&mut self) {
        self.stint.iter_mut().for_each(|stint| stint.next_read = stint.begun);
    }

    /// The time to success begins anew.
    pub fn defer_success(&mut self) {
        self.stint.iter_mut().for_each(|stint| stint.converged_since = None);
    }

    /// The commit is not known to be in force.
    pub fn interrupt(&mut self) {
        self.stint = None;
    }

    /// Takes a report, and returns it if it is to be posted.
    pub fn update(&mut self, report: CommitReport) -> Option<CommitReport> {
        let is_after_success = self.state() == Some(CommitState::Success) && report.state == CommitState::Pending;
        if is_after_success || self.last.as_ref() == Some(&report) {
            return None;
        }
        self.last = Some(report.clone());
        Some(report)
    }

    /// The last report for this commit, now that `next` follows it.
    pub fn replaced_by(&self, next: &str) -> Option<CommitReport> {
        let text = format!("Was replaced by {} before it had a result", next.get(..12).unwrap_or(next));
        (self.state() == Some(CommitState::Pending)).then(|| CommitReport::new(CommitState::Replaced, &text))
    }

    /// The report for a commit in force. It succeeds when its objects have been converged for `needed`, without a repair.
    pub fn judge(
        &mut self,
        objects: ObjectsProgress,
        applied: Revision,
        needed: Duration,
        now: Instant,
    ) -> Option<CommitReport> {
        self.stint.take_if(|stint| stint.applied != applied);
        let is_at_rest = self.state() == Some(CommitState::Success) && objects == ObjectsProgress::Converged;
        let stint = self.stint.get_or_insert(Stint {
            applied,
            begun: now,
            next_read: now,
            converged_since: None,
            open_since: None,
            blocked_since: None,
        });
        let unsettled_for = now - stint.open_since.unwrap_or(stint.begun);
        let is_newly_open = stint.open_since.is_none() && matches!(objects, ObjectsProgress::Open { .. });
        let pause = match (is_at_rest, is_newly_open) {
            (true, _) => READ_INTERVAL_AT_REST,
            (false, true) => READ_INTERVAL_MIN,
            (false, false) => (unsettled_for / 10).clamp(READ_INTERVAL_MIN, READ_INTERVAL_MAX),
        };
        stint.next_read = now + pause;
        let since = |earlier: Option<Instant>, holds: bool| holds.then(|| earlier.unwrap_or(now));
        let has_lasted = |since: Option<Instant>, time: Duration| since.is_some_and(|since| now - since >= time);
        stint.converged_since = since(stint.converged_since, objects == ObjectsProgress::Converged);
        stint.open_since = since(stint.open_since, matches!(objects, ObjectsProgress::Open { .. }));
        stint.blocked_since =
            since(stint.blocked_since, matches!(objects, ObjectsProgress::Open { is_blocked: true, .. }));

        let is_overdue = has_lasted(stint.blocked_since, BLOCKED_MAX) || has_lasted(stint.open_since, UNCONVERGED_MAX);
        let is_due = has_lasted(stint.converged_since, needed);
        match objects {
            ObjectsProgress::Converged if is_due => Some(CommitReport::new(CommitState::Success, "Has converged")),
            ObjectsProgress::Converged => {
                let text = format!("Has converged, and has to stay so for {}", spoken(millis(needed)));
                Some(CommitReport::new(CommitState::Pending, &text))
            }
            // Each retry of a member would otherwise post two statuses.
            _ if self.state() == Some(CommitState::Failure) => None,
            ObjectsProgress::Open { first, .. } if is_overdue => {
                Some(CommitReport::new(CommitState::Failure, &format!("Has not converged: {first}")))
            }
            ObjectsProgress::Open { .. } => Some(CommitReport::new(CommitState::Pending, BEING_APPLIED)),
            ObjectsProgress::Unknown => Some(CommitReport::new(
                CommitState::Pending,
                "Is not known to be in force: the server does not answer, or a person has applied other files",
            )),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Place;

    fn state_of(standing: CommitStanding) -> String {
        match standing {
            CommitStanding::Reported(report) | CommitStanding::InPart(report) => format!("{:?}", report.state),
            other => format!("{other:?}"),
        }
    }

    #[test]
    fn only_a_whole_commit_in_force_can_succeed() {
        let held = Code::Held.warning("held");
        for (state, reason, commit, left_out, wanted) in [
            (SourceState::Ready, Reason::Applied, "a", None, "InForce"),
            (SourceState::Ready, Reason::Applied, "b", None, "Unknown"),
            (SourceState::Ready, Reason::Applied, "a", Some(&held), "Pending"),
            (SourceState::Reconciling, Reason::Progressing, "a", None, "Pending"),
            (SourceState::Suspended, Reason::OutsideWindow, "b", None, "Pending"),
            (SourceState::Stalled, Reason::FetchFailed, "a", None, "Unknown"),
            (SourceState::Stalled, Reason::VerifyFailed, "b", None, "Failure"),
        ] {
            let status = SourceStatus { state, reason, commit: commit.to_owned(), ..SourceStatus::default() };
            assert_eq!(state_of(CommitStanding::of("a", &status, left_out)), wanted, "{state:?} {reason:?}");
        }
    }

    #[test]
    fn a_failure_quotes_no_message() {
        let error = Code::WrongValueType.error("not `hush`").at(Place { line: 3, ..Place::of_file("web.yaml") });
        let status = SourceStatus {
            reason: Reason::Invalid,
            message: "hush".to_owned(),
            findings: vec![error],
            ..SourceStatus::default()
        };
        let text = failure_of(&status);
        assert!(text.starts_with("Is invalid: SB") && text.ends_with("web.yaml:3") && !text.contains("hush"), "{text}");
    }

    /// The states after readings, each with its second and the revision of the last apply.
    fn states(readings: &[(u64, u64, &ObjectsProgress)]) -> Vec<CommitState> {
        let start = Instant::now();
        let mut progress = CommitProgress::new("a");
        let mut states = Vec::new();
        for (second, applied, objects) in readings {
            let now = start + Duration::from_secs(*second);
            let report = progress.judge((*objects).clone(), Revision(*applied), Duration::from_secs(60), now);
            report.and_then(|report| progress.update(report));
            states.extend(progress.state());
        }
        states
    }

    #[test]
    fn a_repair_or_a_gap_begins_the_time_to_success_anew() {
        use CommitState::{Failure, Pending, Success};
        let (good, unknown) = (&ObjectsProgress::Converged, &ObjectsProgress::Unknown);
        let blocked = &ObjectsProgress::Open { first: "pool".to_owned(), is_blocked: true };
        assert_eq!(states(&[(0, 1, good), (59, 1, good), (60, 1, good)]), [Pending, Pending, Success]);
        assert_eq!(states(&[(0, 1, good), (60, 2, good), (120, 2, good)]), [Pending, Pending, Success]);
        assert_eq!(states(&[(0, 1, good), (30, 1, unknown), (60, 1, good)]), [Pending; 3]);
        let degrading = [(0, 1, good), (60, 1, good), (70, 1, blocked), (85, 1, blocked)];
        assert_eq!(states(&degrading), [Pending, Success, Success, Failure]);
        let recovering = [(0, 1, blocked), (15, 1, blocked), (20, 1, unknown), (30, 1, good), (90, 1, good)];
        assert_eq!(states(&recovering), [Pending, Failure, Failure, Pending, Success]);
    }
}
