//! The routes for other members.

pub mod events;
pub mod host_check;
