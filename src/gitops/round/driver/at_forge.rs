//! What the loop tells the forge, and what it stores of the forge's answers.

use super::SyncLoop;
use crate::round::feed::SetFeed;
use crate::round::host::{LoopEvent, LoopHost};

impl<H: LoopHost> SyncLoop<H> {
    /// Reports on the commit of the status, and stores what the forge says or fails to do.
    pub(super) async fn report_to_forge(&mut self) {
        let (Some(forge), Some(feed)) = (&mut self.forge, &self.feed) else { return };
        if let Some(commit) = feed.subject() {
            forge.report(&self.host, commit, &self.status, self.rounds.left_out()).await;
        }
        if self.refresh_forge_remark() {
            self.write(self.status.clone()).await;
        }
    }

    /// Returns whether the remark has changed.
    fn refresh_forge_remark(&mut self) -> bool {
        let of_gate = self.feed.as_ref().and_then(SetFeed::gate_remark).map(str::to_owned);
        let of_reports = self.forge.as_ref().and_then(|forge| forge.reporter.failure());
        let remark = of_gate.into_iter().chain(of_reports).collect::<Vec<_>>().join("; ");
        if remark == self.forge_remark {
            return false;
        }
        if !remark.is_empty() {
            self.host.observe(LoopEvent::AtForge(&remark));
        }
        self.forge_remark = remark;
        true
    }

    /// Stores the commit that has passed the gate before it is applied, so that no later loop returns to an earlier one.
    pub(super) async fn store_gate(&mut self) {
        let admitted = self.feed.as_ref().and_then(SetFeed::admitted).unwrap_or_default().to_owned();
        let has_new_remark = self.refresh_forge_remark();
        if admitted != self.admitted || has_new_remark {
            self.host.set_admitted(&admitted);
            self.admitted = admitted;
            self.write(self.status.clone()).await;
        }
    }
}
