//! What a restore does to the objects of a cluster, in sentences. Pure.

use seedbed_kinds as kinds;
use seedbed_model::{ClusterState, Object};

/// A sentence names at most so many objects.
const NAMED_MAX: usize = 20;

/// How `restored` differs from `present`.
pub fn differences(present: &ClusterState, restored: &ClusterState) -> Vec<String> {
    let is_changed = |now: &Object| same(restored, now).is_some_and(|then| then.spec != now.spec);
    let sentences = [
        sentence("Forgotten", present, |now| same(restored, now).is_none()),
        sentence("Set back", present, is_changed),
        sentence("Restored, without files that were deleted and not kept", restored, |then| {
            same(present, then).is_none()
        }),
    ];
    sentences.into_iter().flatten().collect()
}

/// What a member loses that gives up its `own` state for that of the `cluster`.
pub fn divergence(own: &ClusterState, cluster: &ClusterState) -> Vec<String> {
    let is_changed = |here: &Object| same(cluster, here).is_some_and(|there| there.spec != here.spec);
    let files = "The files on this member of images and snapshots that the cluster does not know, and of backups of \
                 instances and volumes that it does not know: they are deleted. Copy first what you need.";
    let sentences = [
        sentence("Known only here", own, |here| same(cluster, here).is_none()),
        sentence("Different here", own, is_changed),
        Some(files.to_owned()),
    ];
    sentences.into_iter().flatten().collect()
}

fn same<'a>(state: &'a ClusterState, object: &Object) -> Option<&'a Object> {
    state.get(&object.key).filter(|it| it.uid == object.uid)
}

fn sentence(what: &str, state: &ClusterState, is_meant: impl Fn(&Object) -> bool) -> Option<String> {
    let meant = state.objects.values().filter(|object| kinds::of(&object.key).is_some() && is_meant(object));
    let mut names: Vec<String> = meant.map(|object| object.key.to_string()).collect();
    if names.len() > NAMED_MAX {
        let more = names.split_off(NAMED_MAX).len();
        names.push(format!("and {more} more"));
    }
    (!names.is_empty()).then(|| format!("{what}: {}.", names.join(", ")))
}
