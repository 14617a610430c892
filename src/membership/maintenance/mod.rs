//! Maintenance of members: evacuations and upgrades. [`seedbed_plan::maintenance`] decides, and this commits.

pub mod evacuation;
pub mod evacuator;
pub mod program;
pub mod situation;
pub mod turn;
pub mod upgrade;
