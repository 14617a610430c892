//! An apply that a person has made in the name of a source. It replaces the declarations from which drift is detected, so the
//! source cannot tell whether its own set is still in force.
//!
//! It is a field of the source's status record, which releases that do not know it ignore.

use serde::{Deserialize, Serialize};
use serde_json::json;

use super::status::{Reason, SourceState, SourceStatus};
use seedbed_model::{Spec, Timestamp, suggest};

const FIELD: &str = "manual_apply";

/// The last such apply since the source has applied its own set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManualApply {
    /// Who made it.
    pub by: String,
    /// When it was made.
    pub at: Timestamp,
}

impl ManualApply {
    /// The apply that a status record names.
    pub fn stored(record: &Spec) -> Option<Self> {
        Self::deserialize(record.0.get(FIELD)?).ok()
    }

    /// Adds the apply to a status record.
    pub fn store(&self, record: &mut Spec) {
        record.0.insert(FIELD.to_owned(), json!(self));
    }

    /// The status of the source `name`, without the claim that its set is in force.
    pub fn qualify(&self, name: &str, status: SourceStatus) -> SourceStatus {
        let status = SourceStatus { digest: String::new(), commit: String::new(), ..status };
        if status.state != SourceState::Ready {
            return status;
        }
        let message = format!(
            "{} has changed its objects with `apply --source`; to apply its own manifests again: {}",
            self.by,
            suggest!("source sync {}", name).plain()
        );
        status.state(SourceState::Stalled, Reason::Refused, &message, self.at)
    }
}
