//! The status of every object on every member, as a value that `status`, `apply` and the web page show.

pub use seedbed_status::{
    Cell, DEGRADED, DisplayTime, Row, Skew, State, StatusNotice, StatusView, WaveProgress, rfc3339, spoken,
};

/// What is wrong with objects and members, since when, and what to do about it.
pub mod diagnosis {}

/// Times for people.
pub mod time {
    pub use seedbed_status::time::{DisplayTime, Skew, rfc3339, spoken};
}

/// The state of the members during an upgrade.
pub mod upgrade {
    pub use seedbed_status::upgrade::{downgrade_hint, rank, state};
}
