//! The health of members.

mod condition;

pub use condition::{MemberCondition, MemberConditionReason};
