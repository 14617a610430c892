//! Rollouts: the order in which members take up the changes of a plan.

pub mod arrange;
pub mod canary;
pub mod commit_confirm;
mod earlier;
pub mod interrupted;
pub(super) mod parts;
pub mod planned_waves;
pub mod progress;
pub mod trial;
pub mod turns;
pub mod verdict;
pub mod witnesses;
