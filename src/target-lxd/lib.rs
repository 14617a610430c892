//! An existing LXD or Incus as a target, through its REST API. Nothing is installed there, and the client keeps only the key of the history.
//!
//! | step | module | from | to |
//! |---|---|---|---|
//! | connect | `known`, `enrol`, `info` | a name | a client, and the product behind it |
//! | validate | `product`, `extensions` | manifests | findings by the rules of that product and version |
//! | read | `snapshot` | the API | its answers |
//! | convert | `mapping`, `state`, `records` | answers, and digests of the last declarations | the state that the planner reads |
//! | plan | `planning`, `maintenance`, `refusals`, `checks`, `restarts` | desired, state, and further answers | a plan |
//! | form | `formation` | members with a `remote` | a bootstrap and joins, before the rest of the plan |
//! | commit | `write` | the plan | API calls under a lock, each announced in a journal; the server is then read and planned again |
//!
//! Only `snapshot`, `checks`, `events`, `formation`, `records` and `write` use the network.

mod checks;
mod drift;
pub mod enrol;
mod events;
pub mod extensions;
mod formation;
pub mod info;
pub mod known;
mod link;
mod maintenance;
mod mapping;
mod moves;
mod omissions;
mod paths;
mod planned;
mod planning;
pub mod product;
mod records;
mod references;
pub mod refusals;
mod restarts;
pub mod snapshot;
pub mod state;
mod target;
mod view;
mod write;

pub use checks::base::complete_against_base;
pub use formation::MemberRemotes;
pub use formation::pins::ClusterPins;
pub use paths::{below_object, of_collection};
pub use target::LxdTarget;

#[cfg(test)]
mod tests;
