//! The verdict on an object. `status`, `list`, `info`, sources, exit codes, metrics and the page all go by it.

use crate::{HELD_BACK, Row, State};
use seedbed_model::{Phase, ReasonCode};

/// How an object is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ObjectVerdict {
    /// It is as declared, and its health check passes.
    Converged,
    /// Its members are at work, or it waits for its turn.
    Progressing,
    /// A rollout has stopped before it, or it waits for a restart or a prune that no apply may make.
    HeldBack,
    /// It fails, or needs a member that is silent.
    Degraded,
    /// Only an outdated state is known.
    Unknown,
}

impl ObjectVerdict {
    /// The verdict on the object of a row.
    pub fn of(row: &Row) -> Self {
        let fails = row.open().any(|(_, cell)| match cell.state {
            State::Stalled | State::Drifted | State::Offline => true,
            State::Reconciling => row.phase == Phase::Created && cell.reason != ReasonCode::Starting,
            State::Ready | State::Defined | State::Waiting | State::Stopped | State::Unknown => false,
        });
        match row.phase {
            _ if !row.is_known => Self::Unknown,
            _ if row.is_converged => Self::Converged,
            _ if row.shortfall.is_some() => Self::HeldBack,
            Phase::Errored => Self::Degraded,
            // No member realises a record: it is a source that applies nothing.
            Phase::Created if row.is_record => Self::Degraded,
            _ if fails => Self::Degraded,
            _ if row.cells.values().any(|cell| cell.state == State::Stopped) => Self::HeldBack,
            _ => Self::Progressing,
        }
    }

    /// The word.
    pub fn word(self) -> &'static str {
        match self {
            Self::Converged => "converged",
            Self::Progressing => "progressing",
            Self::HeldBack => HELD_BACK,
            Self::Degraded => "degraded",
            Self::Unknown => "unknown",
        }
    }
}
