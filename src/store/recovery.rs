//! Copies of the database, for backups and recoveries. A copy is changed, and then replaces the original as a whole.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};

use openraft::Membership;

use super::error::StoreError;
use super::handle::Store;
use super::options::Peer;
use super::raft::codec;
use super::raft::epoch::Epoch;
use super::raft::types::{LogId, Node, StoredMembership, common_level, node};
use super::{disk, log, machine};
use seedbed_model::{ClusterState, CollectMap as _, Level, MemberId, Term, Timestamp, Write};

/// A checked copy of the state in a directory of its own. All methods wait for the disk.
pub struct DatabaseCopy {
    dir: PathBuf,
    state: ClusterState,
    group: StoredMembership,
    last: LogId,
}

impl DatabaseCopy {
    /// The name of its one file.
    pub const FILE: &'static str = machine::FILE;

    /// Opens the copy in `dir` for a program that `speaks` this level.
    ///
    /// # Errors
    /// When it is damaged, empty, foreign, or newer than this program.
    pub fn open(dir: &Path, speaks: Level) -> Result<Self, StoreError> {
        let (state, group, last) = machine::offline::read(dir, speaks)?;
        Ok(Self { dir: dir.to_owned(), state, group, last })
    }

    /// Copies what the store in `database` has applied into the empty directory `dir`, while it runs.
    ///
    /// # Errors
    /// Those of [`open`](Self::open), and of the disk.
    pub fn of_applied(database: &Path, dir: &Path, speaks: Level) -> Result<Self, StoreError> {
        machine::offline::copy(database, dir)?;
        Self::open(dir, speaks)
    }

    /// The same with the rest of its log applied: a lost leader may have acknowledged any of these entries.
    ///
    /// # Errors
    /// Those of [`open`](Self::open), and of the disk.
    pub fn of_whole_log(database: &Path, dir: &Path, speaks: Level) -> Result<Self, StoreError> {
        let last = machine::offline::copy_newest(database, dir)?;
        machine::offline::replay(dir, &log::offline::entries_after(database, last)?, speaks)?;
        Self::open(dir, speaks)
    }

    /// The SHA-256 of the copy in `dir`, in hexadecimal.
    ///
    /// # Errors
    /// When it cannot be read.
    pub fn digest(dir: &Path) -> Result<String, StoreError> {
        machine::digest(&dir.join(Self::FILE))
    }

    /// How many members vote. One that was removed may still be among them.
    pub fn n_voters(&self) -> usize {
        self.group.membership().voter_ids().count()
    }

    /// Its directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// All objects.
    pub fn state(&self) -> &ClusterState {
        &self.state
    }

    /// The term of its last entry.
    pub fn term(&self) -> Term {
        Term(self.last.leader_id.term)
    }

    /// The index of its last entry.
    pub fn last_index(&self) -> u64 {
        self.last.index
    }

    /// The level of its Raft group.
    pub fn level(&self) -> Level {
        common_level(self.group.membership().nodes().map(|(_, node)| node))
    }

    /// Whether a member votes.
    pub fn is_voter(&self, id: MemberId) -> bool {
        self.group.membership().voter_ids().any(|voter| voter == id.0)
    }

    /// Whether it can replace `database` within an epoch: Raft relies on the votes and the entries of its member, so
    /// none of them may be later than this copy.
    ///
    /// # Errors
    /// When that log cannot be read.
    pub fn supersedes(&self, database: &Path) -> Result<bool, StoreError> {
        Ok(!log::offline::is_ahead_of(database, self.last)?)
    }

    /// Makes `state` the first of `epoch`. Its revision must be later than all before it.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn begin(&mut self, epoch: Epoch, state: ClusterState, by: &str, at: Timestamp) -> Result<(), StoreError> {
        let id = codec::log_id(epoch.first_term(), 0, state.revision.0);
        let (request, by, expect, changes) = (String::new(), by.to_owned(), Vec::new(), Vec::new());
        let write = Write { request, at, by, origin: None, expect, changes };
        machine::offline::rewrite(&self.dir, &self.state, &state, id, write)?;
        (self.state, self.last) = (state, id);
        Ok(())
    }

    /// Makes `members` the Raft group, in which only `voter` votes.
    ///
    /// # Errors
    /// When the file cannot be written, or the voter is none of the members.
    pub fn regroup(&mut self, voter: MemberId, members: &[Peer], level: Level) -> Result<(), StoreError> {
        let nodes: BTreeMap<u64, Node> = members.iter().map(|peer| (peer.id.0, node(peer, level))).collect_map();
        let group = Membership::<u64, Node>::new(vec![BTreeSet::from([voter.0])], nodes).map_err(|error| {
            StoreError::Membership { doing: format!("make member {voter} the only voter"), detail: error.to_string() }
        })?;
        self.group = StoredMembership::new(Some(self.last), group);
        machine::offline::set_group(&self.dir, &self.group)
    }

    /// Makes its directory a durable database, which the store of `member` can open.
    ///
    /// # Errors
    /// When the files cannot be written.
    pub fn complete(&self, member: MemberId) -> Result<(), StoreError> {
        log::offline::create(&self.dir, member, self.last)?;
        let path = self.dir.join(Self::FILE);
        File::open(&path).and_then(|file| file.sync_all()).map_err(disk::disk("sync", &path))?;
        disk::sync_dir(&self.dir)
    }
}

impl Store {
    /// The epoch that this member is in.
    pub fn epoch(&self) -> Epoch {
        self.inner.log.epoch().unwrap_or_default()
    }

    /// The term of the last entry in this member's log.
    pub fn last_log_term(&self) -> Term {
        self.inner.log.last_term()
    }

    /// Returns when a member of a later epoch has called. Only one task may wait here.
    pub async fn superseded(&self) {
        self.inner.log.superseded().notified().await;
    }
}
