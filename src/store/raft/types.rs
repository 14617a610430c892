//! The types that openraft is built with here, and short names for those that it derives.

use std::fmt;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use openraft::type_config::alias;
use serde::{Deserialize, Serialize};

use crate::options::Peer;
use seedbed_model::{Command, Level, MemberId, Reply, Report};

openraft::declare_raft_types!(
    /// What openraft is instantiated with.
    pub Config:
        D = Proposal,
        R = Reply,
        NodeId = u64,
        Node = Node,
);

pub type RaftEntry = alias::EntryOf<Config>;
pub type LogId = alias::LogIdOf<Config>;
pub type Vote = alias::VoteOf<Config>;
pub type StoredMembership = alias::StoredMembershipOf<Config>;
pub type SnapshotMeta = alias::SnapshotMetaOf<Config>;
pub type RaftSnapshot = alias::SnapshotOf<Config, PathBuf>;

/// A command in the format of the log, see [`codec`](super::codec).
///
/// openraft does not read the bytes, so that its format and ours change separately.
#[derive(Clone, Serialize, Deserialize)]
#[serde(from = "Vec<u8>", into = "Vec<u8>")]
pub struct Proposal {
    pub bytes: Bytes,
    /// The parsed command, if it was known when the bytes were made.
    owned: Option<Arc<Command>>,
    /// The same for as long as its proposer waits. This saves the leader from parsing it again.
    shared: Weak<Command>,
}

impl Proposal {
    /// A command and its encoding.
    pub fn parsed(bytes: Bytes, command: Command) -> Self {
        let command = Arc::new(command);
        Self { bytes, shared: Arc::downgrade(&command), owned: Some(command) }
    }

    /// A command as text.
    pub fn unparsed(bytes: Bytes) -> Self {
        Self { bytes, owned: None, shared: Weak::new() }
    }

    /// A copy for the log. It does not keep the parsed command alive, which is about twenty times as large as its text.
    #[must_use]
    pub fn for_log(&self) -> Self {
        Self { owned: None, ..self.clone() }
    }

    /// The parsed command, if it is still at hand.
    pub fn command(&self) -> Option<Arc<Command>> {
        self.shared.upgrade()
    }

    /// The command, if it is known to be a report.
    pub fn report(&self) -> Option<&Report> {
        match self.owned.as_deref()? {
            Command::Report(report) => Some(report),
            Command::Write(_) => None,
        }
    }
}

impl From<Vec<u8>> for Proposal {
    fn from(bytes: Vec<u8>) -> Self {
        Self::unparsed(bytes.into())
    }
}

impl From<Proposal> for Vec<u8> {
    fn from(proposal: Proposal) -> Self {
        proposal.bytes.into()
    }
}

impl PartialEq for Proposal {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes
    }
}

impl fmt::Debug for Proposal {
    /// Prints only the size: a command may contain secrets, which must not appear in a log file.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Proposal({} bytes)", self.bytes.len())
    }
}

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// What the Raft membership stores of a member beside its id. It changes only through the log, so that all members
/// agree on the level that every member speaks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    pub addr: String,
    /// Format 0 had none.
    #[serde(default = "oldest_level")]
    pub level: Level,
}

fn oldest_level() -> Level {
    Level::OLDEST
}

/// A member as a node of openraft.
pub fn node(peer: &Peer, level: Level) -> Node {
    Node { addr: peer.address.clone(), level }
}

/// The member behind a node of openraft.
pub fn peer(id: u64, node: &Node) -> Peer {
    Peer { id: MemberId(id), address: node.addr.clone() }
}

/// The level that all of these members speak.
pub fn common_level<'a>(nodes: impl Iterator<Item = &'a Node>) -> Level {
    nodes.map(|node| node.level).min().unwrap_or(Level::OLDEST)
}
