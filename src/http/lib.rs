//! The HTTP server with LXD's API and Seedbed's own, for clients and for other members.
//!
//! It has the routes, the envelope of responses, authentication and streaming. [`service`](seedbed_service) carries
//! requests out.

mod guest;
mod internal;
mod lxd;
mod maintenance;
mod openapi;
mod seedbed;
mod server;
mod ui;

pub use guest::serve_guests;
pub use internal::raft::TO_CONVERTED;
pub use internal::raft::{SNAPSHOT, TO};
pub use server::router::{metrics_router, router};
pub use server::serve::{serve_tls, serve_unix};
