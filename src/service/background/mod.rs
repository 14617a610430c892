//! Background loops. A loop is one round of work and a schedule. The driver owns the timers, the backoff and the cancellation, and
//! keeps a status of each loop for `seedbed doctor` and the metrics.

mod driver;
mod schedule;
pub mod status;

use std::sync::Arc;

use super::replica::LocalMember;
use super::server::Server;

pub use driver::{BackgroundLoop, LoopDriver};
pub use schedule::{NextRound, Schedule};

/// What the loops of a member work with.
#[derive(Clone)]
pub struct LoopContext {
    /// The daemon.
    pub server: Arc<Server>,
    /// The member and its store. The loops end before either is replaced.
    pub node: Arc<LocalMember>,
}
