//! The database roles of the members, and how a member gives up its own when it stops.

pub mod assignment;
pub mod quorum;
pub mod shutdown;
