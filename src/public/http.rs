//! The HTTP server.

pub use seedbed_daemon::released::{metrics_router, router, serve_tls, serve_unix};
pub use seedbed_membership::{SNAPSHOT, TO};

old_names!(http);
