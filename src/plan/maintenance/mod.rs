//! Maintenance of members: evacuations and rolling restarts, as state machines over their records.
//!
//! Each step is one log entry that changes a record together with what it speaks of. So any member can take the next
//! step, whoever has crashed after the last one.

mod destination;
mod evacuation;
pub(super) mod held;
mod relocation;
mod rolling_restart;
mod situation;

pub use evacuation::{due_switchover, evacuate, next_step, restore};
pub use relocation::EvacuationStep;
pub use rolling_restart::{RestartStep, next_restart_step};
pub use situation::Situation;
