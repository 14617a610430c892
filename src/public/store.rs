//! Raft and SQLite.

pub use seedbed_store::{
    AuditQuery, BlockingIo, BoxFuture, ChangesSince, DatabaseCopy, DirLock, Epoch, Freshness, Incoming, Leadership,
    MemoryState, Peer, PeerStatus, Role, Rpc, StateView, StoppingMembers, Store, StoreError, StoreOptions, Timing,
    TopicSubscription, Transition, Transport, TransportError, block_in_place, needs_action, transition,
};

old_names!(store);
