//! What a member does as a standby: it fetches increments, promises not to take over, and takes over.

pub mod claims;
pub mod files;
pub mod readiness;
pub mod reports;
pub mod rounds;
