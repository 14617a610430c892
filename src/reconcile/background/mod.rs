//! Background loops. A loop is one round of work and a schedule. The driver owns the timers, the backoff and the cancellation, and
//! keeps a status of each loop for `seedbed doctor` and the metrics.

mod driver;
mod schedule;
mod status;

pub use driver::{BackgroundLoop, LoopDriver};
pub use schedule::{NextRound, Schedule};
pub use status::{LoopStatus, LoopStatuses};
