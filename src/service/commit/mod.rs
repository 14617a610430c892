//! The one way of committing: a decision is a function of the state, one log entry carries it out, and members bring it
//! about on their hosts.
//!
//! [`commit`] decides on this member's replica and puts the entry into the log with the versions of the objects that it
//! was decided on. When one of them has changed meanwhile, the log refuses the entry, and the decision is made again.
//! [`settle`] waits until members have done their part. What only hosts can decide is checked before an entry is
//! submitted ([`host_check`], [`removal_check`]).

pub(crate) mod ciphertext_check;
mod decide;
pub mod default_retention;
mod entry;
pub mod host_check;
mod instance_check;
pub mod level_check;
pub(crate) mod marks;
mod progress;
pub mod removal_check;
mod settle;

pub use decide::{Consistency, Decide, Decision, commit, commit_changes, commit_losing, commit_object};
pub use entry::{Changes, Submitted, commit_once, commit_once_losing, entry, stamp, submit};
pub use progress::{Progress, progress, progress_on};
pub use settle::{read_changes, settle, wait};
pub use settle::{read_kinds, settle_applied, settle_attempt};
