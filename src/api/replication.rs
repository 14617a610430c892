//! The requests about replicas, failover and kept data.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// All replicas, and all data that failovers have left behind.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReplicationOverview {
    /// One for each replicated instance.
    pub replicas: Vec<ReplicaStatus>,
    /// One for each failover whose earlier data is not deleted.
    pub kept: Vec<KeptStatus>,
    /// The pruned, rebuilt and overwritten data that is still kept.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub retired: Vec<KeptStatus>,
}

/// The replica of an instance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ReplicaStatus {
    /// The instance, as a key.
    pub instance: String,
    /// The member that runs it.
    pub active: String,
    /// Whether that member answers.
    pub active_answers: bool,
    /// The member with the replica.
    pub standby: String,
    /// `manual`, `auto` or `paused`.
    pub mode: String,
    /// `Seeding`, `Ready`, `Armed` or `Claimed`.
    pub state: String,
    /// The age of the replica in milliseconds; null without one, and when the standby does not answer.
    pub age_ms: Option<u64>,
    /// What is wrong; empty if nothing is.
    pub problem: String,
    /// What to do about it.
    pub advice: String,
}

/// The files that a member has kept of an instance or a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeptStatus {
    /// Its name in requests.
    pub id: String,
    /// The instance or the volume, as a key.
    pub instance: String,
    /// The member.
    pub member: String,
    /// `Pending` until the member has set the files aside, then `Kept`, `Restoring` or `Deleting`.
    pub state: String,
    /// The volumes besides the root, as `POOL/NAME`.
    pub volumes: Vec<String>,
    /// When the replica of a failover was taken, in RFC 3339. Later writes are only here. Empty for other causes.
    pub replica_at: String,
    /// The size of the files; null if it is not known.
    pub bytes: Option<u64>,
    /// `failover`, `switchover`, `pruned`, `rebuilt`, `overwritten`, or `forgotten` by a restore of the database.
    pub cause: String,
    /// When it was retired, in RFC 3339; null for a failover.
    pub retired_at: Option<String>,
    /// When it is destroyed at the earliest, in RFC 3339; null if only a person deletes it.
    pub until: Option<String>,
    /// Whether it stays for an apply that may still be rolled back.
    pub held: bool,
}

/// The request to bring kept data back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct KeptRestorePost {
    /// The kept data.
    pub id: String,
    /// The name of a new object that gets a copy; empty for the object that had the data.
    pub name: String,
}

/// The request to run an instance on its standby.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FailoverPost {
    /// The instance, as a key.
    pub instance: String,
    /// Whether the replica may be promoted although the active member does not answer.
    pub accept_loss: bool,
    /// Whether the replica is promoted as it is, although the active member answers.
    pub force: bool,
}

/// The request to boot a clone of a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FailoverTestPost {
    /// The instance, as a key.
    pub instance: String,
    /// Whether the clone stays.
    pub keep: bool,
}

/// The request to pause or resume automatic failover.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct FailoverPausePost {
    /// The instance, as a key; empty for all.
    pub instance: String,
    /// Whether it is paused from now on.
    pub paused: bool,
    /// Instead, lets this member thaw its instances without a lease, until it reaches the quorum again.
    pub alone: bool,
}
