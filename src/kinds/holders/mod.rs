//! Instances and volumes as the holders of data: where it is, what guards it, and how another object takes it over.
//!
//! These questions need the spec and the profiles of an instance, so this module builds on `data` and on `instance`.

pub mod guards;
mod inherit;
mod volume;

pub use inherit::inherit;
pub use volume::{attached_volumes, volume_of};
