//! Maintenance of members: evacuations and upgrades. [`seedbed_plan::maintenance`] decides, and this commits.

pub mod evacuation;
pub mod evacuator;
pub mod release;
pub mod situation;
pub mod status;
pub mod upgrade;
