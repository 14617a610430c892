//! What a daemon reports of its own work: its log, and traces of applies.

pub mod capture;
pub mod log_buffer;
pub mod logs;
mod otlp;
mod rollout;
pub mod traces;
