//! Errors of the store, worded for operators.

use std::io;
use std::path::PathBuf;

use seedbed_model::{Level, MemberId, suggest};

/// A failure of the store.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The directory or a file in it cannot be used.
    #[error("cannot {doing} `{}`: check that the directory exists, belongs to this user and is on a writable disk", .path.display())]
    Disk {
        /// What was being done: `open`, `create`, `rename` …
        doing: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// SQLite failed on one of the two files.
    #[error("cannot {doing} `{}`", .path.display())]
    Database {
        /// What was being done.
        doing: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of SQLite.
        #[source]
        source: rusqlite::Error,
    },
    /// The file is no database of Seedbed.
    #[error("`{}` is not a database of seedbed: move it away, or choose another state directory", .path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
    },
    /// The file was written by a newer version.
    #[error("`{}` has version {found} of its tables, but seedbed {} knows only version {known}: install the seedbed that wrote it, or a newer one", .path.display(), env!("CARGO_PKG_VERSION"))]
    Newer {
        /// The file.
        path: PathBuf,
        /// Its format.
        found: u32,
        /// The newest format that this program knows.
        known: u32,
    },
    /// The cluster has switched to a later level than this program speaks.
    #[error(
        "this cluster has switched to level {level}, but this seedbed supports only level {speaks}: install the version that ran here before, or a newer one"
    )]
    Level {
        /// The level that all members speak.
        level: Level,
        /// The newest level that this program speaks.
        speaks: Level,
    },
    /// Another process uses the directory.
    #[error("another process uses the database in `{}`: stop that daemon first", .path.display())]
    InUse {
        /// The directory.
        path: PathBuf,
    },
    /// The directory belongs to another member.
    #[error("the database in `{}` belongs to member {found}, not to member {requested}: use the state directory of this member", .path.display())]
    OtherMember {
        /// The directory.
        path: PathBuf,
        /// The member that it belongs to.
        found: MemberId,
        /// The member that tried to open it.
        requested: MemberId,
    },
    /// A file is corrupt.
    #[error("`{}` is damaged ({detail}): stop the daemon, move the `database` directory away and join the cluster again, or restore a backup", .path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What was found.
        detail: String,
    },
    /// This member was neither bootstrapped nor joined.
    #[error("this member is not part of a cluster yet: run `seedbed init` first")]
    NotFormed,
    /// No leader answers this member.
    #[error(
        "no leader answers this member, whose data is at least {} s old: most voters must be reachable; see `{}`",
        .age.as_secs(),
        suggest!("cluster list")
    )]
    NoLeader {
        /// The time since this member's copy was last current, or since its start.
        age: std::time::Duration,
    },
    /// The call took too long.
    #[error("no answer after {waited_ms} ms")]
    Timeout {
        /// How long it waited, in milliseconds.
        waited_ms: u64,
    },
    /// This member does not lead, and the call works on the leader only.
    #[error("only the leader can do this{}", leader.as_ref().map(|address| format!(": ask the member at {address}")).unwrap_or_default())]
    NotLeader {
        /// Where the leader is, if known.
        leader: Option<String>,
    },
    /// An error occurred after a command had been sent: it may have been applied, or may still be.
    #[error("the outcome is unknown: this may have been carried out; check the current state before you try again")]
    Unknown {
        /// What went wrong.
        #[source]
        cause: Box<StoreError>,
    },
    /// The store has stopped: it takes no writes, and its copy of the state may be stale.
    #[error(
        "the store on this member has stopped: {reason}; no acknowledged write is lost; fix the cause, then start the daemon again"
    )]
    Stopped {
        /// Why, with the cause.
        reason: String,
    },
    /// The daemon is shutting down, or this member switches to another database.
    #[error("this member is shutting down: use another member, or try again in a moment")]
    Closed,
    /// The member list could not be changed.
    #[error("cannot {doing}: {detail}")]
    Membership {
        /// What was being done.
        doing: String,
        /// Why not.
        detail: String,
    },
    /// A command is larger than the log takes.
    #[error("the change has {bytes} bytes, and the limit is {bytes_max}: split it")]
    TooLarge {
        /// Its size.
        bytes: usize,
        /// The largest size.
        bytes_max: usize,
    },
    /// A peer sent something that cannot be read.
    #[error(
        "a peer sent a message that cannot be read ({detail}): check that all members run versions that work together"
    )]
    Message {
        /// What is wrong with it.
        detail: String,
    },
    /// Another member could not be reached, or refused.
    #[error("cannot reach the member at {address}: {detail}")]
    Peer {
        /// Its address.
        address: String,
        /// Why not.
        detail: String,
    },
}
