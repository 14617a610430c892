//! One step of the collector for one record.

use seedbed_host::{
    ContainerMedium, ContainerStep, DesiredContainer, Host, HostError, ObservedVolume, VolumeKind, shut_down,
};
use seedbed_kinds::Resource;
use seedbed_kinds::data::{KeptData, KeptRecord, KeptStage, disposal};
use seedbed_kinds::instance::machine_name;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{Change, ClusterState, Expect, Key, Revision};
use seedbed_plan::kept::collect::{self, KeptUsers};

/// Does what is due for a record, and returns its changes.
///
/// # Errors
/// When the pool fails.
pub async fn advance(
    host: &Host,
    record: &KeptRecord<'_>,
    is_expired: bool,
    state: &ClusterState,
) -> Result<Vec<(Expect, Change)>, HostError> {
    let kept = &record.kept;
    if kept.parts.iter().all(|part| state.get(&StoragePool::key(&part.volume.id.pool)).is_none()) {
        return Ok(record.forget().into());
    }
    let users = KeptUsers::of(kept, state);
    // A second restore of the database may have brought a forgotten object back.
    if kept.is_to_be_collected() && state.get(&kept.object).is_none_or(|object| object.uid != kept.uid) {
        collect_forgotten(host, kept).await?;
    }
    let has_files = set_aside(host, kept, users).await?;
    if kept.stage == KeptStage::Deleting && (has_files || !users.is_leaving) {
        return disposal::destroy(host, kept).await.map(|()| record.forget().into());
    }
    let Some(mut next) = collect::next(kept, users, has_files, is_expired) else { return Ok(Vec::new()) };
    if next.stage == KeptStage::Kept && next.bytes.is_none() {
        next.bytes = measure(host, kept).await;
    }
    if next.stage == KeptStage::Kept
        && let Some(retirement) = &mut next.retirement
        && let Some(part) = kept.parts.first()
    {
        retirement.fulfilled = host.volumes.observe(&kept.volume(part)).await?.map(|volume| volume.fulfilled);
    }
    Ok(vec![record.change_to(&next)])
}

/// Kills the container and removes its configuration, unless a later instance has the name by now.
pub async fn end_container(host: &Host, instance: &Key, uid: Revision) -> Result<(), HostError> {
    let container = DesiredContainer::bare(machine_name(instance), uid);
    if host.containers.observe(&container).await?.is_some_and(|it| it.medium == ContainerMedium::Ours) {
        host.containers.act(&container, &ContainerStep::Kill).await?;
        host.network.reserve(&container.name, &[]).await?;
        host.containers.act(&container, &ContainerStep::Remove).await?;
    }
    Ok(())
}

/// Shuts a forgotten instance down, and sets its root or a forgotten volume aside.
async fn collect_forgotten(host: &Host, kept: &KeptData) -> Result<(), HostError> {
    for part in &kept.parts {
        let container = DesiredContainer::bare(machine_name(&kept.object), kept.uid);
        if part.volume.id.kind == VolumeKind::Container
            && host.containers.observe(&container).await?.is_some_and(|it| it.medium == ContainerMedium::Ours)
        {
            shut_down(host, &container).await?;
            end_container(host, &kept.object, kept.uid).await?;
        }
        disposal::set_aside(host, &part.volume, &kept.volume(part)).await?;
    }
    Ok(())
}

/// Returns whether the files are set aside. After a failover no object is left on this member to do that, so it is done here.
async fn set_aside(host: &Host, kept: &KeptData, users: KeptUsers) -> Result<bool, HostError> {
    let Some((retirement, part)) = kept.retirement.as_ref().zip(kept.parts.first()) else {
        end_container(host, &kept.object, kept.uid).await?;
        for part in &kept.parts {
            disposal::set_aside(host, &part.volume, &kept.volume(part)).await?;
        }
        return Ok(true);
    };
    let has_them = |it: ObservedVolume| match retirement.request {
        // The new files pass through the same place.
        Some(request) => it.is_made && it.fulfilled < request,
        // Snapshots are renamed first, and count by themselves once nothing will follow.
        None => it.is_made || !users.is_leaving,
    };
    Ok(host.volumes.observe(&kept.volume(part)).await?.is_some_and(has_them))
}

async fn measure(host: &Host, kept: &KeptData) -> Option<u64> {
    let mut bytes = 0;
    for part in &kept.parts {
        bytes += host.volumes.measure(&kept.volume(part).id).await.ok()??;
    }
    Some(bytes)
}
