//! Problems: errors and warnings about one object, independent of files and requests. `manifest` adds the place and
//! `http` the status.

use seedbed_model::{Code, FindingDetail, Severity, Suggestion, with_article};

/// One error or warning about an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// The code of the rule, such as `SB014`.
    pub code: Code,
    /// Whether the object can be used in spite of the problem.
    pub severity: Severity,
    /// The path within the object, in steps: `["config", "ipv4.address"]`, `["members", "node2", "source"]`.
    pub path: Vec<String>,
    /// Whether the key or the value is marked.
    pub spot: Spot,
    /// One sentence, lower case, without a full stop. Never contains a secret.
    pub message: String,
    /// The text under the marked place.
    pub note: Option<String>,
    /// What to do next, one line each.
    pub help: Vec<String>,
    /// What sets it apart from the others with its code.
    pub detail: Option<FindingDetail>,
    /// What could stand in the marked place.
    pub suggestion: Option<Box<Suggestion>>,
}

/// The part of an entry that a problem is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Spot {
    /// The key: it is unknown or misplaced.
    Key,
    /// The value.
    Value,
}

impl Problem {
    /// A value that is no spec of the kind with this name.
    pub fn no_spec(spoken: &str, cause: impl std::fmt::Display) -> Self {
        Self::in_value(Code::InvalidObject, &[], format!("not {}: {cause}", with_article(spoken)))
    }

    /// An error about the value at `path`.
    pub fn in_value(code: Code, path: &[&str], message: impl Into<String>) -> Self {
        Self {
            code,
            severity: Severity::Error,
            path: path.iter().map(|step| (*step).to_owned()).collect(),
            spot: Spot::Value,
            message: message.into(),
            note: None,
            help: Vec::new(),
            detail: None,
            suggestion: None,
        }
    }

    /// An error about the key at `path`.
    pub fn in_key(code: Code, path: &[&str], message: impl Into<String>) -> Self {
        Self { spot: Spot::Key, ..Self::in_value(code, path, message) }
    }

    /// Marks the problem as that of a device that lacks a key.
    #[must_use]
    pub fn of_missing_key(mut self) -> Self {
        self.detail = Some(FindingDetail::MissingKey);
        self
    }

    /// Turns the problem into a warning.
    #[must_use]
    pub fn as_warning(mut self) -> Self {
        self.severity = Severity::Warning;
        self
    }

    /// Sets the text under the marked place.
    #[must_use]
    pub fn noting(mut self, note: impl Into<String>) -> Self {
        self.note = Some(note.into());
        self
    }

    /// Suggests a similar word for the marked one.
    #[must_use]
    pub fn suggesting(mut self, word: impl Into<String>) -> Self {
        let suggestion = Suggestion::Similar(word.into());
        self.note = Some(suggestion.note());
        self.suggestion = Some(Box::new(suggestion));
        self
    }

    /// Adds a line on what to do next.
    #[must_use]
    pub fn helping(mut self, help: impl Into<String>) -> Self {
        self.help.push(help.into());
        self
    }
}
