//! The name and version of the running program, and the commit that it was built from.
//!
//! `main` declares the commit. As a constant of this crate, it would rebuild all others after every commit.

use std::sync::OnceLock;

/// The name of the program with the daemon.
pub const FULL: &str = "seedbed";
/// The name of the program that has only the commands for manifests.
pub const LITE: &str = "seedbed-lite";

static NAME: OnceLock<&'static str> = OnceLock::new();
static COMMIT: OnceLock<&'static str> = OnceLock::new();
static FULL_VERSION: OnceLock<String> = OnceLock::new();

/// Declares the name of a program that is not `seedbed`.
pub fn declare_name(name: &'static str) {
    NAME.get_or_init(|| name);
}

/// The name under which hints call this program.
pub fn name() -> &'static str {
    NAME.get().copied().unwrap_or(FULL)
}

/// Declares the commit, if the build knew it. The first declaration stays.
pub fn declare_commit(commit: Option<&'static str>) {
    if let Some(commit) = commit {
        COMMIT.get_or_init(|| commit);
        FULL_VERSION.get_or_init(|| format!("{} ({commit})", env!("CARGO_PKG_VERSION")));
    }
}

/// The declared commit.
pub fn commit() -> Option<&'static str> {
    COMMIT.get().copied()
}

/// The version with the commit, such as `0.2.0 (38faa77c)`.
pub fn full_version() -> &'static str {
    FULL_VERSION.get().map_or(env!("CARGO_PKG_VERSION"), String::as_str)
}
