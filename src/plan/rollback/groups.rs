//! The objects that can be rolled back only together.

use std::collections::BTreeMap;

use super::follow_data::declared_as;
use super::prior_state::PriorState;
use crate::overlay::Overlay;
use crate::rules::effective::is_instance;
use crate::rules::references;
use crate::succession::with_new_name;
use seedbed_kinds::data;
use seedbed_model::{ClusterState, CollectMap as _, Key, Object, PlacementPolicy, Spec};

/// The [steps](PriorState::steps) in groups. Both keys of a rename are in one group with the objects that used the earlier key:
/// alone, the earlier key would return as a second network or an empty volume. A second profile does no harm, and lets
/// its instances return to it.
pub fn of(past: &PriorState, state: &ClusterState) -> Vec<Vec<Key>> {
    let steps = past.steps(state);
    let mut positions: BTreeMap<Key, usize> = steps.iter().cloned().zip(0..).collect_map();
    let mut groups: Vec<Vec<Key>> = steps.into_iter().map(|key| vec![key]).collect();
    for (one, other) in links(past, state) {
        let Some((&one, &other)) = positions.get(&one).zip(positions.get(&other)) else { continue };
        let (first, second) = (one.min(other), one.max(other));
        let joining = std::mem::take(&mut groups[second]);
        positions.extend(joining.iter().map(|key| (key.clone(), first)));
        groups[first].extend(joining);
    }
    groups.retain(|group| !group.is_empty());
    groups
}

/// Gives up the renames of a group that cannot be rolled back, and returns their present keys. The other objects of the group get
/// the present names, so that the rest of their changes can be rolled back. Renames of instances are given up last, because
/// nothing refers to an instance.
pub fn keep_names(past: &mut PriorState, group: &[Key], state: &ClusterState) -> Vec<Key> {
    let renames = past.renames().filter(|(earlier, last)| group.contains(earlier) && group.contains(last));
    let renames = renames.filter_map(|(earlier, last)| Some((past.object(earlier)??.clone(), last.clone())));
    let (instances, others): (Vec<_>, Vec<_>) = renames.partition(|(_, last)| is_instance(last));
    let kept = if others.is_empty() { instances } else { others };
    for (earlier, last) in &kept {
        past.take(&earlier.key);
        past.drop(last);
        if let Some(now) = state.get(last).filter(|_| is_instance(last)) {
            past.set(declared_as(
                now,
                Object {
                    key: last.clone(),
                    placements: now.placements.clone(),
                    spec: inherited(earlier),
                    ..earlier.clone()
                },
            ));
        }
        for key in group {
            let Some(user) = past.object(key).flatten().cloned() else { continue };
            past.set(with_new_name(user, (earlier, last), state));
        }
    }
    kept.into_iter().map(|(_, last)| last).collect()
}

fn inherited(earlier: &Object) -> Spec {
    let mut spec = earlier.spec.clone();
    data::inherit(&mut spec, earlier);
    spec
}

/// Pairs of an earlier key and a key that belongs to its group.
fn links(past: &PriorState, state: &ClusterState) -> Vec<(Key, Key)> {
    let previous = |key: &Key| past.object(key).flatten();
    let is_on_hosts = |key: &Key| previous(key).is_some_and(|it| it.placement_policy != PlacementPolicy::Record);
    let renames = past.renames().filter(|(earlier, last)| is_on_hosts(earlier) && past.object(last).is_some());
    let mut links: Vec<(Key, Key)> = renames.map(|(earlier, last)| (earlier.clone(), last.clone())).collect();
    if links.is_empty() {
        return links;
    }
    let mut before = Overlay::of(state);
    past.steps(state).iter().filter_map(previous).for_each(|object| before.insert(object.clone()));
    let earlier: Vec<Key> = links.iter().map(|(earlier, _)| earlier.clone()).collect();
    for (earlier, users) in references::users(&earlier, before.state()) {
        links.extend(users.into_iter().filter(|user| previous(user).is_some()).map(|user| (earlier.clone(), user)));
    }
    links
}
