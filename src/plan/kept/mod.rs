//! What happens to data that an object gives up.
//!
//! Every entry passes [`admit`]. It refuses a loss that the author has not accepted, retires the data that is to be kept,
//! and orders members to keep or to destroy each root and volume.
//! A plan or [a request](restore) gives such data back, and [the collector](collect) decides when it is destroyed.

pub mod cancelled;
pub mod collect;
mod copies;
mod disks;
pub(crate) mod losses;
mod new_disks;
mod orders;
pub mod restore;
mod retire;
pub(crate) mod returning;
pub(crate) mod roots;

pub use disks::{ExchangedDisk, exchanged_disks};
pub use new_disks::MovedPath;
pub use retire::{admit, may_concern, read_set};
