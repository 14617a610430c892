//! Images on this member: where they come from, and when their files go.

mod catalog;
mod source;
mod unused;
mod upkeep;

pub use catalog::ClusterImages;
pub use source::OtherMembers;
pub use unused::UnusedImages;
pub use upkeep::{ImageUpdates, ImageUpkeep};

/// In whose name the cluster changes its images by itself.
const BY: &str = "reconciler";
