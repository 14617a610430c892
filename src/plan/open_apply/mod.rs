//! Rollouts: the order in which members take up the changes of a plan.

pub mod arrange;
pub mod canary;
pub mod commit_confirm;
mod earlier;
pub mod interrupted;
pub(crate) mod leases;
pub mod next_step;
pub(super) mod parts;
pub mod planned_waves;
pub mod progress;
mod rebuild_keys;
pub mod trial;
pub mod turns;
pub mod verdict;
pub mod witnesses;
