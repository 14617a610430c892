//! The objects that have left the files of their source, and still exist.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Code, Finding, Key, Severity};

/// One of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Leftover {
    /// The object.
    pub key: Key,
    /// Why it stays.
    pub cause: LeftoverCause,
}

/// Why an object stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum LeftoverCause {
    /// Its source does not prune.
    NoPruning,
    /// Its source prunes, and may not delete it. The source has not converged then.
    HeldBack,
}

impl Leftover {
    /// The note of a plan about it.
    pub fn note(&self, why: &str) -> Finding {
        let code = match self.cause {
            LeftoverCause::NoPruning => Code::LeftOver,
            LeftoverCause::HeldBack => Code::NotPruned,
        };
        let note = code.warning(format!("{} is no longer declared, but stays{why}", self.key));
        Finding { severity: Severity::Note, leftover: Some(self.key.to_string().into()), ..note }
    }

    /// The note about an object whose prune is held back. `why` continues the sentence.
    pub fn held_back(key: &Key, why: &str) -> Finding {
        Self { key: key.clone(), cause: LeftoverCause::HeldBack }.note(why)
    }

    /// The one that a note is about.
    pub fn of(note: &Finding) -> Option<Self> {
        let cause = if note.code == Code::LeftOver { LeftoverCause::NoPruning } else { LeftoverCause::HeldBack };
        Some(Self { key: note.leftover.as_ref()?.parse().ok()?, cause })
    }
}
