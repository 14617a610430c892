//! Turns the records of earlier formats into today's, in one entry. The result has nothing left to migrate.
//!
//! Members of every release at [`Level::FLOOR`](seedbed_model::Level::FLOOR) read that result, so the first member that finds
//! such a record migrates it.

mod open_applies;
mod public_access;
#[cfg(test)]
mod tests;

use seedbed_kinds::records::superseded::{AppliedObjects, PublicAccessReview};
use seedbed_kinds::records::trial::Trial;
use seedbed_model::{Change, ClusterState, Expect, PartialState, ReadSet, Timestamp};

/// The entry of a migration.
#[derive(Debug, Default)]
pub struct Migration {
    /// Its preconditions.
    pub expect: Vec<Expect>,
    /// Its changes; none if there is nothing to migrate.
    pub changes: Vec<Change>,
    /// What an administrator has to know of it, in sentences.
    pub notes: Vec<String>,
}

impl Migration {
    /// The kinds of the records that may need a migration.
    pub const KINDS: [&str; 3] = [AppliedObjects::KIND, PublicAccessReview::KIND, Trial::KIND];

    /// The read set of [`Self::of_records`].
    pub fn reads_of_records(known: &PartialState) -> ReadSet {
        let mut reads = open_applies::read_set(known);
        reads.extend(public_access::reads_of_review(known));
        reads
    }

    /// The migration of a cluster that has reached the lowest level that runs.
    pub fn of_records(state: &ClusterState, now: Timestamp) -> Self {
        let mut migration = public_access::of_review(state, now);
        open_applies::add_confirmation(&mut migration, state);
        open_applies::add_trials(&mut migration, state);
        migration
    }

    /// The read set of [`Self::of_version_0_1`].
    pub fn reads_of_version_0_1(known: &PartialState) -> ReadSet {
        public_access::reads_of_version_0_1(known)
    }

    /// The migration of a cluster below that level, which must not come later than the entry in which a member names its new
    /// version: only the old version in that record shows that it is needed.
    pub fn of_version_0_1(state: &ClusterState, now: Timestamp) -> Self {
        public_access::of_version_0_1(state, now)
    }
}
