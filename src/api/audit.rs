//! The types of the audit log.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use seedbed_model::{AuditCheck, AuditEntry, AuditedChange, ChainedEntry, MemberName, Origin, Revision, Timestamp};

/// One entry of `GET /1.0/seedbed/audit`, which lists the newest first.
///
/// `?object=KIND/NAME` and `?since=MILLISECONDS` restrict the list, `?limit=N` takes the newest N of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditRecord {
    /// The index of the entry in the Raft log, which is also the revision of the state after it.
    pub revision: Revision,
    /// The time of the entry, in milliseconds since 1970.
    pub at: Timestamp,
    /// The caller.
    pub by: String,
    /// The address of the client.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub address: String,
    /// The member that has forwarded the request.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub via: String,
    /// The source that declared it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub source: String,
    /// The commit of that source, or the digest of its files.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub source_revision: String,
    /// The changes.
    pub what: Vec<AuditedChange>,
    /// The hash of this entry and the one before it, which forms a chain.
    pub hash: String,
}

impl From<ChainedEntry> for AuditRecord {
    fn from(audited: ChainedEntry) -> Self {
        let ChainedEntry { revision, entry, hash } = audited;
        let AuditEntry { at, by, from, what } = entry;
        let Origin { address, via, source, revision: source_revision } = from.unwrap_or_default();
        Self { revision, at, by, address, via, source, source_revision, what, hash }
    }
}

/// The response of `GET /1.0/seedbed/audit/verify`: every member checks its hash chain, and the chains are compared.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditVerdict {
    /// The result of each member.
    pub members: Vec<AuditOfMember>,
    /// The entries that all members keep, first and last; both 0 when there is none.
    pub compared: (Revision, Revision),
}

/// The result of one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditOfMember {
    /// The member.
    pub member: MemberName,
    /// The result; `None` when the member could not be checked.
    pub check: Option<AuditCheck>,
    /// Why the member could not be checked.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub error: String,
    /// Whether its chain differs from that of the majority.
    pub differs: bool,
    /// The revision that it should have applied, if its chain ends before that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lacks: Option<Revision>,
}

impl AuditVerdict {
    /// Whether all checked chains are intact.
    pub fn is_whole(&self) -> bool {
        let whole = |it: &AuditOfMember| !it.differs && it.lacks.is_none();
        self.members.iter().all(|it| whole(it) && it.check.as_ref().is_none_or(|check| check.broken.is_none()))
    }

    /// Whether all members were checked.
    pub fn is_complete(&self) -> bool {
        self.members.iter().all(|it| it.check.is_some())
    }
}
