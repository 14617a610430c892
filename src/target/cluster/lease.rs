//! The lease of a controller of a cluster. The leader keeps it, and each call renews it.

use std::time::Duration;

use futures_util::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::{Instant, timeout, timeout_at};

use super::super::controller::{ControllerAnswer, ControllerCall, ControllerOrders, ControllerReport, LEASE};
use super::super::lease::{
    CALL_LIMIT, ControllerIdentity, ControllerLease, ReportReceiver, SeatClaim, next_report, publish,
};
use super::super::{TargetError, Verdict, source_path};
use seedbed_client::Client;
use seedbed_model::Timestamp;

/// A controller stops this long before the leader ends its lease.
const MARGIN: Duration = Duration::from_secs(3);

struct ClusterLease {
    client: Client,
    controller: ControllerIdentity,
    /// When the controller has to stop, unless it has renewed the lease.
    deadline: Instant,
}

/// Takes the lease, or names its holder.
pub async fn claim(client: &Client, controller: ControllerIdentity) -> Result<SeatClaim, TargetError> {
    let deadline = Instant::now() + LEASE.saturating_sub(MARGIN);
    let lease = ClusterLease { client: client.with_timeout(CALL_LIMIT), controller, deadline };
    let answer = lease.call(None, false).await?;
    if answer.holder != lease.controller.holder {
        return Ok(SeatClaim::HeldBy(answer.holder));
    }
    Ok(SeatClaim::Won(Box::new(lease), Box::new(answer.orders)))
}

impl ClusterLease {
    async fn call(&self, report: Option<ControllerReport>, is_leaving: bool) -> Result<ControllerAnswer, TargetError> {
        let call = ControllerCall { holder: self.controller.holder.clone(), report, is_leaving };
        Ok(self.client.post(&format!("{}/controller", source_path(&self.controller.source)), &call).await?)
    }

    async fn renew_until_lost(
        &mut self,
        orders: &watch::Sender<ControllerOrders>,
        mut reports: ReportReceiver,
    ) -> TargetError {
        let mut unsent = None;
        let mut why = "the cluster has not answered in time".to_owned();
        loop {
            unsent = next_report(&mut reports).await.or(unsent);
            let begun = Instant::now();
            let answer = timeout_at(self.deadline, self.call(unsent.clone(), false)).await;
            match answer {
                Ok(Ok(answer)) if answer.holder == self.controller.holder => {
                    self.deadline = begun + LEASE.saturating_sub(MARGIN);
                    unsent = None;
                    publish(orders, |orders| *orders = answer.orders);
                }
                Ok(Ok(_)) => return TargetError::not_ready("its lease has ended"),
                Ok(Err(error)) if error.verdict() == Verdict::Bad => return error,
                Ok(Err(error)) if Instant::now() < self.deadline => why = error.message,
                Ok(Err(_)) | Err(_) => return TargetError::not_ready(format!("the lease could not be renewed: {why}")),
            }
        }
    }
}

impl ControllerLease for ClusterLease {
    fn keep<'a>(
        &'a mut self,
        orders: &'a watch::Sender<ControllerOrders>,
        reports: ReportReceiver,
    ) -> BoxFuture<'a, TargetError> {
        Box::pin(self.renew_until_lost(orders, reports))
    }

    /// The leader stalls the source, by its own clock.
    fn leave(self: Box<Self>, last: Option<ControllerReport>, _: Timestamp) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let stored = async {
                self.call(last, false).await?;
                self.call(None, true).await
            };
            drop(timeout(CALL_LIMIT, stored).await);
        })
    }
}
