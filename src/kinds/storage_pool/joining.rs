//! Storage pools on a machine that is about to join a cluster.

use super::StoragePoolSpec;
use super::actuator::{desired, open_filter};
use super::find_disk;
use crate::registry::Local;
use crate::registry::actuator::typed;
use seedbed_host::{
    DesiredVolume, Host, HostError, PoolMedium, PoolStep, StepContext, VolumeId, VolumeKind, VolumeMedium, VolumeStep,
};
use seedbed_model::{MemberId, ReasonCode, Revision, Spec};

/// What stands between the name of a volume that was set aside and the number that makes it unique.
const ASIDE: &str = ".removed-";

/// What the machine lacks for a pool: the tools of its driver, and a disk for its filter. `taken` has the disks of the
/// pools before it, and gets its own.
///
/// # Errors
/// When the machine cannot be asked.
pub async fn lacking(host: &Host, pool: &Local<Spec>, taken: &mut Vec<String>) -> Result<Vec<HostError>, HostError> {
    let local = typed::<StoragePoolSpec>(pool)?;
    let (pool, mut lacks) = (desired(&local), Vec::new());
    // Asking for the drivers runs their tools, and directories need none.
    if pool.driver == "dir" {
        return Ok(lacks);
    }
    let drivers = host.storage.drivers().await?;
    if let Some(missing) = drivers.into_iter().find(|it| it.name == pool.driver).and_then(|it| it.missing) {
        let cause = format!("the driver {} needs {missing}", pool.driver);
        lacks.push(HostError::permanent(
            format!("create storage pool `{}`", pool.name),
            ReasonCode::MissingTool,
            cause,
        ));
    }
    if let Some(filter) = open_filter(&local)
        && !matches!(host.storage.observe(&pool).await, Ok(Some(_)))
    {
        let found = find_disk::find(host, &pool, filter, taken).await;
        match found {
            Ok(path) => taken.push(path),
            Err(error) => lacks.push(error),
        }
    }
    Ok(lacks)
}

/// Renames the volumes that an earlier membership has left in a pool, so that no object takes these old files for its
/// own. `id` is the identity of the new member. Nothing is deleted.
///
/// # Errors
/// When the pool cannot be mounted, or a volume cannot be renamed.
pub async fn set_volumes_aside(host: &Host, pool: &Local<Spec>, id: MemberId) -> Result<(), HostError> {
    let pool = desired(&typed::<StoragePoolSpec>(pool)?);
    let Some(observed) = host.storage.observe(&pool).await?.filter(|observed| observed.medium == PoolMedium::Ours)
    else {
        return Ok(());
    };
    if !observed.mounted {
        host.storage.act(&pool, &PoolStep::Mount).await?;
    }
    for volume in host.volumes.list(&pool.name).await? {
        if volume.kind == VolumeKind::Image || is_auxiliary(host, &volume).await? {
            continue;
        }
        let aside = of_nobody(VolumeId { name: format!("{}{ASIDE}{id}", volume.name), ..volume.clone() });
        host.volumes.act(&aside, &VolumeStep::Rename { from: volume.name }, &StepContext::detached()).await?;
        tracing::warn!(volume = %aside.id, "a volume of an earlier membership is kept under this name");
    }
    Ok(())
}

async fn is_auxiliary(host: &Host, volume: &VolumeId) -> Result<bool, HostError> {
    let observed = host.volumes.observe(&of_nobody(volume.clone())).await?;
    Ok(volume.name.contains(ASIDE) && observed.is_some_and(|observed| observed.medium == VolumeMedium::Ours))
}

/// No object has the uid 0.
fn of_nobody(id: VolumeId) -> DesiredVolume {
    DesiredVolume { id, uid: Revision(0), size: None }
}
