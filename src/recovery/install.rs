//! Puts another database in place of a member's own. One rename decides it: after a crash the next start does the rest.

use super::archive;
use super::scratch::Scratch;
use crate::rewrite::name_of;
use seedbed_api::ApiError;
use seedbed_kinds::member::id_of;
use seedbed_membership::durable;
use seedbed_membership::error::api_error;
use seedbed_membership::state_dir::{DatabaseOwner, INSPECTION, NEXT, StateDir};
use seedbed_model::{Config, Object, Timestamp};
use seedbed_service::{Pair, store_failed};
use seedbed_store::DatabaseCopy;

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
