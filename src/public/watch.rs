//! Watched directories and git checkouts.

pub use seedbed_sync::{
    Digest, Elapsed, Exec, Follower, FollowerEvent, Observation, RawSource, ReadOutcome, Recipe, Resolver, Roots,
    RunAs, SecretFiles, SecretNames, Tracker, TrackerAction, TrackerCounters, TrackerEvent, Tree, TreeRead, Verdict,
    WatchTiming, load, load_with_progress, resolve_secrets,
};

old_names!(watch);

/// Protocol between the daemon and the child process that parses a set.
pub mod child_protocol {
    pub use seedbed_sync::child_protocol::{Header, LoadedSet, ReplyLine, serve};
}

/// Git checkouts.
pub mod git {
    pub use seedbed_sync::git::{Checkout, GitError, GitRemote, fetch, is_open_to_all, needs_no_files, remove};

    old_names!(git);
}
