//! The server itself: connections, authentication, access control, forwarding and the envelope of responses.

pub mod access;
pub mod authorization;
pub mod current_reads;
pub mod filter;
pub mod forwarding;
mod lingering;
pub mod main_runtime;
pub mod outdated_header;
pub mod query;
pub mod requests;
pub mod response;
pub mod router;
pub mod serve;
pub mod streaming;
pub mod uncancelled;
pub mod websocket;
