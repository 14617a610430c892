//! Whether this member could start the instances whose standby it is.

use crate::standby::files::{self, SnapshotSet};
use crate::state::ReplicationService;
use seedbed_kinds::instance::{InstanceSpec, expand_with};
use seedbed_kinds::profile::is_heritable;
use seedbed_kinds::replication::{ReplicatedPart, Replication, ReplicationPhase};
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::{Resource as _, effective_key_of};
use seedbed_model::{Key, Object, PlacementPhase, PlacementPolicy};

/// The record with what this member knows now.
pub async fn examined(service: &ReplicationService, record: &Replication) -> Replication {
    let (server, standby) = (&service.server, &record.standby);
    let set = SnapshotSet::read(&server.host, record);
    let lacks = |part: &&ReplicatedPart| set.as_ref().is_none_or(|(set, _)| set.content_of(part).is_none());
    let lacking = record.parts.iter().find(lacks).filter(|_| record.phase != ReplicationPhase::Seeding);
    let standby_fault = machine_fault(service, record)
        .await
        .or(lacking.map(|it| format!("the replica on {standby} does not have {} yet", it.key)));
    let clock = service.clocks.lock().get(&(record.instance.clone(), record.uid)).copied();
    let loss = set.map(|(_, as_of)| files::age(&server.host, as_of)).and_then(|age| match record.needs_lease() {
        true => clock?.loss(age, server.host.guard.now()),
        false => server.replica.liveness().is_reachable(&record.active).then_some(age),
    });
    let limit = if record.is_automatic { record.max_loss } else { record.max_loss + record.interval };
    // The time of a power cut is no loss, so the verdict from before it stands until the member is heard again.
    let is_stale = loss.map_or(record.is_stale, |loss| loss > limit);
    Replication { standby_fault, is_stale, ..record.clone() }
}

/// Why this machine could not start the instance, whatever its replica has.
pub async fn machine_fault(service: &ReplicationService, record: &Replication) -> Option<String> {
    let (server, me) = (&service.server, &record.standby);
    if let Err(error) = server.host.containers.check_machine().await {
        return Some(format!("{me} cannot run containers: {}", error.cause));
    }
    let get = |key: &Key| server.replica.store().get(key).ok().flatten();
    let instance = get(&record.instance)?;
    let referred = |object: &Object| {
        Vec::from_iter(
            object.references.iter().filter_map(|key| get(&effective_key_of(key, |key| Ok::<_, ()>(get(key))).ok()?)),
        )
    };
    let direct = referred(&instance);
    for parent in parent_interfaces(&instance, &direct) {
        if server.host.network.link(&parent).await.is_ok_and(|link| link.is_none()) {
            return Some(format!("{me} has no interface `{parent}`, which is the parent of one of its devices"));
        }
    }
    let shared = direct
        .iter()
        .flat_map(referred)
        .chain(direct.clone())
        .filter(|it| it.placement_policy == PlacementPolicy::Everywhere);
    let pools = record.parts.iter().filter_map(|part| get(&StoragePool::key(&part.volume.id.pool)));
    let failing =
        shared.chain(pools).find(|it| it.placements.get(me).is_some_and(|it| it.phase == PlacementPhase::Errored))?.key;
    Some(format!("{failing} fails on {me}"))
}

/// The interfaces of the machine that the devices of an instance name. `referred` has its profiles.
fn parent_interfaces(instance: &Object, referred: &[Object]) -> Vec<String> {
    let Ok(spec) = instance.spec.read::<InstanceSpec>() else { return Vec::new() };
    let profile = |name: &String| referred.iter().find(|object| is_heritable(&object.key) && object.key.name == *name);
    let devices = expand_with(&spec, spec.profiles.iter().filter_map(profile).map(|profile| &profile.spec)).devices;
    let interfaces = devices.values().filter(|device| device.value("type") == Some("nic"));
    interfaces.filter_map(|device| device.value("parent")).map(str::to_owned).collect()
}
