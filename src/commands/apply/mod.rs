//! Applies manifests: the request, its plan, the commit, and the wait until all members have applied it.
//!
//! The commands `plan`, `apply`, `watch` and `sandbox` share this.

pub mod as_source;
mod commit;
pub mod from_backups;
mod interruption;
mod invocation;
pub mod markdown;
pub mod not_in_force;
mod plan;
pub mod read_files;
mod refusal;
pub mod remote_plan;
pub mod saved;
mod secrets;
mod trial;
pub(crate) mod unmigrated;

pub use commit::{Done, commit, execute, report, wait_for};
pub use invocation::{ApplySelection, How, Invocation, UnreadableSecrets};
pub use plan::{barred, plan, rest_after, show, text, whole};
pub use secrets::{resolved, resolver};
pub use trial::{RollbackArgs, resume_trial, rollback_warnings};
