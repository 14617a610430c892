//! Maintenance of members: evacuations and upgrades.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use seedbed_model::{Level, MemberName};

/// `POST /1.0/cluster/members/NAME/state`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterMemberStatePost {
    /// What to do.
    pub action: MemberAction,
    /// Goes before `cluster.evacuate` of all instances. For a restore, `skip` leaves moved instances where they are.
    #[serde(default)]
    pub mode: String,
    /// Evacuates a member even if the cluster needs its vote.
    #[serde(default)]
    pub force: bool,
}

/// What is done with a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum MemberAction {
    /// Its instances are moved away or stopped.
    Evacuate,
    /// They come back.
    Restore,
}

/// A request for a rolling restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UpgradePost {
    /// The members in their order; none for all, with the leader last.
    pub members: Vec<MemberName>,
    /// Leaves instances running where they are.
    pub no_evacuate: bool,
    /// Goes before `cluster.evacuate` of all instances.
    pub mode: String,
    /// Restarts a member even if the cluster needs its vote.
    pub force: bool,
}

/// Who runs what.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UpgradeStatus {
    /// The level that the cluster works at.
    pub level: Level,
    /// Whether the level is raised only on request: `cluster.upgrade`.
    pub manual: bool,
    /// The members.
    pub members: Vec<MemberRelease>,
    /// The last rolling restart.
    pub restart: Option<RestartStatus>,
}

/// What one member runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberRelease {
    /// The member.
    pub name: MemberName,
    /// The version of its program.
    pub version: String,
    /// The newest level that it speaks.
    pub level: Level,
    /// Whether it serves no clients until the level of the cluster is raised.
    pub blocked: bool,
    /// Whether it answers.
    pub online: bool,
}

/// The state of a rolling restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "state", content = "message", rename_all = "lowercase")]
pub enum RestartStatus {
    /// It is doing this.
    Running(String),
    /// It has ended for this reason.
    Failed(String),
    /// It was cancelled.
    Cancelled,
    /// All of its members have restarted.
    Done,
}
