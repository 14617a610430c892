//! Problems of a member's Raft log, as the leader detects them: a restored disk, refused entries, or no progress.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::health::{MemberCondition, MemberConditionReason};
use super::name::MemberName;
use crate::suggest;

/// Why a reachable member does not follow the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LogFault {
    /// The member has lost entries that it had confirmed: its disk was restored from an old copy.
    PutBack {
        /// The time since the detection, in milliseconds.
        age_ms: u64,
        /// Whether the member has received all lost entries again.
        is_healed: bool,
    },
    /// The member refuses the entries that the leader sends.
    Refused {
        /// The member's error.
        why: String,
    },
    /// The member answers, but has accepted no entry for a while.
    Stuck {
        /// How long, in milliseconds.
        age_ms: u64,
    },
}

impl LogFault {
    /// How long a restored disk is reported after the member has caught up, in milliseconds. It is reported that long
    /// because the host needs an inspection.
    pub const RESTORED_DISK_REPORTED_MS: u64 = 600_000;

    /// The problem `ms` milliseconds later; `None` when it is no longer reported.
    pub fn later(&self, ms: u64) -> Option<Self> {
        match self {
            Self::PutBack { age_ms, is_healed } => {
                let age_ms = age_ms.saturating_add(ms);
                (age_ms < Self::RESTORED_DISK_REPORTED_MS).then_some(Self::PutBack { age_ms, is_healed: *is_healed })
            }
            Self::Refused { why } => Some(Self::Refused { why: why.clone() }),
            Self::Stuck { age_ms } => Some(Self::Stuck { age_ms: age_ms.saturating_add(ms) }),
        }
    }

    /// Whether both are the same problem, regardless of their ages.
    pub fn is_like(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::PutBack { is_healed: one, .. }, Self::PutBack { is_healed: two, .. }) => one == two,
            (Self::Refused { why: one }, Self::Refused { why: two }) => one == two,
            (Self::Stuck { .. }, Self::Stuck { .. }) => true,
            (Self::PutBack { .. } | Self::Refused { .. } | Self::Stuck { .. }, _) => false,
        }
    }

    /// The problem as a condition of `member`.
    pub fn condition(&self, member: &MemberName) -> MemberCondition {
        MemberCondition {
            reason: MemberConditionReason::LogMismatch,
            message: self.to_string(),
            remedy: self.remedy(member),
        }
    }

    /// What to do about the problem on `member`.
    pub fn remedy(&self, member: &MemberName) -> String {
        match self {
            Self::PutBack { .. } => format!(
                "Whether anything was lost: {}. If its disk is not to be trusted: {}, and let it join again",
                suggest!("audit verify"),
                suggest!("cluster remove {}", member)
            ),
            Self::Refused { .. } => format!("If its daemon ends at every start, on {member}: seedbed cluster resync"),
            Self::Stuck { .. } => {
                format!("Restart its daemon. If that does not help, stop it, and on {member}: seedbed cluster resync")
            }
        }
    }
}

/// The text follows the member's name and a colon.
impl fmt::Display for LogFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PutBack { age_ms, is_healed } => {
                let healed = if *is_healed { "it has caught up" } else { "it is receiving the lost entries" };
                write!(f, "its disk was restored from an old copy {}s ago: {healed}", age_ms / 1000)
            }
            Self::Refused { why } => write!(f, "it accepts no log entries: {why}"),
            Self::Stuck { age_ms } => write!(f, "it has accepted no log entries for {}s", age_ms / 1000),
        }
    }
}
