//! Copies of released types that have changed since, and the functions that take them. Each converts and passes the call on.

#[macro_use]
mod forward;
#[macro_use]
mod kind;

pub mod apply;
pub mod certificate;
pub mod controller;
pub mod fake;
pub mod host;
pub mod instance;
pub mod volume;
