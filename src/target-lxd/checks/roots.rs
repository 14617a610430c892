//! Root disks that a change would remove, or put into another pool without moving their files.

use super::reached::{ReachedInstances, whole};
use crate::moves::MoveTarget;
use crate::planned::writes;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::{InstanceSpec, effective};
use seedbed_kinds::profile::Profile;
use seedbed_model::{ClusterState, Code, Finding, Key, Object};
use seedbed_plan::{Plan, PlannedChange};

/// The errors that need no server, for a plan against a base. `is_known` says whether the manifests declare a profile.
pub fn lost_roots(plan: &Plan, state: &ClusterState, is_known: &dyn Fn(&Key) -> bool) -> Vec<Finding> {
    let writes = writes(plan);
    let Some(reached) = ReachedInstances::of(plan, &writes, state) else { return Vec::new() };
    // Any other profile may have a root disk.
    let has_known_profiles = |instance: &Object| {
        let Ok(spec) = instance.spec.read::<InstanceSpec>() else { return false };
        let key_of = |name: &String| effective(&Key::in_project(Profile::KIND, &instance.key.project, name), state);
        spec.profiles.iter().map(key_of).all(|key| is_known(&key))
    };
    reached.findings(|instance| {
        if !instance.stored.into_iter().chain(instance.after).all(has_known_profiles) {
            return None;
        }
        refusal(instance.change, (instance.stored?, state), (instance.after, &reached.after))
    })
}

/// `instance` is `None` for one that is deleted.
pub(super) fn refusal(
    change: Option<&PlannedChange>,
    (stored, state): (&Object, &ClusterState),
    (instance, after): (Option<&Object>, &ClusterState),
) -> Option<Finding> {
    if change.is_some_and(|change| MoveTarget::of(change, stored).pool.is_some()) {
        return None;
    }
    let pool = |it: &Object, state: &ClusterState| {
        whole(it, state).roots().find_map(|root| root.value("pool")).map(str::to_owned)
    };
    let (key, from) = (&stored.key, pool(stored, state)?);
    let finding = match instance.map_or_else(|| Some(from.clone()), |it| pool(it, after)) {
        Some(to) if to == from => return None,
        Some(to) => Code::CannotStart
            .error(format!("{key} could not start: a root disk cannot move to `{to}` from the storage pool `{from}`"))
            .helping(format!("to move it: give the instance a root disk of its own in `{from}`, and change its pool in a second apply")),
        None => Code::CannotStart
            .error(format!("{key} could not start: it would lose its root disk in the storage pool `{from}`"))
            .helping("keep the disk in the instance, or in one of its profiles"),
    };
    Some(finding)
}
