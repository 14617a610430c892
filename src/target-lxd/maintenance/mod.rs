//! The server's operator comes first. Pure.
//!
//! `evacuation` makes the planner see an evacuated instance as declared, and `postponed` leaves out the changes that need a member
//! which is evacuated or does not answer.

pub mod evacuation;
pub mod postponed;
