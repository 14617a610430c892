//! The volumes of `zfs` pools.

mod datasets;
mod pool;
mod session;
mod stream;

pub use pool::ZfsPool;
