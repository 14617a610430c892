//! The status on a terminal. Its facts are those of [`crate::status`].

mod render;

pub use crate::status::{Moment, Notice, Row, Skew, State, StatusView, rfc3339, spoken};

#[cfg(test)]
mod tests;
