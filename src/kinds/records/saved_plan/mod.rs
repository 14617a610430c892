//! Saved plans: a reviewed plan that can be applied once and exactly as shown. These are internal records of the
//! cluster.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use seedbed_model::{Change, Expect, Key, Timestamp};

/// The number of saved plans.
pub const PLANS_MAX: usize = 50;
/// The default lifetime of a plan, in milliseconds.
pub const EXPIRES_MS: u64 = 3_600_000;

/// One plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SavedPlan {
    /// The heading, such as the name of the file.
    pub title: String,
    /// The user that saved the plan.
    pub by: String,
    /// When it was saved.
    pub created_at: Timestamp,
    /// When it expires.
    pub expires_at: Timestamp,
    /// The plan as it is shown, without secrets.
    pub plan: Value,
    /// The write that applies the plan; `None` once it was applied.
    pub work: Option<SavedWork>,
    /// Who has applied the plan, and when.
    pub used: Option<Used>,
}

/// The write of a plan. Contains values, secrets included.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedWork {
    /// The preconditions.
    pub expect: Vec<Expect>,
    /// The changes.
    pub changes: Vec<Change>,
}

/// The apply of a saved plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Used {
    /// The time.
    pub at: Timestamp,
    /// The user.
    pub by: String,
}

// Values may be secrets.
impl std::fmt::Debug for SavedWork {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "SavedWork({} changes)", self.changes.len())
    }
}

impl SavedPlan {
    /// The kind of these records.
    pub const KIND: &'static str = "saved-plan";

    /// The key of the record with this name.
    pub fn key(name: &str) -> Key {
        Key::new(Self::KIND, name)
    }

    /// The status: `good`, `used` or `expired`.
    pub fn state(&self, now: Timestamp) -> &'static str {
        match &self.used {
            Some(_) => "used",
            None if self.expires_at <= now => "expired",
            None => "good",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_is_good_until_it_is_used_or_its_time_is_over() {
        let plan = SavedPlan { expires_at: Timestamp(10), ..SavedPlan::default() };
        assert_eq!((plan.state(Timestamp(9)), plan.state(Timestamp(10))), ("good", "expired"));
        let used = SavedPlan { used: Some(Used { at: Timestamp(5), by: "unix:0".to_owned() }), ..plan };
        assert_eq!(used.state(Timestamp(20)), "used");
    }
}
