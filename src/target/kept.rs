//! The data that applies have set aside.

use super::error::TargetFuture;
use seedbed_api::replication::{KeptRestorePost, KeptStatus};

/// What a restore has done.
#[derive(Debug, Default)]
pub struct RestoredData {
    /// The objects that have got files, as keys.
    pub keys: Vec<String>,
    /// What the user has to know about them.
    pub warnings: Vec<String>,
}

/// The kept data of a target.
pub trait TargetKeptData {
    /// All of it.
    fn kept_data(&self) -> TargetFuture<'_, Vec<KeptStatus>>;

    /// Gives it back to the object that had it, or as a copy to a new one.
    fn restore_kept<'a>(&'a self, request: &'a KeptRestorePost) -> TargetFuture<'a, RestoredData>;

    /// Destroys it before its time is over.
    fn delete_kept<'a>(&'a self, id: &'a str) -> TargetFuture<'a, ()>;
}
