//! The commands that need no daemon in their own process: those for manifests. The program `seedbed-lite` has only these, and
//! the full program has the same code.

#![expect(missing_docs, reason = "the modules are public only for the crates above")]

pub mod apply;
mod base;
mod checkout;
pub mod command;
pub mod consent;
pub mod download;
pub mod duration;
mod editing;
pub mod explain;
pub mod follow;
mod git_command;
pub mod global;
pub mod help;
pub mod migrate;
mod output;
mod overwrite;
mod parallel;
mod refusals;
pub mod remote;
pub mod render;
pub mod schema;
pub mod session;
pub mod site;
pub mod status_view;
pub mod time_left;
mod total;
pub mod validate;
