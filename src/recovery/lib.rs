//! Backups and recoveries of the database, and new addresses of members.
//!
//! A restore and a recovery from quorum loss are one thing: a member makes a new database of an old state (`prepare`), in
//! a new [epoch](seedbed_store::Epoch) in which it votes alone, and puts it in place of its own (`install`). The others
//! find out, and take a copy of it (`follow`). New addresses need no epoch, and lose nothing (`renumber`).

mod addresses;
mod archive;
mod epoch_query;
mod fetch;
mod follow;
mod forgotten;
mod install;
mod loops;
mod prepare;
mod present;
mod renumber;
mod report;
mod requests;
mod resync;
mod rewrite;
mod routes;
mod run_mode;
mod schedule;
mod scratch;
mod stopped;
mod switch;
#[cfg(test)]
mod tests;

pub use archive::BackupInfo;
pub use loops::{begin, start_loops};
pub use prepare::PreparedRecovery;
pub use renumber::renumber;
pub use requests::backup;
pub use routes::routes;
pub use stopped::{DatabaseListing, DatabaseMember, StoppedMember, list_database, stored_backups, verify_backup};
