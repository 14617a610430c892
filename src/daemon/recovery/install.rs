//! Puts another database in place of a member's own. One rename decides it: after a crash the next start does the rest.

use super::archive;
use super::scratch::Scratch;
use crate::context::api_error;
use crate::durable;
use crate::error::DaemonError;
use crate::state_dir::{DatabaseOwner, StateDir};
use seedbed_api::ApiError;
use seedbed_kinds::member::id_of;
use seedbed_model::{Config, Object, Timestamp};
use seedbed_service::recovery::rewrite::name_of;
use seedbed_service::{Pair, store_failed};
use seedbed_store::DatabaseCopy;

/// A whole database that is about to replace the present one.
const NEXT: &str = "database.next";
/// Marks a database as a copy for inspection.
const INSPECTION: &str = "inspection";

/// A database that is ready to be installed.
pub struct Staged {
    scratch: Scratch,
    /// The certificate of the cluster that it names, if this member does not have it yet.
    pub pair: Option<Pair>,
}

impl Staged {
    /// Makes the copy in `scratch` the database of the member with the record `me`.
    pub fn new(dir: &StateDir, scratch: Scratch, copy: &DatabaseCopy, me: &Object) -> Result<Self, ApiError> {
        let (id, address) = (id_of(me), me.spec.text("address").to_owned());
        copy.complete(id).map_err(store_failed)?;
        let owner = DatabaseOwner { id, address, name: Some(name_of(me)), listen: Config::default() };
        dir.set_owner(scratch.path(), &owner).map_err(|error| api_error(&error))?;
        Ok(Self { scratch, pair: None })
    }

    /// Makes it a copy for inspection, for good.
    pub fn mark_for_inspection(&self) -> Result<(), ApiError> {
        durable::write(&self.scratch.path().join(INSPECTION), "", 0o600).map_err(|error| api_error(&error))
    }

    /// Replaces the database, which no store may have open. The old one is kept, if it can be read also as a backup.
    pub fn install(self, dir: &StateDir, now: Timestamp) -> Result<(), ApiError> {
        let scratch = Scratch::beside(dir)?;
        if let Ok(old) = scratch.copy_whole_log(&dir.database()) {
            archive::keep(dir, &old, &archive::file_at(dir, "replaced-", now), now)?;
        }
        if let Some(pair) = &self.pair {
            dir.set_pair("cluster", Some(pair)).map_err(|error| api_error(&error))?;
        }
        let decided = durable::rename(self.scratch.path(), &dir.path(NEXT));
        decided.and_then(|()| dir.finish_recovery()).map_err(|error| api_error(&error))
    }
}

impl StateDir {
    /// Finishes the replacement of the database, if one was decided.
    pub fn finish_recovery(&self) -> Result<(), DaemonError> {
        if !self.path(NEXT).exists() {
            return Ok(());
        }
        let mut names = (1..u64::MAX).map(|number| self.path(&format!("database.replaced.{number}")));
        durable::rename_if_there(&self.database(), &names.find(|name| !name.exists()).unwrap_or_default())?;
        durable::rename(&self.path(NEXT), &self.database())
    }

    /// Whether the database is a copy for inspection. Its daemon has no real host, no loops, no ports and no peers, and
    /// takes no changes.
    pub fn is_for_inspection(&self) -> bool {
        self.database().join(INSPECTION).exists()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replacement_is_finished_wherever_a_crash_has_left_it() {
        for old in ["database", "database.replaced.1"] {
            let top = tempfile::tempdir().unwrap();
            std::fs::create_dir_all(top.path().join(old).join("old")).unwrap();
            std::fs::create_dir_all(top.path().join(NEXT).join("new")).unwrap();
            let dir = StateDir::open(top.path()).unwrap();
            assert!(dir.path("database/new").exists() && dir.path("database.replaced.1/old").exists());
        }
    }
}
