//! The status on a terminal. Its facts are those of [`crate::status`].

mod render;

pub use crate::status::{DisplayTime, Row, Skew, State, StatusNotice, StatusView, rfc3339, spoken};

#[cfg(test)]
mod tests;
