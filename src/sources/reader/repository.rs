//! Follows a source that is a git repository.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::{HEAL_INTERVAL, RETRY, Reader};
use crate::manifests::fetch;
use seedbed_kinds::source::{Reason, SourceState};
use seedbed_model::Finding;
use seedbed_sync::git::{self, Checkout, GitError};
use seedbed_sync::round::{is_open, retry_delay};
use seedbed_sync::{GitLock, SetLoader, Verdict};

impl Reader {
    pub(super) async fn follow_git(&mut self, is_known: bool) {
        if self.loader.git_user(&self.spec.git).is_none() {
            tracing::warn!(source = %self.name, "git runs as the daemon's user, without a sandbox; for an https URL it runs as the parser's user, if that is a dedicated one");
        }
        let interval = Duration::from_millis(self.spec.interval_ms());
        let mut evaluated = if is_known { self.status.commit.clone() } else { String::new() };
        let (mut failures, mut has_drifted) = (0, false);
        loop {
            let is_requested = *self.requests.borrow_and_update() > self.status.handled;
            let is_needed = is_requested || has_drifted || self.needs_round().await;
            let is_done = match self.fetch().await {
                Ok((_, Some(ambiguity))) if self.spec.is_strict() => {
                    self.set_state(
                        self.status.clone(),
                        SourceState::Stalled,
                        Reason::SourceMissing,
                        &ambiguity.message,
                    )
                    .await;
                    true
                }
                Ok((checkout, ambiguity))
                    if checkout.commit == evaluated && ambiguity == self.ambiguity && !is_needed =>
                {
                    self.restore().await;
                    true
                }
                Ok((checkout, ambiguity)) => match self.evaluate_commit(&checkout, ambiguity).await {
                    Some(Verdict::Good | Verdict::Bad) => {
                        evaluated = checkout.commit;
                        true
                    }
                    Some(Verdict::Later) => false,
                    None => true,
                },
                Err(error) => {
                    self.fetch_failed(&error).await;
                    self.healing.check_again();
                    false
                }
            };
            failures = if is_done { 0 } else { failures + 1 };
            let wait = if is_done { interval } else { retry_delay(failures, interval) };
            let wait = self.until_window().filter(|_| is_done).map_or(wait, |left| left.max(RETRY).min(wait));
            let Some(found) = self.pause(wait).await else { return };
            has_drifted = found;
        }
    }

    /// Fetches the newest commit, and repairs drift while a slow server keeps it waiting.
    async fn fetch(&mut self) -> Result<(Checkout, Option<Finding>), GitError> {
        let (server, loader) = (Arc::clone(&self.server), Arc::clone(&self.loader));
        let (spec, home) = (self.spec.clone(), self.home.clone());
        let (mut fetch, mut is_slow) = (pin!(fetch(&server, &loader, &spec, &home)), false);
        loop {
            if let Ok(fetched) = timeout(HEAL_INTERVAL, &mut fetch).await {
                return fetched;
            }
            if !std::mem::replace(&mut is_slow, true) {
                tracing::info!(source = %self.name, "waiting for the git server");
                self.healing.check_again();
            }
            self.check_outside();
            self.repair().await;
        }
    }

    /// Waits until the next fetch is due or requested. Returns whether drift has ended the wait; `None` when the source is gone.
    async fn pause(&mut self, wait: Duration) -> Option<bool> {
        let until = Instant::now() + wait;
        loop {
            tokio::select! {
                () = sleep_until(until) => return Some(false),
                changed = self.requests.changed() => return changed.ok().map(|()| false),
                () = sleep(HEAL_INTERVAL) => {}
            }
            if !is_open(&self.status.findings) && self.until_window().is_none() && self.needs_round().await {
                return Some(true);
            }
        }
    }

    /// Evaluates a commit that was checked out. `None` when there is nothing to evaluate.
    async fn evaluate_commit(&mut self, checkout: &Checkout, ambiguity: Option<Finding>) -> Option<Verdict> {
        if let Some(new) = ambiguity.as_ref().filter(|_| self.ambiguity.is_none()) {
            tracing::warn!(source = %self.name, "{}", new.message);
        }
        self.ambiguity = ambiguity;
        if self.last_commit.as_ref().is_none_or(|last| last.hash != checkout.commit) {
            self.last_commit = git::summary(&checkout.commit, &self.home, self.loader.git_user(&self.spec.git)).await;
        }
        match SetLoader::of_source(&self.spec, &checkout.dir).read(GitLock::Ignored).await {
            Ok(tree) => Some(self.evaluate(tree, &checkout.commit, &checkout.dir).await),
            // Only this reader writes to the checkout, so a set that keeps changing counts as missing.
            Err(why) => {
                let why = why.to_string().replace(&checkout.dir.display().to_string(), &checkout.commit[..12]);
                self.set_state(self.status.clone(), SourceState::Stalled, Reason::SourceMissing, &why).await;
                None
            }
        }
    }

    async fn fetch_failed(&mut self, error: &GitError) {
        let (state, reason) = match error {
            GitError::Fetch { .. } => (SourceState::Reconciling, Reason::FetchFailed),
            GitError::Unsigned { .. } => (SourceState::Stalled, Reason::VerifyFailed),
            GitError::Unusable { .. } => (SourceState::Stalled, Reason::Invalid),
            GitError::Disk { .. } => (SourceState::Reconciling, Reason::FetchFailed),
        };
        self.set_state(self.status.clone(), state, reason, &error.to_string()).await;
    }
}
