//! Conditions of a member: what needs the attention of an operator. They are never stored, and end with their cause.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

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
    /// A reason of a newer version.
    #[serde(other)]
    Other,
}
