//! Watched directories and git checkouts: when to read them, how to read them whole, and what they then declare.
//! `site` says what a set consists of, [`SetLoader`] loads it, and the loop in `round` applies it to a `target`.
//!
//! [`Tracker`] makes the decisions and has no effects, `tree` reads a consistent snapshot of a tree, `hints` receives
//! the kernel's notifications, and [`Follower`] connects the three. A set that is invalid, half written, empty or
//! missing is never applied: the last good set stays in force.

pub mod child_protocol;
pub mod convergence;
mod follower;
pub mod forge;
pub mod git;
mod hints;
mod kept_tree;
mod loader;
mod program;
pub mod push_hook;
mod references;
mod retry;
pub mod round;
mod scan;
mod secret;
mod set;
pub mod site;
mod sops;
mod tracker;
mod tree;
mod unfinished;

pub use follower::{Follower, FollowerEvent};
pub use loader::{DeclaredSet, ParserFailure, SetLoader, SetRules, Unfit};
pub use program::RunAs;
pub use references::{reference_notes, withhold_references};
pub use scan::{IgnoreScope, Roots, ScanFailure};
pub use secret::{Exec, Resolver, SecretFiles, SecretNames, resolve as resolve_secrets};
pub use secret::{fetch as fetch_secret, has_trailing_space, resolve_with as resolve_secrets_with};
pub use seedbed_manifest::included::FileStamps;
pub use seedbed_manifest::{FileOutlines, OmittedObjects};
pub use set::{Recipe, load, load_with_progress};
pub use sops::SopsKeys;
pub use tracker::{Elapsed, Observation, Tracker, TrackerAction, TrackerCounters, TrackerEvent, WatchTiming};
pub use tree::{Digest, GitLock, RawSource, ReadOutcome, Tree, TreeRead};
pub use unfinished::{GitOperation, open_git_operation};

#[cfg(test)]
mod tests;
