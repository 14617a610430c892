//! The trials that clients have left open.

use super::error::TrialRollback;

/// What becomes of an open trial whose client has gone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OpenTrials {
    /// It is finished or undone.
    End,
    /// It is left to the rollback that follows.
    Leave,
}

/// The trial of another client that has failed, and was rolled back.
#[derive(Debug)]
pub struct UndoneTrial {
    /// The source of its apply; `None` for a person's.
    pub source: Option<String>,
    /// The reason of its apply, by which a controller names its set.
    pub reason: String,
    /// Its verdict.
    pub rollback: TrialRollback,
}
