//! The restrictions of a project that no single object shows: what instances inherit, and where things are.

use std::collections::BTreeSet;

use super::content::ProjectContent;
use seedbed_kinds::Resource as _;
use seedbed_kinds::cluster_group::{ClusterGroup, naming};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::member::Member;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_kinds::tables::restricted::{GROUPS, POOLS, allowed_names, forbidden_in_instance};
use seedbed_model::{ClusterState, Key, MemberName};

/// Everything in a project that it forbids, one sentence each.
pub fn violated(project: &ProjectContent) -> BTreeSet<String> {
    let mut found = BTreeSet::new();
    let (groups, pools) = (allowed_names(&project.config, GROUPS), allowed_names(&project.config, POOLS));
    let is_outside = |member: &&MemberName| {
        groups.as_ref().is_some_and(|groups| groups.is_disjoint(&groups_of(member, &project.state)))
    };
    let in_pool = |key: &Key, pool: &str| {
        let is_closed = pools.as_ref().is_some_and(|pools| !pools.contains(pool));
        is_closed.then(|| format!("{key}: its project may not use the storage pool {pool}: see {POOLS}"))
    };
    for (key, instance) in project.instances() {
        let instance_type = project.state.get(key).map_or("", |it| it.spec.text("type"));
        let problems = forbidden_in_instance(&project.config, instance_type, &instance.config, &instance.devices);
        found.extend(problems.iter().map(|problem| format!("{key}: {}", problem.message)));
        found.extend(instance.devices.values().filter_map(|device| in_pool(key, device.value("pool")?)));
        let outside = project.members.get(key).into_iter().flatten().filter(is_outside);
        found.extend(outside.map(|member| format!("{key}: its project may not use the member {member}: see {GROUPS}")));
    }
    let volumes = project.of_kind(StorageVolume::KIND);
    found.extend(volumes.filter_map(|volume| in_pool(&volume.key, VolumeName::of(&volume.key)?.pool)));
    found
}

fn groups_of(member: &MemberName, state: &ClusterState) -> BTreeSet<String> {
    let record: Member = state.get(&Key::member(member)).and_then(|it| it.spec.read().ok()).unwrap_or_default();
    record.groups_or_default().into_iter().chain(naming(state.of_kind(ClusterGroup::KIND), member)).collect()
}
