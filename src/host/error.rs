//! Errors of one machine. Each says what was being done, the cause, and what to do next.

use std::fmt;

use seedbed_model::ReasonCode;

/// A failed operation of a machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostError {
    /// What was being done, on what: `` create subvolume `/srv/pool/x` ``.
    pub doing: String,
    /// One word in CamelCase for conditions: `MissingTool`, `SourceNotEmpty`, `DiskFull`.
    pub reason: &'static str,
    /// The cause in one sentence.
    pub cause: String,
    /// What to do next, when it is known.
    pub hint: Option<String>,
    /// Whether a retry can help.
    pub lasting: Lasting,
}

/// Whether a retry can help.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lasting {
    /// A retry may succeed.
    Passing,
    /// An operator has to act. The operation is still retried, but rarely.
    UntilMended,
}

impl HostError {
    /// An error that a retry may solve.
    pub fn transient(doing: impl Into<String>, reason: ReasonCode, cause: impl fmt::Display) -> Self {
        Self::passing(doing, reason.as_str(), cause)
    }

    /// An error that needs an operator.
    pub fn permanent(doing: impl Into<String>, reason: ReasonCode, cause: impl fmt::Display) -> Self {
        Self::lasting(doing, reason.as_str(), cause)
    }

    /// An error that a retry may solve, with any reason.
    pub fn passing(doing: impl Into<String>, reason: &'static str, cause: impl fmt::Display) -> Self {
        Self { doing: doing.into(), reason, cause: cause.to_string(), hint: None, lasting: Lasting::Passing }
    }

    /// An error that needs an operator, with any reason.
    pub fn lasting(doing: impl Into<String>, reason: &'static str, cause: impl fmt::Display) -> Self {
        Self { lasting: Lasting::UntilMended, ..Self::passing(doing, reason, cause) }
    }

    /// Adds what to do next.
    #[must_use]
    pub fn hinting(mut self, hint: impl Into<String>) -> Self {
        self.hint = Some(hint.into());
        self
    }
}

impl fmt::Display for HostError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "cannot {}: {}", self.doing, self.cause)?;
        match &self.hint {
            Some(hint) => write!(f, "; {hint}"),
            None => Ok(()),
        }
    }
}

impl std::error::Error for HostError {}
