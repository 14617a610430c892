//! This member's part of a rolling restart.

pub mod program;
pub mod turn;
