//! What the loop does between two rounds: it repairs drift, and notices the inputs that call for another round.

use tokio::time::Instant;

use super::SyncLoop;
use crate::round::feed::SetFeed;
use crate::round::host::{LoopEvent, LoopHost};
use crate::round::outcome::limited;
use crate::round::skipped::SkippedCommits;
use crate::round::state::RoundState;
use crate::round::take::RoundCause;
use seedbed_kinds::records::trial::TrialVerdict;
use seedbed_kinds::source::{Reason, SourceState};

impl<H: LoopHost> SyncLoop<H> {
    /// Repairs what can be repaired without a round, and requests one if it is needed.
    pub(super) async fn check(&mut self) {
        let is_slow = self.feed.as_ref().is_some_and(SetFeed::is_slow);
        if is_slow && !std::mem::replace(&mut self.is_fetch_slow, true) {
            self.host.observe(LoopEvent::SlowFetch);
            self.host.observe(LoopEvent::DriftRemains);
        }
        if self.needs_round(is_slow).await {
            self.feed.iter_mut().for_each(SetFeed::request_round);
        }
    }

    /// Whether the present set has to be applied again: objects may be free to be changed or pruned now, or others have changed
    /// objects that are healed.
    async fn needs_round(&mut self, is_fetch_slow: bool) -> bool {
        if self.status.reason == Reason::OutsideWindow {
            return self.settings.spec.closed_until(self.host.now()).is_none();
        }
        self.check_inputs();
        // A round that is due may never get its files.
        let is_unread = matches!(self.status.reason, Reason::FetchFailed | Reason::Unsettled | Reason::Unread);
        if self.plans_for_drift() || is_unread || is_fetch_slow || self.status.state == SourceState::Stalled {
            self.repair().await;
        }
        // A repository is evaluated again with its next fetch.
        if self.is_refusal_due() && self.settings.spec.git.is_empty() {
            return true;
        }
        if self.due.is_some() || self.is_on_trial() || self.plans_for_drift() || is_fetch_slow {
            // The feed retries by itself while it has no set.
            return self.due.is_some() && !(self.plans_for_drift() && is_unread);
        }
        if self.has_open_work() {
            // A repository is evaluated again with its next fetch.
            return self.settings.spec.git.is_empty();
        }
        if self.status.state != SourceState::Ready || !self.heals() {
            return false;
        }
        let needs_repair = self.host.has_drift();
        let unhealed = self.host.unhealed();
        if unhealed != self.status.facts.unhealed {
            self.write(self.status.clone().with_unhealed(unhealed)).await;
        }
        needs_repair
    }

    fn is_on_trial(&self) -> bool {
        self.trial.as_ref().is_some_and(|trial| trial.verdict.is_none())
    }

    /// Checks for changes outside of the manifests: in the files that they name, and the end of a trial.
    pub(super) fn check_inputs(&mut self) {
        if self.stamps.refresh() {
            self.due = Some(RoundCause::Requested);
        }
        // The round has seen the verdict.
        if self.settings.abilities.awaits_verdicts {
            return;
        }
        let Some(trial) = self.host.trial().filter(|trial| self.trial.as_ref() != Some(trial)) else { return };
        if trial.verdict.is_some() {
            self.due = self.due.or(Some(RoundCause::Routine));
        }
        // A set that was rolled back is no longer in force, and must not be repaired from.
        if matches!(trial.verdict, Some(TrialVerdict::RolledBack { .. })) {
            self.rounds = RoundState::new(self.settings.interval);
        }
        self.trial = Some(trial);
    }

    /// Repairs drift from the set in force, without reading any manifest.
    async fn repair(&mut self) {
        if !self.heals() || self.awaits_first_read || self.settings.spec.closed_until(self.host.now()).is_some() {
            return;
        }
        if self.status.last_success.is_some() && self.rounds.in_force().is_none() {
            self.host.observe(LoopEvent::LacksSet);
        }
        // A client is signalled when its pause ends.
        let is_paused = self.rounds.is_paused(Instant::now()) && !self.plans_for_drift();
        if self.is_on_trial() || is_paused || !self.host.has_drift() {
            return;
        }
        let Some(status) = self.round(&SkippedCommits::default()).repair_in_force().await else { return };
        let status = limited(&self.status, status, self.host.now());
        self.evaluated = status.clone();
        self.write(status).await;
    }
}
