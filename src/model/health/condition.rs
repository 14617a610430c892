//! Conditions of a member: what needs the attention of an operator. They are never stored, and end with their cause.

use std::collections::BTreeMap;
use std::net::IpAddr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::name::MemberName;
use crate::suggest;

/// The conditions of the members that have any.
pub type MemberConditions = BTreeMap<MemberName, Vec<MemberCondition>>;

/// One thing that is wrong with a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberCondition {
    /// What is wrong, for programs.
    pub reason: MemberConditionReason,
    /// What is wrong, for people. It follows the member's name and a colon.
    pub message: String,
    /// What to do about it.
    pub remedy: String,
}

impl MemberCondition {
    /// The condition of a member at whose address another server answers.
    pub fn identity_mismatch(member: &MemberName) -> Self {
        Self {
            reason: MemberConditionReason::IdentityMismatch,
            message: "a server with another certificate answers at its address".to_owned(),
            remedy: format!(
                "If {member} has lost its disk, it may have formed a second cluster: see seedbed status there. To \
                 take it back: {}",
                suggest!("cluster replace {}", member).plain()
            ),
        }
    }

    /// The condition of a member that `caller` takes for one of another cluster.
    pub fn address_claimed(caller: IpAddr) -> Self {
        Self {
            reason: MemberConditionReason::AddressClaimed,
            message: format!("another cluster has a member at its address, because {caller} keeps connecting to it"),
            remedy: format!(
                "Such connections can be faked: check with `seedbed cluster list` on {caller}. If this machine has lost \
                 its disk and belongs there: set its database aside, seedbed cluster replace there, and join \
                 (docs/operating/joining.md). Otherwise remove it there"
            ),
        }
    }

    /// The condition of `member` on a screen: what is wrong, and below it what to do.
    pub fn lines(&self, member: &str) -> [String; 2] {
        [format!("{member}: {}.", self.message), format!("  {}", self.remedy)]
    }
}

/// The cause of a [`MemberCondition`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum MemberConditionReason {
    /// Its Raft log does not fit that of the leader.
    LogMismatch,
    /// Its clock differs from those of most members.
    ClockSkew,
    /// The file system of its database is nearly full.
    DiskPressure,
    /// Its own certificate expires soon, or has expired.
    MemberCertificateExpiry,
    /// The certificate that it presents to clients expires soon, or has expired.
    ClusterCertificateExpiry,
    /// Its scheduled backup of the database is due, and has failed.
    BackupFailed,
    /// A server with another certificate answers at its address.
    IdentityMismatch,
    /// Another cluster has a member at its address.
    AddressClaimed,
    /// A failed scheduled snapshot, a full storage pool, or a reason of a newer version.
    #[serde(other)]
    Other,
}
