//! Instances whose rebuild was open before the applies that a rollback undoes.
//!
//! Their earlier state declares one image and has the root of another. The rebuild stands if those applies have left it
//! alone. Otherwise the instance gets its earlier root and the declaration of that, so that its manifest plans the rebuild.

use std::collections::BTreeMap;

use super::prior_state::PriorState;
use seedbed_kinds::data::{DataId, KeptRecord, LossCause, RootImage, earlier_images};
use seedbed_kinds::directives::IMAGE;
use seedbed_kinds::follow_up::{FOLLOW_UP, InstanceTurn};
use seedbed_kinds::records::confirmation::RemainingChange;
use seedbed_model::{ClusterState, Object};

const INTERRUPTED: &str = "its rebuild was interrupted, and it gets the root that it had then; \
                           to complete the rebuild, apply its manifest again";

/// What a rollback makes of an open rebuild, with the earlier state that it aims at.
enum OpenRebuild {
    /// The rebuild has had its turn since.
    Done(Object),
    /// An apply has pruned the instance, or has declared another image.
    Interrupted(Object),
}

/// Corrects these instances in `past`, and returns those whose rebuild is interrupted. `holders` has the present object of each id.
pub fn resolve(
    past: &mut PriorState,
    holders: &BTreeMap<DataId, &Object>,
    state: &ClusterState,
) -> Vec<RemainingChange> {
    let outcome = |was: &Object| {
        let id = DataId::of(was)?;
        match holders.get(&id) {
            Some(now) => of_existing(was, now),
            None => of_pruned(was, &id, state),
        }
    };
    let rebuilds: Vec<OpenRebuild> = past.existing().filter_map(outcome).collect();
    let mut left = Vec::new();
    for rebuild in rebuilds {
        let mut instance = match rebuild {
            OpenRebuild::Done(instance) => instance,
            OpenRebuild::Interrupted(instance) => {
                left.push(RemainingChange { key: instance.key.clone(), why: INTERRUPTED.to_owned() });
                earlier_images::before_turn(instance)
            }
        };
        instance.spec.0.remove(FOLLOW_UP);
        past.set(instance);
    }
    left
}

fn of_existing(was: &Object, now: &Object) -> Option<OpenRebuild> {
    let awaited = InstanceTurn::rebuild_in(&was.spec)?;
    if InstanceTurn::rebuild_in(&now.spec).as_ref() == Some(&awaited) {
        return None;
    }
    let declared = now.applied.as_ref().map_or("", |applied| applied.text(IMAGE));
    if declared == awaited {
        return Some(OpenRebuild::Done(Object { spec: RootImage::of(&now.spec).in_spec_of(was), ..was.clone() }));
    }
    Some(OpenRebuild::Interrupted(was.clone()))
}

fn of_pruned(was: &Object, id: &DataId, state: &ClusterState) -> Option<OpenRebuild> {
    let is_waiting = InstanceTurn::rebuild_in(&was.spec).is_some();
    if !is_waiting && !earlier_images::is_uncertain(was) {
        return None;
    }
    let record = KeptRecord::available(state).find(|record| record.has(id, LossCause::Deleted))?;
    let settled = record.with_image_of_root(was.clone());
    let has_other_root = settled.spec.text(IMAGE) != was.spec.text(IMAGE);
    if is_waiting || has_other_root || record.has_unknown_image(state) {
        return Some(OpenRebuild::Interrupted(settled));
    }
    None
}
