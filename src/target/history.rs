//! The past applies of a target, in the one form that the API and `seedbed history` show.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::error::TargetFuture;
use super::objects::SecretsInPlan;
use seedbed_model::{Key, Revision};
use seedbed_plan::AppliedChange;

/// One apply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryEntry {
    /// Its revision.
    pub revision: Revision,
    /// Its time, as in RFC 3339.
    pub at: String,
    /// The user, the certificate or the source.
    pub by: String,
    /// What it was, unless it was the complete apply of manifests.
    pub why: String,
    /// The reason that the user gave.
    pub reason: String,
    /// The changes in short: `2 created, 1 changed`.
    pub summary: String,
    /// The number of objects by action.
    pub counts: BTreeMap<String, usize>,
    /// The first changed objects.
    pub objects: Vec<Key>,
    /// `None` if the target records a repair like any other apply.
    #[serde(flatten)]
    pub repair: Option<RepairFacts>,
    /// Its changes. A list of applies may lack them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changes: Option<Vec<AppliedChange>>,
    /// Whether it has undone other applies.
    #[serde(skip)]
    pub is_rollback: bool,
}

/// Whether an apply was a repair.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RepairFacts {
    /// Whether it has only brought objects back to their declarations. It has no record to roll back then.
    pub is_repair: bool,
    /// How often it was made.
    pub times: u64,
}

impl HistoryEntry {
    /// See [`RepairFacts::is_repair`].
    pub fn is_repair(&self) -> bool {
        self.repair.is_some_and(|repair| repair.is_repair)
    }
}

/// The history of a target.
pub trait TargetHistory {
    /// The past applies, newest first.
    fn history(&self) -> TargetFuture<'_, Vec<HistoryEntry>>;

    /// One of them with its changes. A revision that the history lacks is refused.
    fn past_apply(&self, revision: Revision, secrets: SecretsInPlan) -> TargetFuture<'_, HistoryEntry>;
}

#[cfg(test)]
mod tests {
    use seedbed_model::decode;
    use serde_json::json;

    use super::*;

    #[test]
    fn an_entry_keeps_the_fields_that_its_target_has_and_gets_no_others() {
        let mut shown = json!({
            "revision": 7, "at": "2026-01-01T00:00:00Z", "by": "unix:0", "why": "", "reason": "", "summary": "1 created",
            "counts": {"create": 1}, "objects": [Key::server()],
        });
        let plain: HistoryEntry = decode::value(&shown).expect("an entry");
        assert_eq!(json!(plain), shown);
        assert!(!plain.is_repair());

        shown["is_repair"] = json!(true);
        shown["times"] = json!(3);
        shown["changes"] = json!([]);
        let repair: HistoryEntry = decode::value(&shown).expect("an entry");
        assert_eq!(json!(repair), shown);
        assert!(repair.is_repair());
    }
}
