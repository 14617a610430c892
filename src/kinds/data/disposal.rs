//! The one place where a member gives up the files of a root or a volume: it sets them aside if the cluster keeps them, and
//! destroys them otherwise. A test of the architecture refuses any other code that removes a volume.

use crate::data::{KeptData, KeptStage};
use seedbed_host::{DesiredVolume, Host, HostError, MemberServices, Overwrite, StepContext, VolumeMedium, VolumeStep};
use seedbed_model::{Key, Revision};

/// Gives up a volume of the object with this key and uid, which is being removed from this member.
pub(crate) async fn release(
    member: &MemberServices,
    key: &Key,
    uid: Revision,
    volume: &DesiredVolume,
) -> Result<(), HostError> {
    if let Some(kept) = member.cluster.retirements.place(key, uid, None)?
        && set_aside(&member.host, volume, &kept).await?
    {
        return Ok(());
    }
    member.host.volumes.act(volume, &VolumeStep::Remove, &StepContext::detached()).await
}

/// Executes a step on the volume of an object. One that replaces the files sets the old ones aside, if the cluster keeps them.
pub(crate) async fn act(
    member: &MemberServices,
    key: &Key,
    volume: &DesiredVolume,
    step: &VolumeStep,
    context: &StepContext,
) -> Result<(), HostError> {
    if let Some(overwrite) = Overwrite::of_step(&volume.id, step)
        && let keep_as @ Some(_) = member.cluster.retirements.place(key, volume.uid, Some(overwrite.request))?
    {
        return member.host.volumes.overwrite(volume, &Overwrite { keep_as, ..overwrite }, context).await;
    }
    member.host.volumes.act(volume, step, context).await
}

/// Gives a whole volume, with its snapshots, the name of `kept`. Returns `false` if there is none.
///
/// # Errors
/// When the pool fails, or a container runs with the volume.
pub async fn set_aside(host: &Host, volume: &DesiredVolume, kept: &DesiredVolume) -> Result<bool, HostError> {
    if !host.volumes.observe(volume).await?.is_some_and(|it| it.is_made && it.medium == VolumeMedium::Ours) {
        return Ok(false);
    }
    let rename = VolumeStep::Rename { from: volume.id.name.clone() };
    host.volumes.act(kept, &rename, &StepContext::detached()).await.map(|()| true)
}

/// Destroys the files of kept data whose deletion is committed. Data in any other stage stays.
///
/// # Errors
/// When the pool fails.
pub async fn destroy(host: &Host, kept: &KeptData) -> Result<(), HostError> {
    let parts = if kept.stage == KeptStage::Deleting { kept.parts.as_slice() } else { &[] };
    for part in parts {
        let volume = kept.volume(part);
        if host.volumes.observe(&volume).await?.is_some_and(|it| it.medium == VolumeMedium::Ours) {
            host.volumes.act(&volume, &VolumeStep::Remove, &StepContext::detached()).await?;
        }
    }
    Ok(())
}
