//! Backups and recoveries of the database, and new addresses of members. The daemon does what concerns its files.

pub mod control;
pub mod kept_images;
pub mod kept_snapshots;
pub mod lost_revisions;
pub mod present;
pub mod report;
pub mod rewrite;
#[cfg(test)]
mod tests;
