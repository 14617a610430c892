//! The database roles: which members vote, which stand by to replace a voter, and which should not lead.

mod candidate;
mod standbys;
mod voters;

pub use candidate::{Candidate, RoleLimits};
pub use standbys::standbys;
pub use voters::{better_leader, resigned, voters};
