//! The facade: every item that the library offers, by name. Whatever is not listed here is private, and free to change.
//!
//! - An item that is as it was released is a plain re-export.
//! - A released type that has to change gets a copy in `frozen`, with conversions, and so does every function with that type
//!   in its signature. The copies of the host and of `Server` are in the modules `released` of `host` and `daemon`, because
//!   a trait and a method of lower crates name them.
//! - A struct or enum that is added must be `#[non_exhaustive]`.
//! - A method that is added to a re-exported type is `#[doc(hidden)]`, unless it is meant to be offered.
//!
//! `tests/compatibility` compiles programs of each release against this module.

#[macro_use]
mod old_names;
mod frozen;

pub mod api;
pub mod cli;
pub mod client;
pub mod daemon;
pub mod host;
pub mod http;
pub mod kinds;
pub mod manifest;
pub mod model;
pub mod plan;
pub mod reconcile;
pub mod service;
pub mod status;
pub mod store;
pub mod ui;
pub mod watch;
