//! Sources: the directories and repositories that a cluster follows by itself. The crate `sync` has the loop that they share
//! with `seedbed watch`.

mod access;
mod claims;
mod controllers;
mod edits;
mod handover;
mod healing;
mod loader;
mod manifests;
mod metrics;
mod reader;
mod requests;
mod routes;
mod source_loop;
mod unread;

pub use controllers::ControllerLeases;
pub use loader::{Loader, SourceReading, UserError};
pub use metrics::metrics;
pub use requests::{set_source_status, source_status};
pub use routes::routes;
pub use source_loop::SourceLoop;
