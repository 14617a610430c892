//! The routes for other members.

pub mod events;
pub mod host_check;
pub mod images;
pub mod instances;
pub mod join;
pub mod liveness;
pub mod raft;
pub mod resign;
pub mod volumes;
