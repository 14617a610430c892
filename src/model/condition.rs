//! Conditions: the state of a placement as its member reports it.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::codes::ReasonCode;
use super::number::Timestamp;

/// The state of a placement, with a reason for people and for programs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Condition {
    /// The state.
    pub state: ConditionState,
    /// One word in CamelCase for programs, such as `MissingTool`.
    pub reason: String,
    /// One or more sentences for people: what happened, to which object, and what to do next. Empty when the placement
    /// is ready.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// When the state or the reason last changed.
    pub since: Timestamp,
}

/// The states of a placement, named after Kubernetes' conditions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ConditionState {
    /// The placement is as the spec demands.
    Ready,
    /// The member is working on the placement, or retries after a transient failure.
    Reconciling,
    /// The member cannot continue without an intervention; the reason names it.
    Stalled,
    /// The host differs from what the member had set up.
    Drifted,
    /// The member cannot be reached.
    Offline,
}

/// Separates the cause of a failure from the time of its retry. Releases have stored both in one text.
const BEFORE_RETRY: &str = "; the next attempt follows ";

impl Condition {
    /// The message of a failure that the member retries.
    pub fn retried(cause: &dyn fmt::Display, when: &str) -> String {
        format!("{cause}{BEFORE_RETRY}{when}")
    }

    /// The message without the time of the retry.
    pub fn cause(&self) -> &str {
        self.message.rsplit_once(BEFORE_RETRY).map_or(&self.message, |(cause, _)| cause)
    }

    /// A condition with no message.
    pub fn plain(state: ConditionState, reason: &str, since: Timestamp) -> Self {
        Self { state, reason: reason.to_owned(), message: String::new(), since }
    }

    /// The placement is defined and waits for the global create.
    pub fn defined(since: Timestamp) -> Self {
        Self::plain(ConditionState::Reconciling, ReasonCode::Defined.as_str(), since)
    }

    /// The member has not acted on the newest generation yet.
    pub fn waiting(since: Timestamp) -> Self {
        Self::plain(ConditionState::Reconciling, ReasonCode::Waiting.as_str(), since)
    }

    /// The member has left the cluster, and took it along.
    pub fn lost(since: Timestamp) -> Self {
        // The state machine stores this text, so members of all releases must have the same one.
        let message =
            "its member has left the cluster: what was there is lost; place it anew, restore it, or delete it";
        Self { message: message.to_owned(), ..Self::plain(ConditionState::Stalled, ReasonCode::Lost.as_str(), since) }
    }

    /// The placement is ready.
    pub fn ready(since: Timestamp) -> Self {
        Self::plain(ConditionState::Ready, ReasonCode::Ready.as_str(), since)
    }
}

impl fmt::Display for ConditionState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Ready => "ready",
            Self::Reconciling => "reconciling",
            Self::Stalled => "stalled",
            Self::Drifted => "drifted",
            Self::Offline => "offline",
        })
    }
}
