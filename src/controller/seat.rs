//! The lease of this process, which it takes, keeps and gives up on its target.

use std::time::Duration;

use tokio::sync::watch;

use super::origin;
use super::subject::WatchSubject;
use seedbed_commands::session::{Session, failure, holder};
use seedbed_commands::status_view::DisplayTime;
use seedbed_target::controller::{ControllerOrders, ControllerReport};
use seedbed_target::lease::{ControllerIdentity, ControllerLease, ReportReceiver, SeatClaim};
use seedbed_target::{RoundRequest, TargetError};
use seedbed_terminal::failure::Failure;

pub struct ControllerSeat<'a> {
    subject: &'a WatchSubject,
    session: &'a Session,
    /// It outlives a cancellation, so that it can be released.
    lease: Option<Box<dyn ControllerLease>>,
}

pub enum ClaimOutcome {
    Won(Box<ControllerOrders>),
    HeldBy(String),
}

impl<'a> ControllerSeat<'a> {
    pub fn new(subject: &'a WatchSubject, session: &'a Session) -> Self {
        Self { subject, session, lease: None }
    }

    /// Takes the lease, or names its holder.
    pub async fn claim(&mut self) -> Result<ClaimOutcome, TargetError> {
        let controller = ControllerIdentity {
            source: self.subject.name.clone(),
            holder: holder(),
            spec: origin::shown(&self.subject.spec),
            // A `watch` of paths leaves no status behind.
            is_missed: self.subject.site.is_some(),
        };
        match self.session.target().claim_source(controller).await? {
            SeatClaim::Won(lease, orders) => {
                self.lease = Some(lease);
                Ok(ClaimOutcome::Won(orders))
            }
            SeatClaim::HeldBy(holder) => Ok(ClaimOutcome::HeldBy(holder)),
        }
    }

    /// Keeps the lease, stores each report and publishes the orders. Returns why the lease is lost.
    pub async fn keep(&mut self, orders: &watch::Sender<ControllerOrders>, reports: ReportReceiver) -> TargetError {
        let lost = match &mut self.lease {
            Some(lease) => lease.keep(orders, reports).await,
            None => TargetError::not_ready("it has no lease"),
        };
        self.lease = None;
        lost
    }

    /// Asks the active controller for a round.
    pub async fn request_round(&self) -> Result<(), Failure> {
        self.session.target().request_round(&self.subject.name, RoundRequest::Sync).await.map(drop).map_err(failure)
    }

    /// Gives up the lease. If that fails, it expires.
    pub async fn leave(&mut self, last: Option<ControllerReport>) {
        if let Some(lease) = self.lease.take() {
            lease.leave(last, DisplayTime::here().after(Duration::ZERO)).await;
        }
    }
}
