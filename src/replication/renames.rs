//! Lets replicas follow their instances and volumes through renames and moves.

use crate::standby::files::{SnapshotSet, path_of};
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_host::{DesiredVolume, Host, VolumeId};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data;
use seedbed_kinds::instance::machine_name;
use seedbed_kinds::replication::{ReplicatedPart, ReplicationSettings};
use seedbed_kinds::standby::InstanceFiles;
use seedbed_model::{ClusterState, Object};
use seedbed_service::machine::failed;
use std::collections::BTreeSet;

/// Gives the pieces and the sets on this member to the objects that have their data now.
pub async fn follow(service: &ReplicationService, state: &ClusterState) -> Result<(), ApiError> {
    let (host, _held) = (&service.server.host, service.lock_names().await);
    let mut all = InstanceFiles::all(state);
    all.retain(|it| ReplicationSettings::of(&it.expanded.config).is_some());
    let in_use: BTreeSet<VolumeId> =
        all.iter().filter_map(InstanceFiles::parts).flatten().map(|it| it.volume.id).collect();
    for files in all.iter().filter(|it| !it.instance.is_moving()) {
        let parts =
            files.parts().unwrap_or_default().into_iter().filter(|it| host.replicas.supports(&it.volume.id.pool));
        let renames: Vec<_> = parts.filter_map(|part| Some((earlier(&part, state)?, part))).collect();
        for (old, new) in renames.iter().filter(|(old, _)| !in_use.contains(&old.volume.id)) {
            if !host.replicas.pieces(&old.volume.id).await.map_err(failed)?.is_empty() {
                host.replicas.rename(&old.volume.id, &new.volume.id).await.map_err(failed)?;
            }
        }
        rename_set(host, files.instance, &renames).await?;
    }
    Ok(())
}

/// A part before its last rename or move, if it was in the same pool.
pub fn earlier(part: &ReplicatedPart, state: &ClusterState) -> Option<ReplicatedPart> {
    let data::Predecessor { key, uid } =
        data::predecessors(state.get(&part.key)?).pop().filter(|it| it.key != part.key)?;
    let id = VolumeName::of(&key)
        .map_or_else(|| VolumeId { name: machine_name(&key), ..part.volume.id.clone() }, |it| it.id(&key.project));
    (id.pool == part.volume.id.pool).then_some(ReplicatedPart { key, volume: DesiredVolume { id, uid, size: None } })
}

/// Stores the set of an instance under the new names, if all of its pieces are there.
async fn rename_set(
    host: &Host,
    instance: &Object,
    renames: &[(ReplicatedPart, ReplicatedPart)],
) -> Result<(), ApiError> {
    let path = path_of(host, &instance.key, instance.uid);
    let old_path =
        renames.iter().find(|(_, new)| new.key == instance.key).map(|(old, _)| path_of(host, &old.key, old.volume.uid));
    let Some((stored, as_of)) = SnapshotSet::at(&path).or_else(|| SnapshotSet::at(&old_path?)) else { return Ok(()) };
    let mut set = stored.clone();
    for (part, content) in &mut set.parts {
        let Some((_, new)) = renames.iter().find(|(old, _)| old == part) else { continue };
        if !content.pieces().is_subset(&host.replicas.pieces(&new.volume.id).await.map_err(failed)?) {
            return Ok(());
        }
        part.clone_from(new);
    }
    if set == stored { Ok(()) } else { set.save(&path, as_of) }
}
