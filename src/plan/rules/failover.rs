//! Tells in the plan what would keep an instance from failing over.

use super::effective;
use crate::overlay::Overlay;
use seedbed_kinds::follow_up::FollowUp;
use seedbed_kinds::replication::{MEMBERS, ReplicationSettings};
use seedbed_kinds::standby::InstanceFiles;
use seedbed_model::{Change, ClusterState, Code, Finding, Severity, Spec};

/// A note for each instance that these changes reach, and that no standby could take over afterwards.
pub fn notes(changes: &[&Change], state: &ClusterState) -> Vec<Finding> {
    let names_members = |spec: &Spec| spec.0.get("config").is_some_and(|config| config.get(MEMBERS).is_some());
    let is_declared = changes.iter().any(|it| matches!(it, Change::Put(put) if names_members(&put.spec)));
    if !is_declared && !state.objects.values().any(|it| names_members(&it.spec)) {
        return Vec::new();
    }
    let (reached, after) = (effective::reached(changes, state), Overlay::after(state, changes.iter().copied()));
    let all = InstanceFiles::all(after.state());
    let note = |it: &InstanceFiles<'_>| {
        let standbys =
            ReplicationSettings::of(&it.expanded.config)?.members.into_iter().filter(|name| name != it.member);
        let obstacles: Option<Vec<_>> =
            standbys.map(|name| it.obstacle_after_crash(&name, &all, after.state())).collect();
        let text = format!("{} could not fail over: {}", it.instance.key, obstacles?.first()?);
        Some(Finding { severity: Severity::Note, ..Code::CannotStart.warning(text) })
    };
    // A move passes through states that are no obstacle once it has ended.
    let is_at_rest = |it: &&InstanceFiles<'_>| it.volumes.iter().all(|volume| FollowUp::of(&volume.spec).is_none());
    all.iter().filter(|it| reached.contains(&it.instance.key)).filter(is_at_rest).filter_map(note).collect()
}
