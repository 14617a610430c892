//! Findings: what is wrong with an input, where, and what to do about it.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::codes::Code;

/// One error, warning or note about a manifest or a request. All findings of an input are collected, not only the
/// first.
#[derive(Clone, Debug, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Finding {
    /// The code of the rule, such as `SB014`. It is stable, because users suppress and look up findings by it.
    #[schemars(with = "String")]
    pub code: Code,
    /// Whether the input can be used in spite of the finding.
    pub severity: Severity,
    /// One sentence, lower case, without a full stop. Never contains a secret.
    pub message: String,
    /// The place of the finding, when the input is a file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub place: Option<Place>,
    /// The text under the marked place: `did you mean `source`?`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// Related places, such as the first of two duplicates.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub also: Vec<Label>,
    /// What to do next, one line each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub help: Vec<String>,
    /// What sets it apart from the others with its code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<FindingDetail>,
    /// The object that has left the files and stays, as `KIND/NAME`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leftover: Option<Box<str>>,
    /// What could stand in the marked place. It serves edits of local files, so it is neither sent nor stored.
    #[serde(skip)]
    pub suggestion: Option<Box<Suggestion>>,
}

/// The special cases of codes. They have no codes of their own, because users suppress findings by those.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FindingDetail {
    /// A device lacks a key, which the stored device may have.
    MissingKey,
}

/// A word that could take the place of the one that a finding marks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Suggestion {
    /// The most similar known word. It may mean something else.
    Similar(String),
    /// The name that a product has for the same key, with the same values.
    Renamed(String),
}

impl Suggestion {
    /// The text under the marked place.
    pub fn note(&self) -> String {
        let (Self::Similar(word) | Self::Renamed(word)) = self;
        format!("did you mean `{word}`?")
    }
}

/// A finding equals its stored copy, which has no suggestion.
impl PartialEq for Finding {
    fn eq(&self, other: &Self) -> bool {
        let Self { code, severity, message, place, note, also, help, detail, leftover, suggestion: _ } = self;
        *code == other.code
            && *severity == other.severity
            && *message == other.message
            && *place == other.place
            && *note == other.note
            && *also == other.also
            && *help == other.help
            && *detail == other.detail
            && *leftover == other.leftover
    }
}

/// A related place with its role in a finding.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Label {
    /// The place.
    pub place: Place,
    /// How the place is related to the finding.
    pub note: String,
}

/// A span of an input file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Place {
    /// The file as the user named it; `-` for standard input.
    pub file: String,
    /// Line, from 1; 0 for the file as a whole.
    pub line: u32,
    /// Column in characters, from 1; 0 for the file as a whole.
    pub column: u32,
    /// First byte of the span in the file.
    pub start: usize,
    /// The byte after the span.
    pub end: usize,
    /// JSON Pointer within the document: `/storage_pools/0/driver`.
    pub pointer: String,
}

/// The severity of a finding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// Information only.
    Note,
    /// Probably a mistake; the input can be used.
    Warning,
    /// The input cannot be used.
    Error,
}

/// Builds a JSON Pointer (RFC 6901) from its steps.
pub fn pointer<S: AsRef<str>>(steps: &[S]) -> String {
    let length = steps.iter().map(|step| 1 + step.as_ref().len()).sum();
    steps.iter().fold(String::with_capacity(length), |mut text, step| {
        text.push('/');
        match step.as_ref() {
            step if step.contains(['~', '/']) => text.push_str(&step.replace('~', "~0").replace('/', "~1")),
            step => text.push_str(step),
        }
        text
    })
}

/// Splits a JSON Pointer into its steps.
pub fn steps_of(pointer: &str) -> Vec<String> {
    pointer.split('/').skip(1).map(|step| step.replace("~1", "/").replace("~0", "~")).collect()
}

impl Place {
    /// A file or directory as a whole, as the user named it.
    pub fn of_file(file: impl Into<String>) -> Self {
        Self { file: file.into(), ..Self::default() }
    }

    /// The place of a part of this place's node, as a pointer only. The line is looked up later, where the text of the
    /// file is at hand.
    #[must_use]
    pub fn within<S: AsRef<str>>(&self, steps: &[S]) -> Self {
        Self { pointer: format!("{}{}", self.pointer, pointer(steps)), ..self.clone() }
    }
}

impl Code {
    /// An error with this code, without a place.
    pub fn error(self, message: impl Into<String>) -> Finding {
        Finding::error(self, message)
    }

    /// A warning with this code, without a place.
    pub fn warning(self, message: impl Into<String>) -> Finding {
        Finding::warning(self, message)
    }
}

impl Finding {
    /// An error without a place.
    pub fn error(code: Code, message: impl Into<String>) -> Self {
        Self {
            code,
            severity: Severity::Error,
            message: message.into(),
            place: None,
            note: None,
            also: Vec::new(),
            help: Vec::new(),
            detail: None,
            leftover: None,
            suggestion: None,
        }
    }

    /// A warning without a place.
    pub fn warning(code: Code, message: impl Into<String>) -> Self {
        Self { severity: Severity::Warning, ..Self::error(code, message) }
    }

    /// Sets the place.
    #[must_use]
    pub fn at(mut self, place: Place) -> Self {
        self.place = Some(place);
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

    /// Adds a related place.
    #[must_use]
    pub fn with(mut self, place: Place, note: impl Into<String>) -> Self {
        self.also.push(Label { place, note: note.into() });
        self
    }

    /// Whether the finding makes the input unusable.
    pub fn is_error(&self) -> bool {
        self.severity == Severity::Error
    }
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Note => "note",
            Self::Warning => "warning",
            Self::Error => "error",
        })
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => f.write_str(&self.file),
            line => write!(f, "{}:{line}:{}", self.file, self.column),
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}[{}]: {}", self.severity, self.code, self.message)?;
        match &self.place {
            // What a rollback declares is in no file.
            Some(place) if !place.to_string().is_empty() => write!(f, " ({place})"),
            Some(_) | None => Ok(()),
        }
    }
}
