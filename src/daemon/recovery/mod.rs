//! Backups and recoveries of the database, and new addresses of members.
//!
//! A restore and a recovery from quorum loss are one thing: a member makes a new database of an old state (`prepare`), in
//! a new [epoch](seedbed_store::Epoch) in which it votes alone, and puts it in place of its own (`install`). The others
//! find out, and take a copy of it (`follow`). New addresses need no epoch, and lose nothing (`renumber`).

mod addresses;
mod archive;
mod control;
mod epoch_query;
mod fetch;
mod follow;
mod install;
mod prepare;
mod renumber;
mod resync;
mod schedule;
mod scratch;
mod stopped;
mod switch;

pub(super) use addresses::listen_keys_now;
pub use archive::BackupInfo;
pub(super) use control::{Control, begin, spawn_tasks};
pub use prepare::PreparedRecovery;
pub use stopped::{DatabaseListing, DatabaseMember, StoppedMember, list_database, stored_backups, verify_backup};
