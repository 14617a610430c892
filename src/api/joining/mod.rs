//! The types with which a join is prepared: tokens, the preflight check, and what `seedbed init` asks about.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::cluster::{JoinToken, MemberConfigKey};
use seedbed_model::{Config, Finding, Key, MemberName, Revision, Spec};

/// Checks a join without changing anything.
pub const PREFLIGHT: &str = "/1.0/seedbed/init/preflight";
/// What this machine offers to `seedbed init`.
pub const CHOICES: &str = "/1.0/seedbed/init/choices";

/// The body of `POST /1.0/cluster/members`. LXD's clients send only the name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct JoinTokenPost {
    /// The name of the new member, or the beginning of names followed by `*`.
    pub server_name: MemberName,
    /// How many members may join with the token; 1 by default.
    pub uses: Option<u32>,
    /// How long the token is valid, in milliseconds; `cluster.join_token_expiry` by default.
    pub expiry_ms: Option<u64>,
    /// Removes the offline member of this name first, and keeps its place for the machine that joins under it.
    pub replace: bool,
}

/// The body of `POST /1.0/cluster/members/X`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClusterMemberPost {
    /// The new name.
    pub server_name: MemberName,
}

/// The result of a preflight check.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct JoinPreflight {
    /// Everything that prevents the join.
    pub findings: Vec<Finding>,
    /// The member-specific keys that other members have and this one would not. `value` is that of another member.
    pub open_keys: Vec<MemberConfigKey>,
}

/// What the cluster tells a machine that may join, before anything is changed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JoinPreview {
    /// What the cluster itself has found.
    pub preflight: JoinPreflight,
    /// What the machine would have to make.
    pub placements: Vec<JoinPlacement>,
}

/// An object as a joining member would get it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct JoinPlacement {
    /// The object.
    pub key: Key,
    /// Tells it from an earlier one of its name.
    pub uid: Revision,
    /// The part that all members share.
    pub spec: Spec,
    /// The keys of the joining member.
    pub config: Config,
    /// Whether the machine must be able to make it. What the present members have failed at keeps nobody out.
    pub is_required: bool,
}

/// What a machine offers to `seedbed init`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InitChoices {
    /// Its global IP addresses.
    pub addresses: Vec<String>,
    /// The storage drivers, each with what the machine lacks for it.
    pub drivers: BTreeMap<String, Option<String>>,
}

impl JoinToken {
    /// Reads the text form; `None` when it is no whole token.
    pub fn decode(text: &str) -> Option<Self> {
        let bytes = STANDARD.decode(text.trim()).ok()?;
        serde_json::from_slice::<Self>(&bytes).ok().filter(|token| !token.secret.is_empty())
    }
}
