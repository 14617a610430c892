//! The author and the subject of a source's commits. They are a field of the source's status record, which releases that do
//! not know it ignore.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::records::history::REASON_CHARS_MAX;
use seedbed_model::{Spec, Timestamp};

const FIELD: &str = "commits";

/// The name of a commit in a status and in the history: `commit 0123456789ab`.
pub fn commit_name(hash: &str) -> String {
    format!("commit {hash:.12}")
}

/// What a person recognises a commit by.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CommitSummary {
    /// The full hash.
    pub hash: String,
    /// The name of its author, as the commit states it.
    pub author: String,
    /// The first line of its message.
    pub subject: String,
    /// When it was committed.
    pub at: Timestamp,
}

/// Whether the reason of an apply is about the set with this name.
pub fn is_reason_of(reason: &str, name: &str) -> bool {
    reason.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
}

impl CommitSummary {
    /// The reason of its apply, for the history: `commit 0123456789ab by Ann: Add the shop`.
    pub fn reason(&self) -> String {
        let whole = format!("{} by {}: {}", commit_name(&self.hash), self.author, self.subject);
        whole.chars().take(REASON_CHARS_MAX).collect::<String>().trim_end().to_owned()
    }

    /// The summaries in a status record, the one that was read last at the end.
    pub fn stored(record: &Spec) -> Vec<Self> {
        record.0.get(FIELD).and_then(|commits| Vec::deserialize(commits).ok()).unwrap_or_default()
    }

    /// The summaries to keep: that of the commit in force, and that of the commit that was read last.
    pub fn kept(mut stored: Vec<Self>, read: Option<&Self>, in_force: &str) -> Vec<Self> {
        let Some(last) = read.cloned().or_else(|| stored.pop()) else { return stored };
        stored.retain(|it| it.hash == in_force && it.hash != last.hash);
        stored.push(last);
        stored
    }

    /// Adds summaries to a status record.
    pub fn store(all: &[Self], record: &mut Spec) {
        if !all.is_empty() {
            record.0.insert(FIELD.to_owned(), json!(all));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_commit_in_force_and_the_last_one_are_kept() {
        let commits = |hashes: &str| -> Vec<CommitSummary> {
            hashes.chars().map(|hash| CommitSummary { hash: hash.to_string(), ..CommitSummary::default() }).collect()
        };
        for (stored, read, in_force, kept) in [
            ("", "", "", ""),
            ("", "a", "", "a"),
            ("a", "b", "a", "ab"),
            ("ab", "", "a", "ab"),
            ("ab", "c", "a", "ac"),
            ("ab", "b", "b", "b"),
            ("ab", "a", "a", "a"),
        ] {
            assert_eq!(CommitSummary::kept(commits(stored), commits(read).first(), in_force), commits(kept));
        }
    }
}
