//! Finds the image that a kept root comes from.
//!
//! The spec of an instance names the new image from the entry that requests a rebuild. If the root is set aside before its
//! member has fulfilled that request, the spec is wrong about it. So the order of a request records the image before it, and
//! a record of kept data has the last request that its files have fulfilled.

use super::fields::last_overwrite;
use super::root_image::{EarlierImage, RootImage};
use super::state::DataState;
use crate::directives::IMAGE;
use seedbed_model::{Object, Placement, Revision, Spec};

/// The images that a root may still have once a `request` has given its object the spec `next`, the oldest first.
pub fn before(request: Revision, object: &Object, next: &Spec) -> Vec<EarlierImage> {
    let mut images = unconfirmed(object);
    if object.spec.text(IMAGE) != next.text(IMAGE) {
        images.push(EarlierImage { request, over: object.version(), image: RootImage::of(&object.spec) });
    }
    images
}

/// The earlier images whose replacement the member of an object has not reported, the oldest first.
pub fn unconfirmed(object: &Object) -> Vec<EarlierImage> {
    let is_reported = |earlier: &EarlierImage| {
        let is_later = |placement: &Placement| placement.applied_generation > earlier.over.generation;
        object.has_arrived() || earlier.over.uid == object.uid && object.placements.values().any(is_later)
    };
    recorded(&object.spec).into_iter().filter(|earlier| !is_reported(earlier)).collect()
}

/// The image of a root that has `fulfilled` the requests up to this one; `None` if the spec names it.
pub(super) fn of_root(spec: &Spec, fulfilled: Revision) -> Option<RootImage> {
    let first_open = recorded(spec).into_iter().find(|earlier| earlier.request > fulfilled)?;
    Some(first_open.image).filter(|image| !image.is_named_by(spec))
}

/// An order outlasts its request, which may have been cancelled.
fn recorded(spec: &Spec) -> Vec<EarlierImage> {
    let order = DataState::of(spec).disposal;
    let current = order.filter(|order| Some(order.request) == last_overwrite(spec));
    current.map(|order| order.earlier_images).unwrap_or_default()
}
