//! Sources: the directories and repositories that a cluster follows by itself. The crate `sync` has the round that they share
//! with `seedbed watch`.

mod access;
mod changes;
mod claims;
mod edits;
mod handover;
mod healing;
mod loader;
mod manifests;
mod metrics;
mod outcome;
mod push_hook;
mod reader;
mod requests;
mod round;
mod routes;
mod source_loop;
mod source_set;
mod tried;
mod unread;

pub use loader::{Loader, SourceReading, UserError};
pub use metrics::metrics;
pub use requests::{set_source_status, source_status};
pub use routes::routes;
pub use source_loop::SourceLoop;
