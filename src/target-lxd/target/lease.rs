//! The lease of a controller of an LXD or Incus: a lock, beside the records of its status and of the requests to it.

use futures_util::future::BoxFuture;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::link::{READ_LIMIT, ServerLink};
use crate::records::controller::ControllerRecords;
use crate::records::lease::{LockName, ServerLock};
use seedbed_model::Timestamp;
use seedbed_target::TargetError;
use seedbed_target::controller::{ControllerOrders, ControllerReport, without_controller};
use seedbed_target::lease::{
    CALL_LIMIT, ControllerIdentity, ControllerLease, ReportReceiver, SeatClaim, next_report, publish,
};

struct LockedSource {
    lock: ServerLock,
    records: ControllerRecords,
    controller: ControllerIdentity,
}

/// Takes the lease, or names its holder.
pub async fn claim(link: &ServerLink, controller: ControllerIdentity) -> Result<SeatClaim, TargetError> {
    let records = ControllerRecords::of(link).await?;
    let name = LockName::of_controller(&controller.source, link.home().await?);
    let lock = match ServerLock::try_acquire(&link.client.with_timeout(READ_LIMIT), name, &controller.holder).await? {
        Ok(lock) => lock,
        Err(holder) => return Ok(SeatClaim::HeldBy(holder)),
    };
    match read_orders(&records, &controller.source).await {
        Ok(orders) => Ok(SeatClaim::Won(Box::new(LockedSource { lock, records, controller }), Box::new(orders))),
        Err(error) => {
            lock.release().await;
            Err(error)
        }
    }
}

impl ControllerLease for LockedSource {
    fn keep<'a>(
        &'a mut self,
        orders: &'a watch::Sender<ControllerOrders>,
        reports: ReportReceiver,
    ) -> BoxFuture<'a, TargetError> {
        let Self { lock, records, controller } = self;
        Box::pin(async move {
            tokio::select! {
                lost = lock.keep() => lost,
                never = exchange(records, controller, orders, reports) => match never {},
            }
        })
    }

    fn leave(self: Box<Self>, last: Option<ControllerReport>, now: Timestamp) -> BoxFuture<'static, ()> {
        let Self { lock, records, controller } = *self;
        Box::pin(async move {
            let stored = async {
                if !controller.is_missed {
                    return records.withdraw(&controller.source).await;
                }
                let Some(mut report) = last else { return Ok(()) };
                report.status = without_controller(report.status, now);
                records.report(&controller.source, &controller.spec, &report).await
            };
            drop(timeout(CALL_LIMIT, stored).await);
            lock.release().await;
        })
    }
}

async fn read_orders(records: &ControllerRecords, name: &str) -> Result<ControllerOrders, TargetError> {
    let stored = records.as_stored(name).await?.map(|controller| controller.report).unwrap_or_default();
    let mut orders = ControllerOrders { stored, ..ControllerOrders::default() };
    records.requests(name).await?.add_to(&mut orders);
    Ok(orders)
}

/// Stores the reports, and reads the requests. What fails is tried again.
async fn exchange(
    records: &ControllerRecords,
    controller: &ControllerIdentity,
    orders: &watch::Sender<ControllerOrders>,
    mut reports: ReportReceiver,
) -> ! {
    let mut unsent = None;
    loop {
        unsent = next_report(&mut reports).await.or(unsent);
        if let Some(report) = &unsent
            && records.report(&controller.source, &controller.spec, report).await.is_ok()
        {
            unsent = None;
        }
        if let Ok(requests) = records.requests(&controller.source).await {
            publish(orders, |orders| requests.add_to(orders));
        }
    }
}
