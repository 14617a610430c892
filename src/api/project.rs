//! The state of a project in LXD's API.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The response of `GET /1.0/projects/NAME/state`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ProjectState {
    /// By the name of the limit, such as `memory`.
    pub resources: BTreeMap<String, ProjectResource>,
}

/// One limit of a project. LXD 5.0 writes these two fields with capitals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "PascalCase")]
pub struct ProjectResource {
    /// The limit; -1 for none.
    pub limit: i64,
    /// How much has been given out, used or not.
    pub usage: u64,
}
