//! The time of a controller is that of its server, whatever the clock of its own machine does.

use std::time::{Duration, Instant};

use seedbed_commands::status_view::DisplayTime;
use seedbed_model::Timestamp;
use seedbed_target::Target;

/// The server's time at one moment.
pub struct ServerClock {
    time: Timestamp,
    read_at: Instant,
}

impl ServerClock {
    /// The local time, until the server has answered.
    pub fn local() -> Self {
        Self { time: DisplayTime::here().after(Duration::ZERO), read_at: Instant::now() }
    }

    /// Asks the server. Without an answer, the clock runs on.
    pub async fn set(&mut self, target: &dyn Target) {
        if let Ok(time) = target.time().await {
            *self = Self { time, read_at: Instant::now() };
        }
    }

    pub fn now(&self) -> Timestamp {
        self.time.after(self.read_at.elapsed())
    }
}
