//! Warnings in LXD's API.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Something that lasts and needs an administrator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Warning {
    /// The same on all members.
    pub uuid: String,
    /// Whether somebody has taken note of it.
    pub status: WarningStatus,
    /// The member that it concerns.
    pub location: String,
    /// Its project; empty for the whole cluster.
    pub project: String,
    /// The reason in short.
    #[serde(rename = "type")]
    pub kind: String,
    /// Always 1: a warning lasts as long as its cause.
    pub count: u32,
    /// Since when it lasts, in RFC 3339.
    pub first_seen_at: String,
    /// The time of the request, in RFC 3339.
    pub last_seen_at: String,
    /// What is wrong, and what to do.
    pub last_message: String,
    /// `low`, `moderate` or `high`.
    pub severity: String,
    /// The path of the object that it concerns.
    pub entity_url: String,
}

/// The body of `PUT` and `PATCH /1.0/warnings/UUID`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WarningPut {
    /// The new status.
    pub status: WarningStatus,
}

/// The status of a warning. One that is resolved is gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WarningStatus {
    /// Nobody has taken note of it.
    New,
    /// Somebody has.
    Acknowledged,
}
