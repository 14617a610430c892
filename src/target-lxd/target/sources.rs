//! The sources of an LXD or Incus. It knows only what their controllers have reported, and what clients have asked of those.

use std::time::Duration;

use serde_json::json;

use super::lease;
use super::server::LxdTarget;
use crate::checks::cautions;
use crate::planned;
use crate::records::controller::{ControllerRecords, StoredController};
use seedbed_kinds::source::{Reason, SourceSpec};
use seedbed_model::{Timestamp, suggest};
use seedbed_plan::Plan;
use seedbed_target::lease::{ControllerIdentity, SeatClaim};
use seedbed_target::{
    ChangeStream, RefusalKind, RoundRequest, StoredSource, TargetError, TargetErrorKind, TargetFuture, TargetSources,
};

/// A status takes several requests.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

impl LxdTarget {
    async fn controllers(&self) -> Result<ControllerRecords, TargetError> {
        ControllerRecords::of(&self.link).await
    }
}

impl TargetSources for LxdTarget {
    fn sources(&self) -> TargetFuture<'_, Vec<StoredSource>> {
        Box::pin(async move {
            let records = self.controllers().await?;
            let mut all = records.all().await?;
            let suspended = records.suspended_without_status(&all).await?;
            all.extend(suspended);
            all.sort_by(|left, right| left.name.cmp(&right.name));
            Ok(all.into_iter().map(source_of).collect())
        })
    }

    fn source<'a>(&'a self, name: &'a str) -> TargetFuture<'a, StoredSource> {
        Box::pin(async move { known(&self.controllers().await?, name).await.map(source_of) })
    }

    fn source_settings<'a>(&'a self, name: &'a str) -> TargetFuture<'a, Option<SourceSpec>> {
        Box::pin(async move { Ok(self.controllers().await?.as_stored(name).await?.map(|controller| controller.spec)) })
    }

    fn source_poll_interval(&self) -> Duration {
        POLL_INTERVAL
    }

    fn request_round<'a>(&'a self, name: &'a str, request: RoundRequest) -> TargetFuture<'a, u64> {
        Box::pin(async move {
            let records = self.controllers().await?;
            let report = known(&records, name).await?.report;
            if request == RoundRequest::Retry && report.trial.is_none() {
                return Err(TargetError::new(
                    TargetErrorKind::Refused(RefusalKind::Conflict),
                    format!(
                        "source {name} has no set that was rolled back; to read it again: {}",
                        suggest!("source sync {}", name)
                    ),
                ));
            }
            let mut requests = records.requests(name).await?;
            requests.requested = requests.requested.max(report.status.handled) + 1;
            if request == RoundRequest::Retry {
                requests.retried = requests.requested;
            }
            records.set_requests(name, &requests).await?;
            Ok(requests.requested)
        })
    }

    fn suspend_source<'a>(&'a self, name: &'a str, until: Timestamp) -> TargetFuture<'a, ()> {
        Box::pin(async move {
            let records = self.controllers().await?;
            known(&records, name).await?;
            records.suspend(name, Some(until)).await
        })
    }

    fn suspended_until<'a>(&'a self, name: &'a str) -> TargetFuture<'a, Option<Timestamp>> {
        Box::pin(async move { Ok(self.controllers().await?.requests(name).await?.suspended_until) })
    }

    fn resume_source<'a>(&'a self, name: &'a str) -> TargetFuture<'a, bool> {
        Box::pin(async move {
            let records = self.controllers().await?;
            known(&records, name).await?;
            records.suspend(name, None).await?;
            Ok(records
                .find(name)
                .await?
                .is_some_and(|controller| controller.report.status.reason != Reason::ReaderLost))
        })
    }

    fn remove_source<'a>(&'a self, name: &'a str) -> TargetFuture<'a, ()> {
        Box::pin(async move {
            let records = self.controllers().await?;
            known(&records, name).await?;
            records.remove(name).await
        })
    }

    /// A `watch` of paths leaves no status when it stops, so each owner gets a suspension, also one without a known controller.
    fn suspend_for_rollback<'a>(&'a self, plan: &'a Plan, until: Timestamp) -> TargetFuture<'a, Vec<String>> {
        Box::pin(async move {
            let inventory = self.inventory().await?;
            let owners = cautions::owners(&planned::writes(plan), &inventory);
            let records = self.controllers().await?;
            for name in &owners {
                records.suspend(name, Some(until)).await?;
            }
            Ok(owners.into_iter().collect())
        })
    }

    fn forget_undone_set<'a>(&'a self, name: &'a str, now: Timestamp) -> TargetFuture<'a, ()> {
        Box::pin(async move { self.controllers().await?.forget_undone_set(name, now).await })
    }

    fn claim_source(&self, controller: ControllerIdentity) -> TargetFuture<'_, SeatClaim> {
        Box::pin(lease::claim(&self.link, controller))
    }

    /// Its events name no owner, so every controller gets all.
    fn follow_changes<'a>(&'a self, _: &'a str) -> TargetFuture<'a, Box<dyn ChangeStream>> {
        Box::pin(async move {
            let events: Box<dyn ChangeStream> = Box::new(self.follow().await?);
            Ok(events)
        })
    }
}

/// The controller of a source that has a status, or a suspension.
async fn known(records: &ControllerRecords, name: &str) -> Result<StoredController, TargetError> {
    if let Some(reported) = records.find(name).await? {
        return Ok(reported);
    }
    records.suspended_without_status(&[]).await?.into_iter().find(|source| source.name == name).ok_or_else(|| {
        TargetError::invalid(format!(
            "no controller of this server has reported a source `{name}`: list the sources with `{}`",
            suggest!("source list")
        ))
    })
}

fn source_of(controller: StoredController) -> StoredSource {
    let StoredController { name, spec, report } = controller;
    let mut object = json!(spec);
    object["name"] = json!(name);
    StoredSource { name, object, spec, status: report.status }
}
