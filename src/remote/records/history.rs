//! The past applies on a server. They name the changed keys, and have no values.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use seedbed_kinds::records::history::{ApplyRecord, NAMED_MAX};
use seedbed_model::{Key, Revision, Timestamp};
use seedbed_plan::{AppliedChange, FieldChange, PlannedChange};

/// The applies that are kept. Every command reads them all, as part of the inventory.
pub const APPLIES_MAX: usize = 20;
/// The objects that one apply names. The others are only counted.
const CHANGES_MAX: usize = 50;
/// The keys that are named for one object.
const FIELDS_MAX: usize = 10;

/// One apply.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PastApply {
    pub revision: Revision,
    at: Timestamp,
    by: String,
    reason: String,
    /// Whether it has ended halfway. Only the changes that were made are listed.
    has_failed: bool,
    counts: BTreeMap<String, usize>,
    changes: Vec<PastChange>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct PastChange {
    key: String,
    action: String,
    fields: Vec<String>,
}

impl PastApply {
    pub fn new(
        revision: Revision,
        (at, by, reason): (Timestamp, &str, &str),
        done: &[&PlannedChange],
        has_failed: bool,
    ) -> Self {
        let mut counts = BTreeMap::new();
        done.iter().for_each(|change| *counts.entry(change.action.word()).or_default() += 1);
        let past = |change: &&PlannedChange| {
            let own =
                change.members.iter().flat_map(|row| row.fields.iter().map(|it| format!("{} {}", row.member, it.path)));
            let fields = change.fields.iter().map(|field| field.path.clone()).chain(own).take(FIELDS_MAX).collect();
            PastChange { key: change.key.to_string(), action: change.action.word(), fields }
        };
        let changes = done.iter().take(CHANGES_MAX).map(past).collect();
        Self { revision, at, by: by.to_owned(), reason: reason.to_owned(), has_failed, counts, changes }
    }

    /// The apply as the API of a Seedbed cluster shows one.
    pub fn view(&self) -> Value {
        let change = |past: &PastChange| {
            let field = |path: &String| FieldChange {
                path: path.clone(),
                before: None,
                after: None,
                secret: true,
                computed: false,
            };
            let (action, fields) = (past.action.clone(), past.fields.iter().map(field).collect());
            Some(AppliedChange { key: past.key.parse().ok()?, action, fields, members: Vec::new() })
        };
        let changes: Vec<AppliedChange> = self.changes.iter().filter_map(change).collect();
        let objects: Vec<&Key> = changes.iter().take(NAMED_MAX).map(|change| &change.key).collect();
        let summary = ApplyRecord { counts: self.counts.clone(), ..ApplyRecord::default() }.summary();
        let at = jiff::Timestamp::from_millisecond(self.at.0).unwrap_or_default().to_string();
        json!({
            "revision": self.revision, "at": at, "by": self.by, "why": if self.has_failed { "failed" } else { "" },
            "reason": self.reason, "summary": summary, "counts": self.counts, "objects": objects, "changes": changes,
        })
    }
}
