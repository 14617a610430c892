//! The server itself: connections, authentication, access control, forwarding and the envelope of responses.

pub mod access;
pub mod authorization;
pub mod blocked;
pub mod bodies;
pub mod connection_limits;
pub mod current_reads;
pub mod filter;
pub mod forwarding;
pub mod frontend;
mod lingering;
pub mod listen;
pub mod main_runtime;
pub mod outdated_header;
pub mod ports;
pub mod query;
pub mod requests;
pub mod response;
pub mod router;
pub mod serve;
pub mod streaming;
pub mod tls;
pub mod uncancelled;
pub mod websocket;
