//! Time as an argument: the simulator runs production code with a clock of its own.

use seedbed_model::Timestamp;

/// A clock that tells the time of day.
pub trait Clock: Send + Sync {
    /// The current time.
    fn now(&self) -> Timestamp;
}
