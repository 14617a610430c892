//! Operations: work that continues after the response.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// One operation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Operation {
    /// A UUID.
    pub id: String,
    /// Its class.
    pub class: OperationClass,
    /// A text for people.
    pub description: String,
    /// RFC 3339.
    pub created_at: String,
    /// RFC 3339.
    pub updated_at: String,
    /// The name of `status_code`.
    pub status: String,
    /// Final from 200 on.
    #[schemars(with = "u16")]
    pub status_code: OperationStatus,
    /// The paths of the objects that it concerns, by kind.
    #[serde(default)]
    pub resources: Option<Map<String, Value>>,
    /// Progress and results.
    #[serde(default)]
    pub metadata: Option<Map<String, Value>>,
    /// Whether it can be cancelled.
    pub may_cancel: bool,
    /// Why it failed.
    #[serde(default)]
    pub err: String,
    /// The member that it runs on.
    #[serde(default)]
    pub location: String,
}

/// The classes of operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum OperationClass {
    /// A background task.
    Task,
    /// A task with websockets.
    Websocket,
    /// A token.
    Token,
}

/// The status of an operation, with LXD's numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "u16", into = "u16")]
pub enum OperationStatus {
    /// 103.
    Running,
    /// 104.
    Cancelling,
    /// 200.
    Success,
    /// 400.
    Failure,
    /// 401.
    Cancelled,
}

impl OperationStatus {
    /// LXD's name of the status.
    pub fn word(self) -> &'static str {
        match self {
            Self::Running => "Running",
            Self::Cancelling => "Cancelling",
            Self::Success => "Success",
            Self::Failure => "Failure",
            Self::Cancelled => "Cancelled",
        }
    }

    /// Whether the operation has ended.
    pub fn is_final(self) -> bool {
        u16::from(self) >= 200
    }
}

impl From<OperationStatus> for u16 {
    fn from(status: OperationStatus) -> Self {
        match status {
            OperationStatus::Running => 103,
            OperationStatus::Cancelling => 104,
            OperationStatus::Success => 200,
            OperationStatus::Failure => 400,
            OperationStatus::Cancelled => 401,
        }
    }
}

/// A number that is no status.
#[derive(Debug, thiserror::Error)]
#[error("{0} is not an operation status")]
pub struct UnknownStatus(u16);

impl TryFrom<u16> for OperationStatus {
    type Error = UnknownStatus;

    fn try_from(number: u16) -> Result<Self, UnknownStatus> {
        match number {
            // All other states before the end count as running.
            100..=103 | 105..=113 => Ok(Self::Running),
            104 => Ok(Self::Cancelling),
            200 => Ok(Self::Success),
            400 => Ok(Self::Failure),
            401 => Ok(Self::Cancelled),
            other => Err(UnknownStatus(other)),
        }
    }
}
