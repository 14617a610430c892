//! The replicated store: openraft with a durable log in SQLite and a state machine in SQLite.
//!
//! Any member accepts a command through [`Store::submit`]. The leader appends it to the log, where it is committed once
//! most voters have it on disk. Every member then applies it with [`transition`], which knows no resource kind. Reads
//! are local. The daemon supplies the network as a [`Transport`].
//!
//! `raft` holds openraft and its network, `log` the storage of its log, `machine` its state machine. `raft/codec` and
//! `raft/wire` define the formats that other members read.

mod block_in_place;
mod blocking;
mod compaction;
mod disk;
mod error;
mod failure;
pub mod format_0;
mod freshness;
mod handle;
mod inner;
mod leader_contact;
mod lock;
mod log;
mod machine;
mod options;
mod queries;
mod recovery;
mod report_batches;
pub mod reserve;
mod submit;
mod tasks;

pub use block_in_place::block_in_place;
pub use blocking::BlockingIo;
pub use error::StoreError;
pub use freshness::Freshness;
pub use handle::Store;
pub use lock::DirLock;
pub use machine::apply::{Transition, needs_action, transition};
pub use machine::memory_state::MemoryState;
pub use machine::state_view::StateView;
pub use machine::{AuditQuery, ChangesSince, Incoming, TopicSubscription};
pub use options::{Peer, StoreOptions, Timing};
pub use raft::codec::COMMAND_BYTES_MAX;
pub use raft::epoch::Epoch;
pub use raft::leadership::{Leadership, PeerStatus, Role};
pub use raft::stopping::StoppingMembers;
pub use raft::transport::{BoxFuture, Rpc, Transport, TransportError};
pub use recovery::DatabaseCopy;

mod raft;
mod read_index;
#[cfg(test)]
mod tests;
