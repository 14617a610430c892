//! The loop that removes backups from this member: expired ones, those of deleted objects, those that were imported, and what a
//! crash has left of any.

use seedbed_kinds::data::DataState;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::backups;
use crate::state::Workloads;
use seedbed_api::ApiError;
use seedbed_host::transfer::{BackupFiles, Transfer};
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::{DataId, KeptRecord};
use seedbed_kinds::instance::Instance;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_model::{Generation, Object, ReadSet};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::error::store_failed;
use seedbed_service::machine::failed;
use seedbed_service::objects::backup_records::{RECORD, identity_of};
use seedbed_service::objects::lost_revisions::LostRevisions;

const EVERY: Duration = Duration::from_secs(60);

/// The loop.
pub struct BackupCleanup(pub Arc<Workloads>);

impl BackgroundLoop for BackupCleanup {
    const SCHEDULE: Schedule = Schedule { retry: EVERY, is_cancellable: true, ..Schedule::named("backup-cleanup") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        remove_unused(&self.0).await.map(|()| NextRound::After(EVERY))
    }
}

async fn remove_unused(workloads: &Workloads) -> Result<(), ApiError> {
    let server = &workloads.server;
    let names = BackupFiles::of(&server.host).names().map_err(failed)?;
    let mut unused: BTreeSet<&str> = names.iter().map(|name| name.trim_end_matches(RECORD)).collect();
    // Whoever has let go of a file by now has also written what refers to it.
    unused.retain(|file| workloads.backup_locks.try_hold(file).is_some());
    if unused.is_empty() {
        return Ok(());
    }
    let store = server.replica.store();
    store.read_index().await.map_err(store_failed)?;
    let lost = LostRevisions::read(&store).map_err(store_failed)?;
    let kinds = [Instance::KIND, StorageVolume::KIND, KeptRecord::OBJECTS_KIND].map(Into::into);
    let state = store.part(&|_| ReadSet { kinds: kinds.clone().into(), ..ReadSet::default() }).map_err(store_failed)?;
    // A pruned object may return with its kept data.
    let mut objects: Vec<Object> = state.of_kind(KeptRecord::OBJECTS_KIND).flat_map(KeptRecord::objects_in).collect();
    objects.extend(state.objects.into_values().filter(|object| DataId::applies_to(&object.key)));
    for record in backups::all(workloads).await? {
        let owner = objects.iter().find(|object| object.uid == record.uid && record.is_of(object));
        let has_owner = owner.is_some() || objects.iter().any(|object| record.is_of(object));
        if (has_owner || lost.contains(record.uid)) && record.expires_at.is_none_or(|at| at > server.replica.now()) {
            unused.remove(record.file.as_str());
        }
        // A record of an earlier release would lose its instance with a rename.
        if let Some(identity) = owner.filter(|_| record.identity.is_none()).and_then(identity_of) {
            backups::revise(workloads, &record.file, |record| record.identity = Some(identity)).await?;
        }
    }
    for file in objects.iter().filter_map(awaited) {
        unused.remove(file.as_str());
    }
    for file in unused {
        backups::remove(workloads, file).await?;
    }
    Ok(())
}

/// The file that an object is still to be made of.
fn awaited(object: &Object) -> Option<String> {
    let Transfer::Backup { file, .. } = DataState::of(&object.spec).transfer? else {
        return None;
    };
    object.assigned().any(|(_, placement)| placement.applied_generation == Generation(0)).then_some(file)
}
