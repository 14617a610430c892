//! The logs of the daemons: `GET /1.0/seedbed/logs`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use seedbed_model::{MemberName, Timestamp};

/// A part of the log of one member.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberLog {
    /// The member.
    pub member: MemberName,
    /// The records, oldest first.
    pub records: Vec<LogRecord>,
    /// Where to go on: `after=MEMBER:CURSOR` asks for what is logged from now on.
    pub cursor: u64,
    /// How many records after the given cursor the member no longer has.
    pub dropped: u64,
    /// The time of the oldest record that the member has.
    pub oldest: Option<Timestamp>,
    /// Why the member could not be asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// One line of a log.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LogRecord {
    /// When it was logged, by the clock of the cluster.
    pub at: Timestamp,
    /// How severe it is.
    pub level: LogLevel,
    /// The module that has logged it.
    pub target: String,
    /// The message, followed by its fields as `name=value`.
    pub message: String,
}

/// The severity of a record, in rising order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogLevel {
    /// Details for developers.
    Debug,
    /// An ordinary event.
    Info,
    /// Something has failed, and the daemon goes on.
    Warn,
    /// Something has failed that needs a person.
    Error,
}
