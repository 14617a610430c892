//! Answers the actuators of this member: where a target is, and whether a new object may begin empty.

use std::sync::Arc;

use crate::coverage;
use crate::coverage::{is_instance, repository_of};
use seedbed_api::ApiError;
use seedbed_host::backups::{BackupCatalog, BackupRepository, RestoredVolume};
use seedbed_host::{HostError, Retirements};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backup_target::BackupTarget;
use seedbed_kinds::backups::{AwaitedRestore, BackupRestore, BackupStatus, argument_words};
use seedbed_kinds::holders;
use seedbed_model::{Key, MemberName, ReasonCode, Revision, suggest};
use seedbed_service::{Replica, rfc3339, store_failed};

/// The targets and the statuses in this member's replica.
pub struct StoredTargets(pub Arc<Replica>);

impl StoredTargets {
    fn is_awaited(&self, key: &Key) -> Result<bool, ApiError> {
        let get = |key: &Key| self.0.store().get(key).map_err(store_failed);
        // One entry turns the record into the request, so the record is read first.
        Ok(get(&AwaitedRestore::key(key))?.is_some() || get(key)?.is_some_and(|it| BackupRestore::is_open(&it)))
    }

    fn lost_files(&self, key: &Key, uid: Revision) -> Result<Option<BackupStatus>, ApiError> {
        let store = self.0.store();
        // A volume may have been lost on another member, under another key.
        let records = match is_instance(key) {
            true => store.get(&BackupStatus::key(key)).map(Vec::from_iter),
            false => store.list(BackupStatus::KIND),
        };
        let records = records.map_err(store_failed)?;
        if records.is_empty() {
            return Ok(None);
        }
        let members: Vec<MemberName> = self.0.members()?.into_iter().map(|it| MemberName(it.key.name)).collect();
        Ok(records.iter().filter_map(BackupStatus::of).find(|status| status.is_of_lost_files((key, uid), &members)))
    }
}

impl BackupCatalog for StoredTargets {
    fn repository(&self, target: &str) -> Result<BackupRepository, HostError> {
        let stored = self.0.store().get(&BackupTarget::key(target)).map_err(store_failed);
        let found = stored.and_then(|stored| repository_of(stored.as_ref(), target));
        found.map_err(|error| HostError::transient("restore it", ReasonCode::NoRepository, error.message))
    }

    fn restored_with(&self, key: &Key) -> Result<Vec<RestoredVolume>, HostError> {
        let unread = |error: ApiError| HostError::transient("restore it", ReasonCode::IoFailed, error.message);
        let (state, mut parts) = (coverage::read(&self.0).map_err(unread)?, Vec::new());
        for (other, restore) in state.get(key).into_iter().flat_map(|it| coverage::restored_with(it, &state)) {
            let (from, keep_as) = (restore.tree(self)?, self.0.place(&other.key, other.uid, Some(restore.request))?);
            parts.extend(holders::volume_of(other, &state).map(|volume| RestoredVolume { from, volume, keep_as }));
        }
        Ok(parts)
    }

    fn allow_empty(&self, key: &Key, uid: Revision) -> Result<(), HostError> {
        let unread = |error: ApiError| HostError::transient("create it", ReasonCode::IoFailed, error.message);
        if self.is_awaited(key).map_err(unread)? {
            return Err(HostError::transient("create it", ReasonCode::AwaitsOthers, "its restore is about to begin"));
        }
        let Some(BackupStatus { target, last: Some(last), .. }) = self.lost_files(key, uid).map_err(unread)? else {
            return Ok(());
        };
        let (taken_at, name) = (rfc3339(last.taken_at), argument_words(key));
        let cause = format!("its files were lost with a member, and the target `{target}` has a backup of {taken_at}");
        Err(HostError::permanent("create it", ReasonCode::AwaitsRestore, cause).hinting(format!(
            "to restore it: {}; to begin without its files: {}",
            suggest!("backup restore {}", name),
            suggest!("backup cancel {} --start-empty", name)
        )))
    }
}
