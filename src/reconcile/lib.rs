//! The reconcile loops: one on each member brings its host to the stored state, and one on the leader keeps the right
//! voters.
//!
//! Both are level-triggered: the state is their only input, and events only wake them. Decisions are functions without
//! effects (what to do in [`kinds`](seedbed_kinds), in which order in `work_queue`, who votes in `plan::roles`), so
//! that the simulator runs the same code in virtual time.

pub mod background;
mod backoff;
mod countdown;
mod holds;
pub mod inherited;
mod leader;
mod leader_duty;
mod levels;
pub mod loss_check;
mod member;
pub mod migration;

mod after_boot;
mod attempt;
mod attempts;
mod controller;
mod input_watch;
mod lister;
mod member_status;
mod open_applies;
mod pending_joins;
mod reporter;
mod status_update;
mod task;
#[cfg(test)]
mod tests;
mod work_queue;

pub use controller::Controller;
pub use leader::run_leader;
pub use lister::Lister;
pub use member::{Activity, run_member};
pub use member_status::MemberSet;
pub use reporter::UnsentReports;
pub use work_queue::Trigger;
