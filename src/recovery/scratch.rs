//! Private directories for unfinished copies of the database.

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use seedbed_api::ApiError;
use seedbed_membership::state_dir::StateDir;
use seedbed_service::{Release, store_failed};
use seedbed_store::DatabaseCopy;

/// The directory for them in the state directory. A daemon empties it when it starts.
pub const SCRATCH: &str = "database.scratch";

/// A directory that goes with this value.
pub struct Scratch(PathBuf);

impl Scratch {
    /// One on the disk of the database.
    pub fn beside(dir: &StateDir) -> Result<Self, ApiError> {
        Self::below(&dir.path(SCRATCH))
    }

    /// One in `parent`.
    pub fn below(parent: &Path) -> Result<Self, ApiError> {
        let path = parent.join(format!("seedbed-{}", uuid::Uuid::new_v4().simple()));
        DirBuilder::new().recursive(true).mode(0o700).create(&path).map_err(failed("create", &path))?;
        Ok(Self(path))
    }

    /// Copies what a store has applied into it.
    pub fn copy_applied(&self, database: &Path) -> Result<DatabaseCopy, ApiError> {
        DatabaseCopy::of_applied(database, &self.0, Release::running().level).map_err(store_failed)
    }

    /// The same with the rest of the log applied.
    pub fn copy_whole_log(&self, database: &Path) -> Result<DatabaseCopy, ApiError> {
        DatabaseCopy::of_whole_log(database, &self.0, Release::running().level).map_err(store_failed)
    }

    /// Where it is.
    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _it_may_be_the_database_now = fs::remove_dir_all(&self.0);
    }
}

/// Words an error of the system.
pub fn failed(doing: &str, path: &Path) -> impl FnOnce(io::Error) -> ApiError + use<> {
    let what = format!("cannot {doing} `{}`", path.display());
    move |cause| ApiError::failed(format!("{what}: {cause}"))
}
