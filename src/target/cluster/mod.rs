//! A Seedbed cluster as a target, through the API of one member.

mod changes;
mod inspection;
mod kept;
mod lease;
mod records;
mod requests;
mod sources;

use std::time::Duration;

use futures_util::TryFutureExt as _;
use futures_util::future::BoxFuture;

use super::{Capability, OpenTrials, SecretsInPlan, Target, TargetCapabilities, TargetCore, TargetFuture, UndoneTrial};
use crate::health::{HealthOrders, HealthResults};
use seedbed_api::{ApplyReply, ApplyRequest, ClusterTime, ObjectsReply, PlanRequest, paths};
use seedbed_client::{Client, Waited};
use seedbed_manifest::Dialect;
use seedbed_model::{Key, Revision, Timestamp};
use seedbed_plan::Plan;
use tokio::sync::watch;

const CAPABILITIES: &[Capability] = &[
    Capability::WorksInBackground,
    Capability::CountsEveryChange,
    Capability::KnowsSilentMembers,
    Capability::ExaminesMembers,
    Capability::ReplicatesInstances,
    Capability::ExportsKeptData,
    Capability::EnforcesProtection,
    Capability::ConfirmsApplies,
    Capability::SavesPlans,
    Capability::RestoresBackups,
    Capability::NotesManualChanges,
    Capability::StoresSources,
    Capability::ResolvesDrift,
];

impl Target for Client {
    fn capabilities(&self) -> TargetCapabilities {
        TargetCapabilities { dialect: Dialect::Auto, all: CAPABILITIES }
    }

    fn name(&self) -> String {
        "Seedbed".to_owned()
    }

    fn client_program(&self) -> &'static str {
        "seedbed"
    }

    fn plan_binding(&self) -> Option<&str> {
        None
    }

    fn time(&self) -> TargetFuture<'_, Timestamp> {
        Box::pin(async move { Ok(self.get::<ClusterTime>(paths::CLOCK).await?.now) })
    }

    /// Its leader and its members do all that.
    fn resume(&self, _: OpenTrials) -> TargetFuture<'_, Option<UndoneTrial>> {
        Box::pin(async { Ok(None) })
    }

    /// The entry of an apply has all its records, so none is ever behind.
    fn tidy<'a>(&'a self, _: &'a PlanRequest) -> TargetFuture<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    /// A commit is one request, which the cluster finishes without its client.
    fn interrupt(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {})
    }

    fn watch_health<'a>(
        &'a self,
        _: watch::Receiver<HealthOrders>,
        _: &'a watch::Sender<HealthResults>,
    ) -> BoxFuture<'a, !> {
        Box::pin(std::future::pending())
    }
}

impl TargetCore for Client {
    fn read<'a>(&'a self, keys: &'a [Key]) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(self.objects(keys).err_into())
    }

    fn plan(&self, request: PlanRequest, secrets: SecretsInPlan) -> TargetFuture<'_, Plan> {
        Box::pin(self.plan_with(requests::query_of(secrets), request).err_into())
    }

    fn commit<'a>(&'a self, request: &'a ApplyRequest) -> TargetFuture<'a, ApplyReply> {
        Box::pin(self.apply(request).err_into())
    }

    fn wait<'a>(&'a self, keys: &'a [Key], after: Revision, limit: Duration) -> TargetFuture<'a, ObjectsReply> {
        Box::pin(async move {
            let (Waited::Changed(reply) | Waited::Unchanged(reply)) = self.objects_after(keys, after, limit).await?;
            Ok(reply)
        })
    }
}
