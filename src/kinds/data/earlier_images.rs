//! Finds the image that a root comes from while a rebuild is open.
//!
//! The spec of an instance names the new image from the entry that requests a rebuild. If the root is set aside or the request
//! is cancelled before its member has fulfilled it, the spec is wrong. So the order of a request records the image before it,
//! and the last request that the root has fulfilled tells which one is true. The collector stores that request in a record of
//! kept data. An instance whose request is cancelled is *unsettled* until its member has read it from the root.

use super::fields::last_overwrite;
use super::root_image::{EarlierImage, RootImage};
use super::state::DataState;
use crate::directives::IMAGE;
use crate::follow_up::InstanceTurn;
use seedbed_model::{Object, Placement, Revision, Spec};

/// The images that a root may still have once a `request` has given its object the spec `next`, the oldest first.
pub fn before(request: Revision, object: &Object, next: &Spec) -> Vec<EarlierImage> {
    let mut images = unconfirmed(object);
    if object.spec.text(IMAGE) != next.text(IMAGE) {
        let turn = InstanceTurn::of(&object.spec).filter(|turn| turn.rebuild.is_some());
        let declared = turn.map(|turn| turn.earlier_image.unwrap_or_else(|| object.spec.text(IMAGE).to_owned()));
        images.push(EarlierImage { request, over: object.version(), image: RootImage::of(&object.spec), declared });
    }
    images
}

/// Whether the root of an instance may be from another image than its spec says.
pub fn is_uncertain(instance: &Object) -> bool {
    !unconfirmed(instance).is_empty()
}

/// Marks `spec` as unsettled if the image of the `instance` is uncertain. `spec` takes the place of its own, without its requests.
pub fn unsettle(spec: &mut Spec, instance: &Object) {
    let earlier_images = unconfirmed(instance);
    DataState::edit(spec, |data| {
        if let Some(order) = &mut data.disposal {
            order.is_cancelled = !earlier_images.is_empty();
            order.earlier_images = earlier_images;
        }
    });
}

/// Whether the member of an instance has yet to find out the image of its root.
pub fn is_unsettled(spec: &Spec) -> bool {
    DataState::of(spec).is_unsettled()
}

/// The instance with the image of a root that has `fulfilled` the requests up to this one. If that is an earlier image, its
/// last declaration names it too, so that its manifest plans the rebuild again.
pub fn settled(instance: &Object, fulfilled: Revision) -> Object {
    let mut open = recorded(&instance.spec);
    open.retain(|earlier| earlier.request > fulfilled);
    let mut settled = instance.clone();
    if let Some(first) = open.first() {
        settled.spec = first.image.in_spec_of(instance);
    }
    if let Some(name) = open.into_iter().find_map(|earlier| earlier.declared) {
        match InstanceTurn::of(&settled.spec).filter(|turn| turn.rebuild.is_some()) {
            Some(turn) => InstanceTurn { earlier_image: Some(name), ..turn }.write(&mut settled.spec),
            None => declare(&mut settled, name),
        }
    }
    DataState::edit(&mut settled.spec, |data| {
        if let Some(order) = &mut data.disposal {
            order.is_cancelled = false;
            order.earlier_images.clear();
        }
    });
    settled
}

/// The instance as it was declared before the rebuild that waits for its turn, if there is one.
pub fn before_turn(mut instance: Object) -> Object {
    if let Some(turn) = InstanceTurn::of(&instance.spec).filter(|turn| turn.rebuild.is_some()) {
        let name = turn.earlier_image.unwrap_or_else(|| instance.spec.text(IMAGE).to_owned());
        declare(&mut instance, name);
    }
    instance
}

fn declare(instance: &mut Object, image: String) {
    if let Some(applied) = &mut instance.applied {
        applied.0.insert(IMAGE.to_owned(), image.into());
    }
}

/// The earlier images whose replacement the member of an object has not reported, the oldest first.
fn unconfirmed(object: &Object) -> Vec<EarlierImage> {
    let is_reported = |earlier: &EarlierImage| {
        let is_later = |placement: &Placement| placement.applied_generation > earlier.over.generation;
        object.has_arrived() || earlier.over.uid == object.uid && object.placements.values().any(is_later)
    };
    let mut images = recorded(&object.spec);
    if !is_unsettled(&object.spec) {
        images.retain(|earlier| !is_reported(earlier));
    }
    images
}

/// An order outlasts its request, and says nothing of the root once that request is gone.
fn recorded(spec: &Spec) -> Vec<EarlierImage> {
    let order = DataState::of(spec).disposal;
    let current = order.filter(|order| order.is_cancelled || Some(order.request) == last_overwrite(spec));
    current.map(|order| order.earlier_images).unwrap_or_default()
}
