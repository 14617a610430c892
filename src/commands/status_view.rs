//! The status on a terminal. Its facts are those of [`seedbed_status`].

pub mod copies;
mod drift;
mod render;
pub mod standing;

pub use drift::{add_uncompared, drift_lines, say_uncompared};
pub use render::{COLUMNS_MAX, RenderStatus, share};
pub use seedbed_status::{
    DisplayTime, Row, RowState, RowStates, Skew, State, StatusNotice, StatusView, rfc3339, spoken,
};

#[cfg(test)]
mod tests;
