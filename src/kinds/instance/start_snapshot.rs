//! The snapshot that `@startup` asks for, between the decision to start an instance and its start.

use super::desired::{doing, root};
use super::{InstanceSpec, snapshots};
use crate::Local;
use seedbed_host::{HostError, MemberServices, StepContext, VolumeStep};
use seedbed_model::{Config, Spec};

/// Takes it, if the schedule in `config` has that word. A failure, such as a full pool, does not keep the instance down.
pub async fn take(member: &MemberServices, local: &Local<InstanceSpec>, config: &Config, context: &StepContext) {
    let mut schedules = config.value("snapshots.schedule").unwrap_or_default().split(", ");
    if !schedules.any(|schedule| schedule.eq_ignore_ascii_case("@startup")) {
        return;
    }
    let records = &member.cluster.start_snapshots;
    let outcome = async {
        let Some(requested) = records.request(&local.key).await? else { return Ok(()) };
        let Err(cause) = fulfil(member, local, &requested, context).await else { return Ok(()) };
        records.withdraw(&local.key, &cause).await.and(Err(cause))
    };
    if let Err(error) = outcome.await {
        tracing::warn!(object = %local.key, %error, "the snapshot before its start has failed");
    }
}

/// Takes the snapshots that are next in the order of requests. Any other request waits for the next round.
async fn fulfil(
    MemberServices { host, .. }: &MemberServices,
    local: &Local<InstanceSpec>,
    requested: &Spec,
    context: &StepContext,
) -> Result<(), HostError> {
    let volume = root(local)?;
    let (Ok(spec), Some(observed)) = (requested.read::<InstanceSpec>(), host.volumes.observe(&volume).await?) else {
        return Ok(());
    };
    for step in snapshots::steps(&spec, &observed, &doing(local))? {
        match step {
            VolumeStep::Snapshot { .. } => host.volumes.act(&volume, &step, context).await?,
            VolumeStep::RemoveSnapshot { .. } => {}
            _ => break,
        }
    }
    Ok(())
}
