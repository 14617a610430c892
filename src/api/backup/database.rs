//! Backups and recoveries of the database, and new addresses of members.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use seedbed_model::{MemberName, Revision, Term};

/// How a backup of the database is restored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RestoreOptions {
    /// The member of the backup whose place a new machine takes.
    pub member: Option<MemberName>,
    /// The address of that machine, unless it is that of the member.
    pub address: Option<String>,
}

/// What a recovery or a restore does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RecoveryReport {
    /// The member whose database holds. After a recovery or a restore it votes alone.
    pub member: MemberName,
    /// The revision that the cluster goes on from.
    pub revision: Revision,
    /// What is lost, or may be, in sentences.
    pub losses: Vec<String>,
    /// What else happens, in sentences.
    pub effects: Vec<String>,
}

/// The history that a member is in, as it tells another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EpochStatus {
    /// Grows with each recovery and restore.
    pub epoch: u64,
    /// The last entry of its log.
    pub last_index: u64,
    /// The term of that entry.
    pub last_term: Term,
    /// Whether it follows a leader, or is one.
    pub has_leader: bool,
    /// Whether it knows the caller as a member.
    pub is_member: bool,
}

/// A new address of a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberAddressPut {
    /// `HOST:PORT`.
    pub address: String,
}
