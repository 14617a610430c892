//! The sets of a git repository: one for each new commit.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::time::{Instant, sleep_until};

use super::{FeedEvent, MissingSet, OfferedSet};
use crate::forge::{ChosenCommit, CommitGate, GateNote};
use crate::git::{Checkout, GitError};
use crate::retry::retry_delay;
use crate::round::host::{FetchedCommit, LoopHost, LoopSettings};
use crate::tree::{Digest, GitLock};
use seedbed_kinds::source::{Reason, ReasonDetail, SourceState};
use seedbed_target::Verdict;

/// Repairs do not wait for a fetch that takes longer.
const SLOW_AFTER: Duration = Duration::from_secs(5);

/// Forges limit the calls of a token. So a gate asks for so many commits at each poll, and for all only at this interval.
const POLLED_COMMITS: usize = 5;
const ALL_COMMITS_INTERVAL: Duration = Duration::from_secs(300);

pub struct RepositoryFeed {
    interval: Duration,
    /// The running fetch, which outlives a cancelled wait.
    fetch: Option<BoxFuture<'static, FetchedCommit>>,
    /// When that has begun, or else when the next one is due.
    at: Instant,
    /// The newest request that was made before the last fetch began.
    pub answered: u64,
    /// Whether the next commit is offered even if it is the last one.
    is_requested: bool,
    /// Whether another fetch follows the running one at once.
    is_outdated: bool,
    /// The attempts in a row that have failed and are repeated.
    failures: u32,
    /// The commit that was offered last, with the digest of its manifests.
    commit: String,
    digest: Option<Digest>,
    /// Whether it has got its final verdict.
    is_evaluated: bool,
    /// Whether a failure was reported since.
    has_failed: bool,
    gate: Option<CommitGate>,
    /// Whether the round of the offered commit is running.
    is_in_round: bool,
    /// When the gate asks for all fetched commits again.
    all_commits_due: Instant,
    /// Why the newest commit has not passed it.
    pub gate_remark: Option<String>,
    /// The commit that the last result is about.
    pub subject: Option<String>,
}

impl RepositoryFeed {
    /// `known` is the commit that is applied already, or empty.
    pub fn new(settings: &LoopSettings, known: String, gate: Option<CommitGate>) -> Self {
        Self {
            interval: settings.interval,
            fetch: None,
            at: Instant::now(),
            answered: 0,
            is_requested: false,
            is_outdated: false,
            failures: 0,
            commit: known,
            digest: None,
            is_evaluated: true,
            has_failed: false,
            gate,
            is_in_round: false,
            all_commits_due: Instant::now(),
            gate_remark: None,
            subject: None,
        }
    }

    pub fn begin_if_due(&mut self, host: &impl LoopHost) {
        if self.fetch.is_none() && self.at <= Instant::now() {
            self.answered = host.requested();
            self.at = Instant::now();
            self.fetch = Some(host.fetch(self.next_gate()));
        }
    }

    fn next_gate(&mut self) -> Option<CommitGate> {
        let mut gate = self.gate.clone()?;
        // A commit that waits for a window, for example, must not be lost behind newer ones.
        let is_offer_open = !self.commit.is_empty() && self.commit != gate.last;
        if !self.is_requested && !is_offer_open && self.at < self.all_commits_due {
            gate.commits_max = POLLED_COMMITS;
        } else {
            self.all_commits_due = self.at + ALL_COMMITS_INTERVAL;
        }
        Some(gate)
    }

    pub fn admitted(&self) -> Option<&str> {
        let gate = self.gate.as_ref()?;
        Some(if self.is_in_round { &self.commit } else { &gate.last })
    }

    /// Waits for the end of the running fetch; without one, returns `None` when the next is due. Cancel-safe.
    pub async fn wait(&mut self) -> Option<FetchedCommit> {
        let Some(fetch) = &mut self.fetch else {
            sleep_until(self.at).await;
            return None;
        };
        let fetched = fetch.await;
        self.fetch = None;
        Some(fetched)
    }

    pub async fn read(&mut self, fetched: FetchedCommit, host: &impl LoopHost, is_needed: bool) -> FeedEvent {
        let ChosenCommit { checkout, note } = match fetched {
            Ok(chosen) => chosen,
            Err(error) => {
                self.subject = commit_of(&error);
                self.gate_remark = None;
                return self.fail(of_error(&error), true);
            }
        };
        self.subject = checkout.as_ref().map(|checkout| checkout.commit.clone());
        self.gate_remark = note.clone().map(|(GateNote::Waits(text) | GateNote::Unanswered(text))| text);
        let is_unanswered = matches!(note, Some(GateNote::Unanswered(_)));
        if is_unanswered {
            self.all_commits_due = Instant::now();
        }
        let Some(checkout) = checkout else {
            self.is_requested = false;
            return self.fail(self.closed_gate(is_unanswered), false);
        };
        let is_same = self.is_evaluated && checkout.commit == self.commit;
        if is_same && !self.is_requested && !is_needed {
            if is_unanswered {
                return self.fail(self.closed_gate(true), false);
            }
            self.schedule(false);
            let was_missing = std::mem::take(&mut self.has_failed);
            return FeedEvent::Unchanged(self.digest.clone().filter(|_| was_missing));
        }
        let read = host.definition(Some(&checkout.dir)).read(GitLock::Ignored, host.sites_parser()).await;
        if !checkout.is_intact().await {
            let message = format!("something else has changed {}, which is checked out again", checkout.dir.display());
            return self.fail(MissingSet::new(SourceState::Reconciling, Reason::FetchFailed, message), true);
        }
        let Checkout { commit, dir } = checkout;
        match read {
            Ok(files) => {
                self.commit.clone_from(&commit);
                self.is_in_round = true;
                self.digest = Some(files.tree.digest.clone());
                self.is_requested = false;
                self.has_failed = false;
                FeedEvent::Set(Box::new(OfferedSet { files, commit }))
            }
            // Only this loop writes to the checkout, so a set that keeps changing counts as missing.
            Err(failure) => {
                let mut missing = MissingSet::from(failure);
                let short = commit.get(..12).unwrap_or(&commit);
                missing.message = match missing.reason {
                    Reason::SourceMissing => missing.message.replace(&dir.display().to_string(), short),
                    _ => format!("commit {short}: {}", missing.message),
                };
                let is_passing = missing.is_passing();
                self.fail(missing, is_passing)
            }
        }
    }

    /// The state of a source whose gate passes nothing. Repairs go on after a failed fetch, so that is the reason where it can be.
    fn closed_gate(&self, is_unanswered: bool) -> MissingSet {
        let last = self.admitted().unwrap_or_default();
        let missing = |reason, message| MissingSet::new(SourceState::Reconciling, reason, message);
        if is_unanswered {
            return missing(Reason::FetchFailed, "the gate is closed".to_owned());
        }
        if last.is_empty() {
            let waiting = missing(Reason::Progressing, "no commit has passed the gate yet".to_owned());
            return MissingSet { detail: Some(ReasonDetail::AwaitsGate), ..waiting };
        }
        let short = last.get(..12).unwrap_or(last);
        missing(
            Reason::FetchFailed,
            format!("the repository no longer has commit {short}, and no other passes the gate"),
        )
    }

    fn fail(&mut self, missing: MissingSet, is_retried: bool) -> FeedEvent {
        self.has_failed = true;
        self.schedule(is_retried);
        FeedEvent::NoSet(missing)
    }

    /// A commit that has not reached the target has to pass the gate again, since its statuses may change until it does.
    pub fn took(&mut self, verdict: Verdict, has_reached_target: bool) {
        self.is_in_round = false;
        if let Some(gate) = self.gate.as_mut().filter(|_| has_reached_target) {
            gate.last.clone_from(&self.commit);
        }
        self.is_evaluated = verdict != Verdict::Later;
        self.schedule(verdict == Verdict::Later);
    }

    fn schedule(&mut self, is_retry: bool) {
        self.failures = if is_retry { self.failures.saturating_add(1) } else { 0 };
        let wait = if is_retry { retry_delay(self.failures, self.interval) } else { self.interval };
        self.at = if std::mem::take(&mut self.is_outdated) { Instant::now() } else { Instant::now() + wait };
    }

    pub fn distrust_running_fetch(&mut self) {
        self.is_outdated = self.fetch.is_some();
    }

    pub fn request_round(&mut self) {
        self.is_requested = true;
        if self.fetch.is_none() {
            self.at = Instant::now();
        }
    }

    pub fn is_slow(&self) -> bool {
        self.fetch.is_some() && self.at.elapsed() >= SLOW_AFTER
    }
}

/// The commit that an error is a fault of.
fn commit_of(error: &GitError) -> Option<String> {
    match error {
        GitError::Unsigned { commit, .. } | GitError::Unusable { commit, .. } => Some(commit.clone()),
        GitError::Fetch { .. } | GitError::Ambiguous { .. } | GitError::Disk { .. } => None,
    }
}

fn of_error(error: &GitError) -> MissingSet {
    let (state, reason) = match error {
        GitError::Fetch { .. } | GitError::Disk { .. } => (SourceState::Reconciling, Reason::FetchFailed),
        GitError::Ambiguous { .. } => (SourceState::Stalled, Reason::SourceMissing),
        GitError::Unsigned { .. } => (SourceState::Stalled, Reason::VerifyFailed),
        GitError::Unusable { .. } => (SourceState::Stalled, Reason::Invalid),
    };
    MissingSet::new(state, reason, error.to_string())
}
