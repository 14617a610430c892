//! The part of a controller that listens while one of its applies waits for an instance.

use std::sync::Arc;

use tokio::sync::{Mutex, watch};

use super::board::SourceBoard;
use super::drift_hints::DriftHints;
use seedbed_gitops::round::{HostSignal, RoundLookout};
use seedbed_kinds::source::{Reason, SourceState};
use seedbed_model::Timestamp;
use seedbed_target::controller::{ControllerOrders, ControllerReport};
use seedbed_target::{WaitEnd, WaitSwitch};

pub struct WatchLookout<'a> {
    pub waits: &'a WaitSwitch,
    pub board: &'a SourceBoard,
    /// Its own receiver, so that the loop gets each change too.
    pub orders: watch::Receiver<ControllerOrders>,
    /// The orders with which the loop has begun.
    pub first_orders: ControllerOrders,
    pub hints: Arc<Mutex<DriftHints<'a>>>,
    pub reports: watch::Sender<Option<ControllerReport>>,
    /// When the round has begun.
    pub begun: Timestamp,
}

/// The signal for new orders.
pub fn signal_for(orders: &ControllerOrders, first: &ControllerOrders) -> HostSignal {
    let is_same = orders.generation == first.generation && orders.suspended_until == first.suspended_until;
    if is_same { HostSignal::Request } else { HostSignal::End }
}

impl RoundLookout for WatchLookout<'_> {
    /// The status of the last set must not stand for the time of the wait.
    async fn waiting(&mut self) {
        self.waits.begun().await;
        self.reports.send_if_modified(|report| {
            let Some(report) = report.as_mut().filter(|report| report.status.reason != Reason::Progressing) else {
                return false;
            };
            let message = "the newest set is being applied, and waits for an instance";
            report.status =
                report.status.clone().state(SourceState::Reconciling, Reason::Progressing, message, self.begun);
            self.board.set_status(&report.status);
            true
        });
    }

    async fn signal(&mut self) -> HostSignal {
        tokio::select! {
            biased;
            Ok(()) = self.orders.changed() => signal_for(&self.orders.borrow(), &self.first_orders),
            () = self.board.pushes.notified() => HostSignal::Push,
            () = async { self.hints.lock().await.until_bystander_changes().await } => HostSignal::Drift,
        }
    }

    fn requested(&self) -> u64 {
        self.orders.borrow().stored.status.requested
    }

    fn end_waits(&self, cause: WaitEnd) {
        self.waits.end(cause);
    }
}
