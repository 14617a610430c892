//! Rollouts: the order in which members take up the changes of a plan.

pub mod arrange;
pub mod canary;
mod earlier;
pub mod interrupted;
pub(super) mod parts;
pub mod planned_waves;
pub mod progress;
pub mod turns;
