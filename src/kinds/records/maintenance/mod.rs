//! The records of maintenance. They name members by id, which a rename does not change.

mod evacuation;
mod finalization;
mod rolling_restart;

pub use evacuation::{Displaced, Evacuation, EvacuationPhase, Relocation, RelocationStage};
pub use finalization::Finalization;
pub use rolling_restart::{RollingRestart, Turn, TurnStage};
