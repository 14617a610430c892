//! The history of applies: internal records of the cluster, each written in the same log entry as the changes.
//!
//! Each apply has two records: a small one for lists, and one with the previous objects, which is read only for a
//! rollback. Their number and size are bounded, and the oldest ones are deleted first.

mod rollback_cause;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use rollback_cause::RollbackCause;
pub use seedbed_model::PriorObject;
use seedbed_model::{Key, Revision, Timestamp, is_printable};

/// The number of applies in the history.
pub const RECORDS_MAX: usize = 50;
/// The number of objects that a record lists by name. It is small because the lists are read at every apply.
pub const NAMED_MAX: usize = 3;
/// The total size of the previous objects in all records, in bytes. The newest apply may exceed it.
pub const BYTES_MAX: usize = 16 << 20;

/// The length of a reason, in characters. All records are read at every apply.
pub const REASON_CHARS_MAX: usize = 200;

/// One apply. Its revision is the record's [`uid`](Object::uid).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ApplyRecord {
    /// The time of the apply.
    pub at: Timestamp,
    /// The user: `unix:0`, a certificate's fingerprint, `source:NAME`.
    pub by: String,
    /// What it was, when it was not the apply of a manifest: `back to revision 12`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub why: String,
    /// The reason that the user gave.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub reason: String,
    /// The number of objects by action: `create`, `update` and so on.
    pub counts: BTreeMap<String, usize>,
    /// The first changed objects.
    pub named: Vec<Key>,
    /// The size of the record with the previous objects, in bytes.
    pub bytes: usize,
}

/// The objects of one apply as they were before it. The store itself writes this record, see [`Change::Remember`].
///
/// [`Change::Remember`]: seedbed_model::Change::Remember
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PriorObjects {
    /// The objects, in the order of the changes.
    pub objects: Vec<PriorObject>,
}

impl ApplyRecord {
    /// The kind of these records.
    pub const KIND: &'static str = "history";

    /// The key of the record with this name.
    pub fn key(name: &str) -> Key {
        Key::new(Self::KIND, name)
    }

    /// A unique name that sorts by time.
    pub fn name(at: Timestamp, request: &str) -> String {
        let id: String = request.chars().filter(char::is_ascii_alphanumeric).take(12).collect();
        format!("{:013}-{id}", at.0)
    }

    /// The changes in short: `2 created, 1 changed`.
    pub fn summary(&self) -> String {
        const WORDS: [(&[&str], &str); 5] = [
            (&["create"], "created"),
            (&["resume", "retry"], "resumed"),
            (&["update"], "changed"),
            (&["delete"], "deleted"),
            (&["adopt"], "adopted"),
        ];
        let count = |actions: &[&str]| actions.iter().filter_map(|action| self.counts.get(*action)).sum::<usize>();
        let parts = WORDS.iter().map(|(actions, word)| (count(actions), word)).filter(|(count, _)| *count > 0);
        parts.map(|(count, word)| format!("{count} {word}")).collect::<Vec<_>>().join(", ")
    }
}

impl PriorObjects {
    /// The kind of these records.
    pub const KIND: &'static str = "history-before";

    /// The key of the record with this name.
    pub fn key(name: &str) -> Key {
        Key::new(Self::KIND, name)
    }
}

/// A reason without the blanks around it.
///
/// # Errors
/// Why it is no single line of at most [`REASON_CHARS_MAX`] characters.
pub fn checked_reason(reason: &str) -> Result<&str, String> {
    let reason = reason.trim();
    let length = reason.chars().count();
    if length > REASON_CHARS_MAX {
        return Err(format!("the reason has {length} characters: shorten it to {REASON_CHARS_MAX}"));
    }
    if !reason.chars().all(is_printable) {
        return Err("the reason has a line break or another control character: write it as one line".to_owned());
    }
    Ok(reason)
}

/// The records to delete before one of `bytes` is added: the oldest of `records`, which are in no particular order.
pub fn outdated(records: &[(String, Revision, usize)], bytes: usize) -> Vec<String> {
    let mut newest: Vec<_> = records.iter().collect();
    newest.sort_by_key(|(_, revision, _)| std::cmp::Reverse(*revision));
    let mut sum = bytes;
    let mut kept = 1;
    let mut gone = Vec::new();
    for (name, _, bytes) in newest {
        sum = sum.saturating_add(*bytes);
        if gone.is_empty() && kept < RECORDS_MAX && sum <= BYTES_MAX {
            kept += 1;
        } else {
            gone.push(name.clone());
        }
    }
    gone
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reason_is_one_short_line() {
        assert_eq!(checked_reason(" ticket 42\n"), Ok("ticket 42"));
        assert!(checked_reason(&"ä".repeat(REASON_CHARS_MAX)).is_ok());
        for wrong in [&"a".repeat(REASON_CHARS_MAX + 1), "one\ntwo", "\u{1b}[2K"] {
            assert!(checked_reason(wrong).is_err(), "{wrong:?}");
        }
    }

    fn records(count: u64, bytes: usize) -> Vec<(String, Revision, usize)> {
        (1..=count).map(|number| (format!("r{number}"), Revision(number), bytes)).collect()
    }

    #[test]
    fn the_oldest_records_go_by_number_and_by_size() {
        assert_eq!(outdated(&records(49, 10), 10), [""; 0]);
        assert_eq!(outdated(&records(51, 10), 10), ["r2", "r1"]);
        assert_eq!(outdated(&records(3, BYTES_MAX / 2), 10), ["r2", "r1"]);
        assert_eq!(outdated(&records(1, 10), BYTES_MAX * 2), ["r1"], "the newest one is kept however large it is");
    }

    #[test]
    fn a_summary_counts_what_was_done() {
        let counts = [("create", 2), ("update", 1), ("retry", 1)].map(|(action, count)| (action.to_owned(), count));
        let applied = ApplyRecord { counts: counts.into(), ..ApplyRecord::default() };
        assert_eq!(applied.summary(), "2 created, 1 resumed, 1 changed");
    }

    #[test]
    fn names_sort_in_time() {
        let name = |at| ApplyRecord::name(Timestamp(at), "0f8fad5b-d9cb-469f-a165-70867728950e");
        assert!(name(999) < name(1_000_000));
        assert_eq!(name(7), "0000000000007-0f8fad5bd9cb");
    }
}
