//! Posts the statuses of one source. It works beside the loop, which a slow forge therefore never delays.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::api::{Forge, ForgeCalls, ForgeError};
use super::wire::{CommitReport, CommitState, ListedStatus, StatusList, is_change, latest};
use crate::retry::retry_delay;

/// The most commits whose status waits. The oldest is dropped first.
const WAITING_MAX: usize = 50;
/// The longest wait between two attempts.
const RETRY_MAX: Duration = Duration::from_secs(30);

/// The statuses that are still to be posted.
pub struct CommitReporter {
    forge: Arc<Forge>,
    context: String,
    /// At most one for each commit, the oldest first.
    waiting: Mutex<VecDeque<WaitingReport>>,
    added: Notify,
    /// Why the last attempt has failed.
    failure: Mutex<Option<String>>,
}

#[derive(Clone, PartialEq, Eq)]
struct WaitingReport {
    commit: String,
    report: CommitReport,
}

/// The last status of this source for one commit.
struct PostedStatus {
    commit: String,
    status: Option<ListedStatus>,
}

impl CommitReporter {
    pub fn new(forge: Arc<Forge>, context: String) -> Self {
        Self { forge, context, waiting: Mutex::default(), added: Notify::new(), failure: Mutex::default() }
    }

    /// Queues a report in place of the commit's earlier one. It never waits.
    pub fn report(&self, commit: &str, report: CommitReport) {
        let mut waiting = self.waiting.lock();
        waiting.retain(|earlier| earlier.commit != commit);
        if waiting.len() == WAITING_MAX {
            waiting.pop_front();
        }
        waiting.push_back(WaitingReport { commit: commit.to_owned(), report });
        self.added.notify_one();
    }

    /// Why statuses are not posted at present.
    pub fn failure(&self) -> Option<String> {
        self.failure.lock().as_ref().map(|why| format!("cannot post the status {}: {why}", self.context))
    }

    /// Posts until it is dropped.
    pub async fn run(&self) -> ! {
        let mut posted = None;
        let mut failures: u32 = 0;
        loop {
            let next = self.waiting.lock().front().cloned();
            let Some(next) = next else {
                self.added.notified().await;
                continue;
            };
            let error = self.post(&next, &mut posted).await.err();
            // A commit that the forge no longer has must not hold back the later ones.
            let has_later = self.waiting.lock().iter().any(|other| other.commit != next.commit);
            if error.as_ref().is_none_or(|error| error.is_about_commit && has_later) {
                self.waiting.lock().retain(|other| *other != next);
            }
            failures = if error.is_some() { failures.saturating_add(1) } else { 0 };
            *self.failure.lock() = error.map(|error| error.message);
            if failures > 0 {
                // The forge may have taken the status nevertheless.
                posted = None;
                sleep(retry_delay(failures, RETRY_MAX)).await;
            }
        }
    }

    async fn post(&self, next: &WaitingReport, posted: &mut Option<PostedStatus>) -> Result<(), ForgeError> {
        let WaitingReport { commit, report } = next;
        let calls = self.forge.open().await?;
        let mut status = match posted.take().filter(|posted| posted.commit == *commit) {
            Some(posted) => posted.status,
            // A success must be withdrawn even if the earlier statuses cannot be read.
            None if report.state == CommitState::Failure => self.own_status(&calls, commit).await.unwrap_or_default(),
            None => self.own_status(&calls, commit).await?,
        };
        if status.as_ref().is_none_or(|last| is_change(calls.product(), last, report)) {
            calls.post(commit, &self.context, report).await?;
            let state = report.state.word(calls.product()).to_owned();
            status = Some(ListedStatus { state, description: report.description.clone(), ..ListedStatus::default() });
        }
        *posted = Some(PostedStatus { commit: commit.clone(), status });
        Ok(())
    }

    /// The status that an earlier loop has posted. It counts only if nobody else has written to the context since.
    async fn own_status(&self, calls: &ForgeCalls, commit: &str) -> Result<Option<ListedStatus>, ForgeError> {
        let all = calls.list(StatusList::Statuses, commit).await?;
        let Some(last) = latest(&all, &self.context, None) else { return Ok(None) };
        let is_own = calls.account().await.is_some_and(|account| !account.is_empty() && account == last.author);
        Ok(is_own.then(|| last.clone()))
    }
}
