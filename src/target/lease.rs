//! A controller's place on its target: the lease, the stored status, and the requests of clients.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::sleep;

use super::controller::{ControllerOrders, ControllerReport};
use super::error::TargetError;
use seedbed_kinds::source::SourceSpec;
use seedbed_model::Timestamp;

/// How often the requests are read, and a report that was not stored is sent again.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The time limit of one call to a cluster, and of leaving.
pub const CALL_LIMIT: Duration = Duration::from_secs(5);

/// The newest report of the loop; `None` before the first.
pub type ReportReceiver = watch::Receiver<Option<ControllerReport>>;

/// A process that asks for the lease of a source.
#[derive(Clone)]
pub struct ControllerIdentity {
    /// The name of the source.
    pub source: String,
    /// The process.
    pub holder: String,
    /// What it follows, without variables and credentials.
    pub spec: SourceSpec,
    /// Whether the source stalls when it leaves, because its commits are no longer applied. Otherwise no status need stay.
    pub is_missed: bool,
}

/// The answer to that.
pub enum SeatClaim {
    /// It has the lease, and begins with these orders.
    Won(Box<dyn ControllerLease>, Box<ControllerOrders>),
    /// This process has it.
    HeldBy(String),
}

/// A lease that is held.
pub trait ControllerLease: Send {
    /// Keeps the lease, stores each report and publishes the orders. Returns why the lease is lost.
    fn keep<'a>(
        &'a mut self,
        orders: &'a watch::Sender<ControllerOrders>,
        reports: ReportReceiver,
    ) -> BoxFuture<'a, TargetError>;

    /// Stores the last report, and gives up the lease. If that fails, it expires.
    fn leave(self: Box<Self>, last: Option<ControllerReport>, now: Timestamp) -> BoxFuture<'static, ()>;
}

/// The next report, or `None` when it is time to read the requests.
pub async fn next_report(reports: &mut ReportReceiver) -> Option<ControllerReport> {
    tokio::select! {
        Ok(()) = reports.changed() => reports.borrow_and_update().clone(),
        () = sleep(POLL_INTERVAL) => None,
    }
}

/// Edits the orders, and wakes the loop if that changes them.
pub fn publish(orders: &watch::Sender<ControllerOrders>, edit: impl FnOnce(&mut ControllerOrders)) {
    orders.send_if_modified(|orders| {
        let before = orders.clone();
        edit(orders);
        *orders != before
    });
}
