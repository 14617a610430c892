//! A controller's place on its server: the lease, the stored status, and the requests of clients.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::origin;
use super::subject::WatchSubject;
use crate::command::source::stored::{RoundRequest, SourceStore, path};
use crate::session::{Session, holder};
use crate::status_view::DisplayTime;
use seedbed_kinds::source::SourceSpec;
use seedbed_remote::{ControllerRecords, LxdTarget, ServerLock};
use seedbed_sync::TargetError;
use seedbed_sync::controller::{
    ControllerAnswer, ControllerCall, ControllerOrders, ControllerReport, LEASE, without_controller,
};
use seedbed_terminal::failure::Failure;

/// How often the requests are read, and a report that was not stored is sent again.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A controller stops this long before the leader of a cluster ends its lease.
const MARGIN: Duration = Duration::from_secs(3);
/// The time limit of one call to a cluster, and of leaving.
const CALL_LIMIT: Duration = Duration::from_secs(5);

/// The newest report of the loop; `None` before the first.
pub type ReportReceiver = watch::Receiver<Option<ControllerReport>>;

pub struct ControllerSeat<'a> {
    subject: &'a WatchSubject,
    session: &'a Session,
    /// It outlives a cancellation, so that it can be released.
    lease: Option<HeldLease>,
}

enum HeldLease {
    Lxd { lock: Box<ServerLock>, records: Box<ControllerRecords> },
    Cluster { deadline: Instant },
}

pub enum SeatClaim {
    Won(Box<ControllerOrders>),
    HeldBy(String),
}

impl<'a> ControllerSeat<'a> {
    pub fn new(subject: &'a WatchSubject, session: &'a Session) -> Self {
        Self { subject, session, lease: None }
    }

    /// Takes the lease, or names its holder.
    pub async fn claim(&mut self) -> Result<SeatClaim, TargetError> {
        if let Some(lxd) = self.session.lxd() {
            return self.claim_lock(lxd).await;
        }
        let deadline = Instant::now() + LEASE.saturating_sub(MARGIN);
        let answer = self.call(None, false).await?;
        if answer.holder != holder() {
            return Ok(SeatClaim::HeldBy(answer.holder));
        }
        self.lease = Some(HeldLease::Cluster { deadline });
        Ok(SeatClaim::Won(Box::new(answer.orders)))
    }

    async fn claim_lock(&mut self, lxd: &LxdTarget) -> Result<SeatClaim, TargetError> {
        let name = &self.subject.name;
        let records = lxd.controllers().await?;
        let lock = match lxd.lead(name).await? {
            Ok(lock) => lock,
            Err(holder) => return Ok(SeatClaim::HeldBy(holder)),
        };
        match read_orders(&records, name).await {
            Ok(orders) => {
                self.lease = Some(HeldLease::Lxd { lock: Box::new(lock), records: Box::new(records) });
                Ok(SeatClaim::Won(Box::new(orders)))
            }
            Err(error) => {
                lock.release().await;
                Err(error)
            }
        }
    }

    async fn call(&self, report: Option<ControllerReport>, is_leaving: bool) -> Result<ControllerAnswer, TargetError> {
        let call = ControllerCall { holder: holder(), report, is_leaving };
        let client = self.session.client.with_timeout(CALL_LIMIT);
        Ok(client.post(&format!("{}/controller", path(&self.subject.name)), &call).await?)
    }

    /// Keeps the lease, stores each report and publishes the orders. Returns why the lease is lost.
    pub async fn keep(&mut self, orders: &watch::Sender<ControllerOrders>, reports: ReportReceiver) -> TargetError {
        let lost = match &mut self.lease {
            Some(HeldLease::Lxd { lock, records }) => {
                let spec = origin::shown(&self.subject.spec);
                tokio::select! {
                    lost = lock.keep() => lost,
                    never = exchange(records, &self.subject.name, &spec, orders, reports) => match never {},
                }
            }
            Some(HeldLease::Cluster { deadline }) => {
                let deadline = *deadline;
                self.keep_in_cluster(deadline, orders, reports).await
            }
            None => TargetError::not_ready("it has no lease"),
        };
        self.lease = None;
        lost
    }

    async fn keep_in_cluster(
        &self,
        mut deadline: Instant,
        orders: &watch::Sender<ControllerOrders>,
        mut reports: ReportReceiver,
    ) -> TargetError {
        let mut unsent = None;
        let mut why = "the cluster has not answered in time".to_owned();
        loop {
            unsent = next_report(&mut reports).await.or(unsent);
            let begun = Instant::now();
            match timeout_at(deadline, self.call(unsent.clone(), false)).await {
                Ok(Ok(answer)) if answer.holder == holder() => {
                    deadline = begun + LEASE.saturating_sub(MARGIN);
                    unsent = None;
                    publish(orders, |orders| *orders = answer.orders);
                }
                Ok(Ok(_)) => return TargetError::not_ready("its lease has ended"),
                Ok(Err(error)) if error.verdict() == seedbed_sync::Verdict::Bad => return error,
                Ok(Err(error)) if Instant::now() < deadline => why = error.message,
                Ok(Err(_)) | Err(_) => return TargetError::not_ready(format!("the lease could not be renewed: {why}")),
            }
        }
    }

    /// Asks the active controller for a round.
    pub async fn request_round(&self) -> Result<(), Failure> {
        SourceStore::of(self.session).await?.request(&self.subject.name, RoundRequest::Sync).await.map(drop)
    }

    /// Gives up the lease. If that fails, it expires.
    ///
    /// A site then stalls, because its commits are no longer applied. A `watch` of paths leaves no status behind.
    pub async fn leave(&mut self, last: &Option<ControllerReport>) {
        let name = &self.subject.name;
        match self.lease.take() {
            Some(HeldLease::Lxd { lock, records }) => {
                let stored = async {
                    let Some(mut report) = last.clone().filter(|_| self.subject.site.is_some()) else {
                        return if self.subject.site.is_some() { Ok(()) } else { records.withdraw(name).await };
                    };
                    report.status = without_controller(report.status, DisplayTime::here().after(Duration::ZERO));
                    records.report(name, &origin::shown(&self.subject.spec), &report).await
                };
                drop(timeout(CALL_LIMIT, stored).await);
                lock.release().await;
            }
            Some(HeldLease::Cluster { .. }) => {
                let stored = async {
                    self.call(last.clone(), false).await?;
                    self.call(None, true).await
                };
                drop(timeout(CALL_LIMIT, stored).await);
            }
            None => {}
        }
    }
}

async fn read_orders(records: &ControllerRecords, name: &str) -> Result<ControllerOrders, TargetError> {
    let stored = records.as_stored(name).await?.map(|controller| controller.report).unwrap_or_default();
    let mut orders = ControllerOrders { stored, ..ControllerOrders::default() };
    records.requests(name).await?.add_to(&mut orders);
    Ok(orders)
}

/// Stores the reports on an LXD or Incus, and reads the requests there. What fails is tried again.
async fn exchange(
    records: &ControllerRecords,
    name: &str,
    spec: &SourceSpec,
    orders: &watch::Sender<ControllerOrders>,
    mut reports: ReportReceiver,
) -> ! {
    let mut unsent = None;
    loop {
        unsent = next_report(&mut reports).await.or(unsent);
        if let Some(report) = &unsent
            && records.report(name, spec, report).await.is_ok()
        {
            unsent = None;
        }
        if let Ok(requests) = records.requests(name).await {
            publish(orders, |orders| requests.add_to(orders));
        }
    }
}

/// The next report, or `None` after the interval.
async fn next_report(reports: &mut ReportReceiver) -> Option<ControllerReport> {
    tokio::select! {
        Ok(()) = reports.changed() => reports.borrow_and_update().clone(),
        () = sleep(POLL_INTERVAL) => None,
    }
}

fn publish(orders: &watch::Sender<ControllerOrders>, edit: impl FnOnce(&mut ControllerOrders)) {
    orders.send_if_modified(|orders| {
        let before = orders.clone();
        edit(orders);
        *orders != before
    });
}
