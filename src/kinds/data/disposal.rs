//! The one place where a member gives up the files of a root or a volume: it sets them aside or destroys them, as the log
//! [orders](super::destination), and waits without an order. A test of the architecture refuses any other code that removes a volume.

use super::id::DataId;
use crate::Local;
use crate::data::{KeptData, KeptStage};
use seedbed_host::{
    DesiredVolume, Host, HostError, MemberServices, Overwrite, StepContext, VolumeId, VolumeMedium, VolumeStep,
};
use seedbed_model::{Key, ReasonCode, Revision, Spec};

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
/// When the pool fails, or the files are labelled as other data.
pub async fn destroy(host: &Host, kept: &KeptData) -> Result<(), HostError> {
    let parts = if kept.stage == KeptStage::Deleting { kept.parts.as_slice() } else { &[] };
    for part in parts {
        let volume = kept.volume(part);
        if host.volumes.observe(&volume).await?.is_some_and(|it| it.medium == VolumeMedium::Ours) {
            must_have_data_of(kept, host, &volume.id)?;
            host.volumes.act(&volume, &VolumeStep::Remove, &StepContext::detached()).await?;
        }
    }
    Ok(())
}

/// Writes the id of an object to its volume. That also migrates the volumes of earlier releases.
pub(crate) fn label(host: &Host, object: &Local<Spec>, volume: &VolumeId) {
    let id = DataId::in_spec(&object.key, object.uid, &object.spec).map(|id| id.to_string());
    if let Some(id) = id.filter(|id| host.volumes.label(volume).as_ref() != Some(id))
        && let Err(error) = host.volumes.set_label(volume, &id)
    {
        tracing::debug!(%volume, %error, "the volume is labelled by a later attempt");
    }
}

fn must_have_data_of(kept: &KeptData, host: &Host, volume: &VolumeId) -> Result<(), HostError> {
    match host.volumes.label(volume).zip(kept.retirement.as_ref().map(|it| it.data.to_string())) {
        Some((found, recorded)) if found != recorded => {
            let cause = format!("the volume `{volume}` has the data {found}, not {recorded}");
            let error = HostError::permanent(format!("destroy {}", kept.id()), ReasonCode::VolumeTaken, cause);
            Err(error.hinting("remove the volume by hand once nobody needs its files"))
        }
        Some(_) | None => Ok(()),
    }
}
