//! The keys `boot.autostart*`: whether and when an instance is started with its machine. Pure.

use std::time::Duration;

use super::InstanceSpec;
use super::expand::expand;
use crate::registry::{Local, StartOrder};
use crate::tables::value::read_bool;

/// A delay occupies one of the workers of its member.
const DELAY_MAX: Duration = Duration::from_secs(600);

/// What these keys say.
pub struct Autostart {
    /// Whether it is started; `None` for as it was.
    pub is_on: Option<bool>,
    /// How long the next one waits after its start.
    pub delay: Option<Duration>,
    priority: i64,
}

impl Autostart {
    /// That of an instance with its profiles.
    pub fn of(local: &Local<InstanceSpec>) -> Self {
        let config = expand(&local.spec, &local.inputs).config;
        let delay_s: Option<u64> = config.value("boot.autostart.delay").and_then(|text| text.parse().ok());
        Self {
            is_on: config.value("boot.autostart").and_then(read_bool),
            delay: delay_s.filter(|delay_s| *delay_s > 0).map(|delay_s| Duration::from_secs(delay_s).min(DELAY_MAX)),
            priority: config.value("boot.autostart.priority").and_then(|text| text.parse().ok()).unwrap_or(0),
        }
    }

    /// Its place among the instances of its member.
    pub fn order(&self) -> StartOrder {
        StartOrder { priority: self.priority, is_awaited: self.delay.is_some() }
    }
}
