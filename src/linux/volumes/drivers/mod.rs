//! What the drivers of pools do differently with volumes. The steps are written once, against [`Driver`].

mod driver;
mod lvm;
mod mount;
mod names;
mod pools;
pub mod subvolumes;
pub mod tools;
mod tree;
mod zfs;

pub use driver::Driver;
pub use pools::Drivers;
pub use tree::{exchange, sync_parent};
pub use zfs::ZfsReplica;
