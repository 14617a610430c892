//! The impact of a change: interruptions, users, lockouts and offline members.

pub mod consequence;
pub mod effect;
mod host_power;
pub mod left_behind;
pub mod liveness;
pub mod lockout;
pub mod lost_files;
pub mod moves;
mod retention;
