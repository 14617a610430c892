//! The sets of a git repository: one for each new commit.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::time::{Instant, sleep_until};

use super::{FeedEvent, MissingSet, OfferedSet};
use crate::forge::{self, ChosenCommit, CommitGate, GateNote};
use crate::git::{Checkout, GitError};
use crate::retry::retry_delay;
use crate::round::host::{LoopHost, LoopSettings, OriginOpener};
use crate::site::DefinitionFailure;
use crate::tree::{Digest, GitLock};
use seedbed_kinds::source::commits::CommitSummary;
use seedbed_kinds::source::{Reason, ReasonDetail, SourceState};
use seedbed_target::Verdict;

/// Repairs do not wait for a fetch that takes longer.
const SLOW_AFTER: Duration = Duration::from_secs(5);

/// Forges limit the calls of a token. So a gate asks for so many commits at each poll, and for all only at this interval.
const POLLED_COMMITS: usize = 5;
const ALL_COMMITS_INTERVAL: Duration = Duration::from_secs(300);

/// The result of a fetch, with the summary of its commit unless that is known.
pub type FetchedCommit = Result<(ChosenCommit, Option<CommitSummary>), GitError>;

pub struct RepositoryFeed {
    origin: OriginOpener,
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
    /// That of the last commit that was checked out.
    pub summary: Option<CommitSummary>,
}

impl RepositoryFeed {
    /// `known` is the commit that is applied already, or empty.
    pub fn new(origin: OriginOpener, settings: &LoopSettings, known: String, gate: Option<CommitGate>) -> Self {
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
            summary: None,
            origin,
        }
    }

    pub fn begin_if_due(&mut self, requested: u64) {
        if self.fetch.is_some() || self.at > Instant::now() {
            return;
        }
        self.answered = requested;
        self.at = Instant::now();
        let origin = (self.origin)();
        let gate = self.next_gate();
        let known = self.summary.as_ref().map(|summary| summary.hash.clone());
        self.fetch = Some(Box::pin(async move {
            let origin = origin.await?;
            let chosen = forge::fetch(&origin, gate).await?;
            let summary = match chosen.checkout.as_ref().filter(|checkout| Some(&checkout.commit) != known.as_ref()) {
                Some(checkout) => origin.summary(&checkout.commit).await,
                None => None,
            };
            Ok((chosen, summary))
        }));
    }

    /// Polls during a round, until a fetch brings another commit than that of the round. Cancel-safe.
    pub async fn next_commit(&mut self, requested: u64) -> FetchedCommit {
        loop {
            self.begin_if_due(requested);
            let Some(fetched) = self.wait().await else { continue };
            let checkout = fetched.as_ref().ok().and_then(|(chosen, _)| chosen.checkout.as_ref());
            if checkout.is_some_and(|checkout| checkout.commit != self.commit) {
                return fetched;
            }
            self.schedule(false);
        }
    }

    fn next_gate(&mut self) -> Option<CommitGate> {
        let mut gate = CommitGate { last: self.admitted()?.to_owned(), ..self.gate.clone()? };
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
            Ok((chosen, summary)) => {
                self.summary = summary.or(self.summary.take());
                chosen
            }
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
                self.at = Instant::now() + self.interval;
                FeedEvent::Set(Box::new(OfferedSet { files, commit }))
            }
            // The commit that adds a site has to pass the gate like any other.
            Err(DefinitionFailure::Invalid { .. }) if self.digest.is_none() && self.gate_remark.is_some() => {
                self.subject = None;
                self.is_requested = false;
                self.fail(awaiting_gate(), false)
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
            return awaiting_gate();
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
        let is_outdated = self.fetch.is_none() && std::mem::take(&mut self.is_outdated);
        self.at = if is_outdated { Instant::now() } else { Instant::now() + wait };
    }

    pub fn distrust_running_fetch(&mut self) {
        self.is_outdated = self.fetch.is_some();
    }

    pub fn fetch_now(&mut self) {
        self.distrust_running_fetch();
        if self.fetch.is_none() {
            self.at = Instant::now();
        }
    }

    pub fn is_fetching(&self) -> bool {
        self.fetch.is_some()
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

fn awaiting_gate() -> MissingSet {
    let message = "no commit has passed the gate yet".to_owned();
    let waiting = MissingSet::new(SourceState::Reconciling, Reason::Progressing, message);
    MissingSet { detail: Some(ReasonDetail::AwaitsGate), ..waiting }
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
