//! The restrictions of a project that no single object shows: what instances inherit, and where things are.

use std::collections::BTreeSet;

use super::content::ProjectContent;
use seedbed_kinds::Resource as _;
use seedbed_kinds::backups;
use seedbed_kinds::cluster_group::{ClusterGroup, naming};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::member::Member;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_kinds::tables::restricted::{GROUPS, POOLS, allowed_names, forbidden_in_instance, is_restricted};
use seedbed_model::{ClusterState, Key, MemberName, Object};

const BACKUPS: &str = "restricted.backups";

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
        let outside =
            project.state.get(key).into_iter().flat_map(Object::assigned).map(|(member, _)| member).filter(is_outside);
        found.extend(outside.map(|member| format!("{key}: its project may not use the member {member}: see {GROUPS}")));
    }
    let forbids_backups = is_restricted(&project.config) && project.config.value(BACKUPS) != Some("allow");
    for Object { key, spec, .. } in project.of_kind(StorageVolume::KIND) {
        found.extend(VolumeName::of(key).and_then(|name| in_pool(key, name.pool)));
        if forbids_backups && spec.config().value(backups::TARGET).is_some() {
            found.insert(format!("{key}: its project may not make backups: see {BACKUPS}"));
        }
    }
    found
}

fn groups_of(member: &MemberName, state: &ClusterState) -> BTreeSet<String> {
    let record: Member = state.get(&Key::member(member)).and_then(|it| it.spec.read().ok()).unwrap_or_default();
    record.groups_or_default().into_iter().chain(naming(state.of_kind(ClusterGroup::KIND), member)).collect()
}
