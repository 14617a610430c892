//! Commit statuses at Gitea, GitHub and GitLab: a source reports on its commits, and may wait for the statuses of others.
//!
//! | part | what it does |
//! |---|---|
//! | `wire` | the paths and the JSON of the three forges; pure |
//! | `api` | the calls, with the token |
//! | `gate` | chooses the newest commit that has the required statuses |
//! | `reporter` | posts the statuses that differ from those at the forge, beside the loop |

mod api;
mod gate;
mod reporter;
mod wire;

pub use api::{Forge, ForgeRoute};
pub use gate::{ChosenCommit, CommitGate, GateNote, fetch};
pub(crate) use reporter::CommitReporter;
pub(crate) use wire::{CommitReport, CommitState, ROLLED_BACK};
