//! The status and the drift of a cluster.

use std::time::Duration;

use futures_util::TryFutureExt as _;
use tokio::time::timeout;

use super::super::{ManualChanges, ProblemList, ServerDrift, TargetError, TargetFuture, TargetInspection};
use seedbed_api::{DriftReport, DriftRequest, ObjectsReply, ProblemsReply, RunningStep, paths};
use seedbed_client::Client;
use seedbed_model::{ClusterState, Desired, Key};
use seedbed_status::problems;

/// The time that a cluster gets to find manual changes. A status is shown without them after that.
const MANUAL_CHANGES_LIMIT: Duration = Duration::from_secs(5);

impl TargetInspection for Client {
    /// Sources and their statuses are among its objects.
    fn with_sources<'a>(&'a self, reply: ObjectsReply, _: &'a [Key]) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(async { Ok(reply) })
    }

    /// A read has all objects, or fails.
    fn unread_lists(&self) -> Vec<String> {
        Vec::new()
    }

    fn problems(&self) -> TargetFuture<'_, ProblemList> {
        Box::pin(async move {
            let ProblemsReply { counts, excerpt } = self.get(paths::PROBLEMS).await?;
            Ok(ProblemList { reply: excerpt, total: Some(problems::total(&counts)) })
        })
    }

    fn running_steps(&self) -> TargetFuture<'_, Vec<RunningStep>> {
        Box::pin(self.steps().err_into())
    }

    /// It knows the secrets that were applied, and compares them all.
    fn drift<'a>(&'a self, request: &'a DriftRequest) -> TargetFuture<'a, ServerDrift> {
        Box::pin(async move {
            let report = self.post(paths::DRIFT, request).await?;
            Ok(ServerDrift { report, uncompared_secrets: Vec::new() })
        })
    }

    /// Members report the drift of their hosts by themselves. A certificate for plans may not ask for this, and gets the rest of
    /// the status.
    fn manual_changes(&self) -> TargetFuture<'_, ManualChanges> {
        Box::pin(async move {
            let request = DriftRequest::default();
            let path = paths::drift_without_hosts();
            Ok(match timeout(MANUAL_CHANGES_LIMIT, self.post::<DriftReport>(&path, &request)).await {
                Ok(Ok(report)) => ManualChanges { items: report.drift, ..ManualChanges::default() },
                Ok(Err(_)) | Err(_) => ManualChanges::default(),
            })
        })
    }

    /// It completes the items of lists.
    fn as_stored(&self, desired: &Desired) -> Desired {
        let mut completed = desired.clone();
        for (key, declared) in &mut completed.objects {
            let Some(Ok(stored)) = seedbed_kinds::of(key).map(|kind| kind.normalise(&declared.spec, None)) else {
                continue;
            };
            let lists =
                stored.0.into_iter().filter(|(field, value)| value.is_array() && declared.spec.0.contains_key(field));
            let lists: Vec<_> = lists.collect();
            declared.spec.0.extend(lists);
        }
        completed
    }

    /// Its objects have their last declarations.
    fn complete_read(&self, _: &Desired, _: &mut ClusterState, _: &mut Desired) -> Result<(), TargetError> {
        Ok(())
    }
}
