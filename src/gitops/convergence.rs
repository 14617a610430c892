//! The objects that have to converge before the set of a source counts as converged.

use seedbed_api::ObjectsReply;
use seedbed_kinds::profile::is_heritable;
use seedbed_model::{ClusterState, CollectMap as _, Key, Object};
use seedbed_plan::users;
use seedbed_status::StatusView;

/// The objects that the source `name` owns, and the instances that have its profiles.
pub fn awaited_objects(name: &str, all: Vec<Object>) -> Vec<Key> {
    let objects = all.into_iter().map(|object| (object.key.clone(), object)).collect_map();
    let state = ClusterState { objects, ..ClusterState::default() };
    let is_owned = |object: &&Object| object.management.source.as_deref() == Some(name);
    let mut keys: Vec<Key> = state.objects.values().filter(is_owned).map(|object| object.key.clone()).collect();
    let profiles: Vec<Key> = keys.iter().filter(|key| is_heritable(key)).cloned().collect();
    keys.extend(users(&profiles, &state).into_values().flatten());
    keys
}

/// The status of these objects; `None` without any. The forge, the health check and the pages of a source all go by it.
pub fn view_of(name: &str, reply: &ObjectsReply) -> Option<StatusView> {
    let keys = awaited_objects(name, reply.objects.clone());
    (!keys.is_empty()).then(|| StatusView::of(reply, &keys))
}
