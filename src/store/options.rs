//! Options of a store.

use std::path::PathBuf;
use std::time::Duration;

use super::blocking::BlockingIo;
use seedbed_model::{Level, MemberId};

/// The directory, the identity and the timing of one member's store.
#[derive(Clone, Debug)]
pub struct StoreOptions {
    /// The directory of the database: made when it is missing, mode 0700.
    pub dir: PathBuf,
    /// This member. The id must be the one that the directory was made with.
    pub me: Peer,
    /// The newest level that this program speaks: [`Level::NEWEST`], except in tests of members with different
    /// versions.
    pub level: Level,
    /// The time limits of Raft.
    pub timing: Timing,
    /// Who waits for the disk.
    pub io: BlockingIo,
}

/// A member as Raft knows it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Peer {
    /// Never reused after the member has left.
    pub id: MemberId,
    /// `ip:port`; empty while the member is standalone.
    pub address: String,
}

/// The time limits of Raft, and how much of the log it keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Timing {
    /// Milliseconds between two heartbeats of the leader.
    pub heartbeat_ms: u64,
    /// The shortest election timeout, in milliseconds: a follower that hears no leader for so long starts an election.
    pub election_ms_min: u64,
    /// The longest election timeout, in milliseconds. A failover takes about this plus a random value between both.
    pub election_ms_max: u64,
    /// The number of entries after which a snapshot is taken.
    pub snapshot_after_entries: u64,
    /// The number of entries that stay in the log after a snapshot, for members that were briefly away.
    pub keep_entries: u64,
    /// How long a call of a client waits, in milliseconds, before its outcome counts as unknown. A write waits 5 s
    /// more for each MiB.
    pub wait_ms_max: u64,
}

impl Default for Timing {
    /// For members in one building: a killed leader is replaced after about a second. A follower starts an election
    /// after `election_ms_max` of silence plus a random part, so up to three heartbeats may be lost. More frequent
    /// heartbeats would only cost idle members CPU time.
    fn default() -> Self {
        Self {
            heartbeat_ms: 250,
            election_ms_min: 300,
            election_ms_max: 600,
            snapshot_after_entries: 5000,
            keep_entries: 2000,
            wait_ms_max: 10_000,
        }
    }
}

impl Timing {
    /// How long a call of a client waits.
    pub fn wait(&self) -> Duration {
        Duration::from_millis(self.wait_ms_max)
    }
}
