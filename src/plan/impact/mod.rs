//! The impact of a change: interruptions, users, lockouts and offline members.

pub mod consequence;
pub mod effect;
pub mod liveness;
pub mod lockout;
