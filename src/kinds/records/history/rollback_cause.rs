//! Why a rollback was made. The records of the history have that as a description, which only this file reads.

use crate::records::confirmation::{GIVEN_UP, UNCONFIRMED};

/// Why a rollback was made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RollbackCause {
    /// Somebody has asked for an earlier revision.
    Requested,
    /// The apply has failed its trial.
    FailedTrial,
    /// The apply was not confirmed in time, or was given up before.
    Unconfirmed,
}

/// How the stored descriptions begin.
const STARTS: [(&str, RollbackCause); 5] = [
    ("back to revision", RollbackCause::Requested),
    ("rolled back", RollbackCause::FailedTrial),
    ("rollback of ", RollbackCause::FailedTrial),
    (UNCONFIRMED, RollbackCause::Unconfirmed),
    (GIVEN_UP, RollbackCause::Unconfirmed),
];

impl RollbackCause {
    /// Reads the stored description of an apply; `None` if it was no rollback.
    pub fn read(why: &str) -> Option<Self> {
        STARTS.iter().find(|(start, _)| why.starts_with(start)).map(|(_, cause)| *cause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_descriptions_that_releases_have_stored_are_read() {
        for (why, cause) in [
            ("back to revision 12", Some(RollbackCause::Requested)),
            ("rolled back, because it was not healthy", Some(RollbackCause::FailedTrial)),
            ("rollback of commit 0123456789ab", Some(RollbackCause::FailedTrial)),
            ("not confirmed in time", Some(RollbackCause::Unconfirmed)),
            ("given up before it was confirmed, by unix:0", Some(RollbackCause::Unconfirmed)),
            ("commit 0123456789ab", None),
            ("", None),
        ] {
            assert_eq!(RollbackCause::read(why), cause, "{why}");
        }
    }
}
