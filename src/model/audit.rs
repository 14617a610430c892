//! The audit log: for each entry of the Raft log who changed which objects and from where, without any value.
//!
//! An entry is stored as the JSON text of an [`AuditEntry`], and the hash chain covers that text. Members of different
//! versions must write the same bytes for the same command, so the fields never change their names or their order.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::number::{Revision, Timestamp};

/// The origin of a write, in addition to the user that made it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Origin {
    /// The other end of the client's connection.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub address: String,
    /// The member that received the request, when it forwarded the request and vouches for the user.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub via: String,
    /// The GitOps source that declared the change.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub source: String,
    /// The commit of that source, or the digest of its files.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub revision: String,
}

/// One entry of the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuditEntry {
    /// When the proposer made the command.
    pub at: Timestamp,
    /// The user that made the write, as in [`Write::by`](super::Write::by); `reconciler` for drift that members found
    /// or repaired.
    pub by: String,
    /// The origin of the write, where it is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Origin>,
    /// The changes, in the order of the objects.
    pub what: Vec<AuditedChange>,
}

/// One change of one object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditedChange {
    /// The kind of change.
    pub did: AuditedAction,
    /// The object, as a [`Key`](super::Key) is written.
    pub key: String,
    /// The member whose host was changed or has drifted; empty for a change of the object itself.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub member: String,
    /// The paths that changed; none for a creation or a removal, which concern all of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<String>,
}

/// The kinds of changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AuditedAction {
    /// The object was defined on one member or more and is not created yet, or its definition was changed.
    Define,
    /// The object was created: stored, or created from its definition.
    Create,
    /// The object was changed.
    Change,
    /// The object was removed, or its removal has started.
    Delete,
    /// A member found drift: its host differs from what the member had set up.
    Drifted,
    /// A member repaired drift.
    Healed,
    /// Drift went away without a repair by the member.
    Cleared,
}

/// An audit entry with its place in the hash chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainedEntry {
    /// The index of the entry in the Raft log.
    pub revision: Revision,
    /// The audit entry itself.
    pub entry: AuditEntry,
    /// The hash of this entry and of all earlier ones, in hexadecimal.
    pub hash: String,
}

/// The result of verifying one member's part of the hash chain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditCheck {
    /// The last entry of the Raft log that the member has applied.
    pub applied: Revision,
    /// The number of audit entries that the member keeps.
    pub entries: u64,
    /// The oldest entry; 0 when there is none.
    pub first: Revision,
    /// The newest entry; 0 when there is none.
    pub last: Revision,
    /// The hash of the newest entry.
    pub head: String,
    /// The oldest entry that was altered after it had been written.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broken: Option<BrokenEntry>,
    /// The hash over the entries within the requested bounds alone. It makes members comparable that keep more or fewer
    /// entries.
    pub digest: String,
    /// The number of entries within those bounds.
    pub compared: u64,
}

/// An entry that was altered after it had been written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BrokenEntry {
    /// The index of the entry.
    pub revision: Revision,
    /// What is wrong with the entry.
    pub why: String,
}

impl AuditedAction {
    /// The name of the action in data and on screens.
    pub fn word(self) -> &'static str {
        match self {
            Self::Define => "define",
            Self::Create => "create",
            Self::Change => "change",
            Self::Delete => "delete",
            Self::Drifted => "drifted",
            Self::Healed => "healed",
            Self::Cleared => "cleared",
        }
    }
}

impl fmt::Display for AuditedAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.word())
    }
}
