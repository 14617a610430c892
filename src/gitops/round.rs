//! The one loop that follows manifests: for the sources of a cluster, and for `seedbed watch` on a cluster, an LXD or an Incus.
//!
//! | part | what it decides |
//! |---|---|
//! | `feed` | which set is the newest: in a directory, or in a repository |
//! | `driver` | when a round or a repair runs: [`SyncLoop`] |
//! | `take` | one round: load, resolve the secrets, apply or repair |
//! | `lookout` | what ends the waits of a round |
//! | `earlier`, `skipped` | what the commit in force, and those that the loop has not seen, mean for it |
//! | `state` | which set is in force, what a repair may change, and when a failure is tried again |
//! | `outcome` | the status of the source |
//! | `commit_progress` | the status of a commit, for its forge |
//! | `forge_link` | the gate and the reports of one run |
//! | `reach` | which files an edit reaches |
//!
//! A [`LoopHost`] gives the loop its parser, its target, and the place for its status.

mod backoff;
mod commit_progress;
mod driver;
mod earlier;
mod feed;
mod forge_link;
mod host;
mod lookout;
mod outcome;
mod reach;
mod ready_set;
mod repair;
mod skipped;
mod source_set;
mod state;
mod take;
#[cfg(test)]
mod tests;

pub use crate::retry::retry_delay;
pub use driver::SyncLoop;
pub use host::{
    CommittedSet, HostAbilities, HostObjection, HostSignal, LoopEvent, LoopHost, LoopSettings, OriginOpener, ParsedSet,
    RepairOrder, RoundLookout, SetApplyOutcome, StoredRounds,
};
pub use reach::{FileDigests, KnownFiles, ReachedFiles, StoredChanges, is_read_by_plans};
pub use repair::{RepairReport, RepairRequest, repair, subjects};
pub use source_set::SourceSet;
pub use state::{RoundState, Withheld, interrupts};
