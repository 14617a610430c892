//! The result of one check.

use serde::Serialize;

use seedbed_terminal::screen::Palette;

/// What a check has found.
#[derive(Debug, Serialize)]
pub struct Diagnosis {
    pub severity: CheckSeverity,
    /// What was checked.
    pub subject: String,
    pub message: String,
    /// What to do; empty when all is well.
    pub remedy: String,
}

/// How bad it is, in rising order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum CheckSeverity {
    Ok,
    /// It may be meant so, as a storage driver that is not installed.
    Note,
    /// It works, and will not for ever.
    Warning,
    Error,
}

impl CheckSeverity {
    /// A diagnosis of this severity.
    pub fn of(self, subject: &str, message: &str, remedy: &str) -> Diagnosis {
        Diagnosis {
            severity: self,
            subject: subject.to_owned(),
            message: message.to_owned(),
            remedy: remedy.to_owned(),
        }
    }

    /// Its word, padded to `width`.
    pub fn painted(self, palette: Palette, width: usize) -> String {
        let word = format!("{:width$}", format!("{self:?}").to_lowercase());
        match self {
            Self::Ok => palette.good(&word),
            Self::Note => palette.busy(&word),
            Self::Warning => palette.warning(&word),
            Self::Error => palette.error(&word),
        }
    }
}
