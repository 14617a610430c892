//! The volumes of `zfs` pools.

mod datasets;
mod lineage;
mod pool;
mod replica;
mod session;

pub use pool::ZfsPool;
pub use replica::ZfsReplica;
