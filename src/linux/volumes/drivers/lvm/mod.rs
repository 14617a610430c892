//! The volumes of `lvm` pools.

mod pool;
mod session;

pub use pool::LvmPool;
