//! Which set a trial has judged, so that a source tries every other one, and that one never again. Pure.
//!
//! The name of a set in a trial is not enough: a commit keeps its name when a variable changes, and no name covers secret files.

use serde::{Deserialize, Serialize};
use serde_json::json;

use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::source::TRIED_SET;
use seedbed_model::{Spec, Timestamp};

/// The set of a trial. It is a field of the source's status record, which releases that do not know it drop.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TriedSet {
    /// The deadline of the trial, which each of its applies sets anew.
    until: Timestamp,
    /// The digest of the set with its secret files, salted with the name of the apply.
    digest: String,
}

impl TriedSet {
    /// The set with this salted digest as that of a trial.
    pub fn new(trial: &Trial, digest: String) -> Self {
        Self { until: trial.until, digest }
    }

    /// Whether the trial is known to have judged another set. Nothing is `known` of a trial that an earlier release has opened.
    pub fn differs_from(&self, known: Option<&Self>) -> bool {
        known.is_some_and(|known| known.until == self.until && known.digest != self.digest)
    }

    /// The one in a status record.
    pub fn stored(record: &Spec) -> Option<Self> {
        Self::deserialize(record.0.get(TRIED_SET)?).ok()
    }

    /// Adds it to a status record.
    pub fn store(&self, record: &mut Spec) {
        record.0.insert(TRIED_SET.to_owned(), json!(self));
    }
}
