//! What administrators have said about warnings. The warnings themselves are not stored.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use seedbed_model::{Key, Timestamp};

/// The one record with all marks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WarningMarks {
    /// By the UUID of the warning: the mark, and when it was set. It does not apply to a cause that came back later.
    pub marks: BTreeMap<String, (WarningMark, Timestamp)>,
}

/// What was said about a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WarningMark {
    /// It is known.
    Acknowledged,
    /// It is not to be shown.
    Deleted,
}

impl WarningMarks {
    /// The kind in its key.
    pub const KIND: &str = "warning-marks";

    /// Its key.
    pub fn key() -> Key {
        Key::new(Self::KIND, "all")
    }
}
