//! The health of members: what they measure, and the conditions that follow from it.

mod condition;
mod sample;

pub use condition::{MemberCondition, MemberConditionReason, MemberConditions};
pub use sample::{DiskSpace, HealthSample};
