//! The server itself: connections, authentication, access control, forwarding and the envelope of responses.

pub mod access;
pub mod authorization;
pub mod blocked;
pub mod bodies;
pub mod current_reads;
pub mod filter;
pub mod forwarding;
pub mod frontend;
mod lingering;
pub mod main_runtime;
pub mod outdated_header;
pub mod query;
pub mod requests;
pub mod response;
pub mod router;
pub mod streaming;
pub mod uncancelled;
pub mod websocket;
