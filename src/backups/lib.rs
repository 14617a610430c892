//! Backups off the cluster: instances, volumes and the database go to restic repositories, and come back from them.
//!
//! The member of an object makes and verifies its backups. The leader creates repositories, backs up the database and deletes
//! old backups. A restore is a request in the object, which its member fulfils like any other: see `kinds::backups`.

mod catalog;
mod check;
mod coverage;
mod create;
mod expiry;
mod journal;
mod layout;
mod leader_loop;
mod member_loop;
mod metrics;
mod records;
mod repository;
mod restore;
mod retention;
mod routes;
mod schedule;
mod search;
mod state;
mod verify;

pub use catalog::StoredTargets;
pub use leader_loop::TargetLoop;
pub use member_loop::BackupLoop;
pub use metrics::metrics;
pub use routes::routes;
pub use state::{BackupService, DatabaseSource};
