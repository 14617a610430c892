//! What `seedbed watch` reports for each event of its loop: lines of its log, facts for its board, and the exit code of `--once`.

use super::drift_hints::DriftHints;
use super::host::{RunningRound, WatchEnd, WatchHost};
use seedbed_commands::apply::as_source;
use seedbed_gitops::RawSource;
use seedbed_gitops::round::LoopEvent;
use seedbed_kinds::source::{Reason, ReasonDetail, SourceState, SourceStatus};
use seedbed_model::{Desired, Finding};
use seedbed_target::Verdict;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

impl WatchHost<'_> {
    pub fn show_event(&mut self, event: LoopEvent<'_>) {
        match event {
            LoopEvent::RoundBegun { is_retry } => {
                self.log.forget_state();
                self.retried.take_if(|last| last.refusal.is_some() && !is_retry);
                // The lookout begins before the apply, and must not see the wait of an earlier one.
                self.session.waits.reset(None);
                self.with_hints(DriftHints::catch_up);
            }
            LoopEvent::CommitRead(summary) => self.board.set_newest_commit(&summary.hash),
            LoopEvent::SetRecovered(name) => {
                self.has_set = true;
                self.log.line(&format!("repairing drift from {name}, which is in force"));
                self.with_hints(DriftHints::hurry);
            }
            LoopEvent::NoSet { status, file } => self.show_missing(status, file),
            LoopEvent::Restored(digest) => {
                self.log.forget_state();
                // The digest of a site's set covers more than that of its files.
                let name = if self.subject.site.is_some() { "the site".to_owned() } else { digest.short().to_owned() };
                self.log.line(&format!("{name} is back, unchanged"));
            }
            LoopEvent::Loaded(findings) if self.round.shown_plan.is_none() => {
                self.log.findings(findings, &self.round.texts)
            }
            LoopEvent::Rejected { status, findings } => self.show_rejected(status, findings),
            LoopEvent::RoundEnded { verdict, status, has_set, .. } => {
                self.has_set = has_set;
                self.end_round(verdict, status);
            }
            LoopEvent::AtForge(remark) => self.log.line(remark),
            LoopEvent::LacksSet => {
                self.has_set = false;
                self.health.follow(&Desired::default());
            }
            LoopEvent::Loaded(_)
            | LoopEvent::Healed { .. }
            | LoopEvent::DriftRemains
            | LoopEvent::RepairBegun
            | LoopEvent::RepairEnded(_)
            | LoopEvent::SlowFetch => {}
        }
    }

    fn finish_once(&mut self, exit: Exit) {
        if self.args.once {
            self.ended.get_or_insert(Ok(WatchEnd::Finished(exit)));
        }
    }

    fn show_missing(&mut self, status: &SourceStatus, file: Option<&RawSource>) {
        let is_waiting = status.reason == Reason::Unsettled && status.state == SourceState::Reconciling;
        let why = &status.message;
        if is_waiting {
            self.log.state(&format!("not read yet: {why}"));
            return;
        }
        if status.has_detail(ReasonDetail::AwaitsGate) {
            self.log.state(why);
            return;
        }
        if self.log.state(&format!("nothing to load: {why}; the last applied set stays in force")) {
            self.log.findings(&status.findings, &as_source::texts(file.map(std::slice::from_ref).unwrap_or_default()));
            self.warn_without_set(status);
        }
        self.board.set_taken(false);
        self.finish_once(if file.is_some() { Exit::Failed } else { Exit::NoInput });
    }

    fn show_rejected(&mut self, status: &SourceStatus, findings: &[Finding]) {
        let why = &status.message;
        self.round.exit = Some(match status.reason {
            Reason::SourceMissing => {
                self.log.line(&format!("nothing to load: {why}; the last applied set stays in force"));
                Exit::NoInput
            }
            Reason::Unsettled if status.state == SourceState::Reconciling => {
                if self.round.shown_plan.replace(String::new()).is_none() {
                    self.log.line(&format!("not read yet: {why}"));
                }
                Exit::NoInput
            }
            Reason::Unsettled => {
                self.log.fail(&Failure::new(Exit::Failed, why).untouched("The last applied set stays in force."));
                Exit::Failed
            }
            reason => {
                self.log.findings(findings, &self.round.texts);
                self.log
                    .line(&format!("{}; the last applied set stays in force", why.strip_prefix("set ").unwrap_or(why)));
                if reason == Reason::OutsideWindow { Exit::Refused } else { Exit::Failed }
            }
        });
    }

    fn end_round(&mut self, verdict: Verdict, status: &SourceStatus) {
        let round = std::mem::take(&mut self.round);
        let is_waiting = status.reason == Reason::Unsettled && status.state == SourceState::Reconciling;
        match verdict {
            _ if is_waiting => {}
            _ if status.reason == Reason::OutsideWindow || status.has_detail(ReasonDetail::AwaitsHealth) => {
                self.board.set_restored()
            }
            Verdict::Later => self.board.set_failed(),
            Verdict::Good => self.board.set_taken(true),
            Verdict::Bad => {
                self.board.set_taken(false);
                if self.retried.as_ref().is_none_or(|last| last.refusal.is_none()) {
                    self.warn_without_set(status);
                }
            }
        }
        if !is_waiting {
            self.finish_once(round.exit.unwrap_or(Exit::Failed));
        }
        let may_be_retried = verdict == Verdict::Later || verdict == Verdict::Bad && round.refusal.is_some();
        self.retried = may_be_retried.then(|| RunningRound { texts: Vec::new(), ..round });
    }

    /// A commit that is in force is read again, for the repairs.
    fn warn_without_set(&self, status: &SourceStatus) {
        if self.is_controller() && !self.has_set && status.commit.is_empty() {
            self.log.line("drift is not repaired: this controller has applied no set yet; correct the manifests");
        }
    }

    /// The status for the server. A controller that starts while the newest set cannot be applied has none to repair from.
    pub fn reported(&self, status: &SourceStatus) -> SourceStatus {
        let is_blocked = status.state == SourceState::Stalled || status.reason == Reason::FetchFailed;
        status.clone().lacking_set(is_blocked && !self.has_set)
    }
}
