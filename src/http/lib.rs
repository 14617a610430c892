//! The HTTP server: connections, authentication, the envelope of responses, streaming, and the routes that all kinds share.
//!
//! A feature builds its routes from the parts in [`server`], and the daemon hands them to [`router`].

pub mod connection;
mod internal;
mod lxd;
mod openapi;
mod seedbed;
pub mod server;
mod ui;

pub use connection::ports::Ports;
pub use connection::serve::{serve_tls, serve_unix};
pub use seedbed::metrics::figures;
pub use server::frontend::Frontend;
pub use server::router::{metrics_router, router};
pub use ui::sessions::Sessions;
