//! The requests about kept data: to read it, to restore it and to delete it.

use std::time::Duration;

use seedbed_api::ApiError;
use seedbed_api::replication::KeptRestorePost;
use seedbed_host::archive::Section;
use seedbed_host::transfer::{ExportMode, VolumeExport};
use seedbed_host::{ByteStream, Host};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::data::{KeptData, KeptRecord, KeptStage};
use seedbed_kinds::replication::ReplicatedPart;
use seedbed_model::{CollectMap, Expect, Key, Object, suggest};
use seedbed_service::blocking::block_in_place;
use seedbed_service::commit::{self, Consistency, Decision, commit_changes};
use seedbed_service::machine::failed;
use seedbed_service::operations::follow::follow;
use seedbed_service::operations::handle::{OperationHandle, Outcome, with_warnings};
use seedbed_service::{ServerCore, store_failed};

/// How long a member may take to delete kept data.
const DELETE_MAX: Duration = Duration::from_secs(600);
/// How long a restore waits for the member to note its end.
const RELEASE_MAX: Duration = Duration::from_secs(10);

/// The record with this id.
pub fn find(server: &ServerCore, id: &str) -> Result<(Object, KeptData), ApiError> {
    let record = server.replica.store().get(&Key::new(KeptData::KIND, id)).map_err(store_failed)?;
    let found = record.and_then(|record| Some((KeptData::of(&record)?, record))).map(|(kept, record)| (record, kept));
    found.ok_or_else(|| {
        ApiError::not_found(format!("there is no kept data `{id}`; to see all: {}", suggest!("kept list")))
    })
}

/// Asks the member to delete the data.
pub async fn delete(server: &ServerCore, id: &str, by: &str) -> Result<(), ApiError> {
    let decide = || {
        let (record, kept) = find(server, id)?;
        if kept.stage == KeptStage::Restoring {
            return Err(ApiError::conflict(format!(
                "{id} is being restored, and stays; to see where: {}",
                suggest!("status")
            )));
        }
        Ok((vec![Expect::unchanged(&record)], vec![kept.in_stage(KeptStage::Deleting).put()]))
    };
    commit_changes(server, by, decide).await.map(drop)
}

/// Commits a restore, and returns the objects that get files.
pub async fn restore(
    server: &ServerCore,
    KeptRestorePost { id, name }: &KeptRestorePost,
    by: &str,
) -> Result<Vec<Key>, ApiError> {
    let decide = || {
        let (record, kept) = find(server, id)?;
        if kept.member != server.replica.node().name && !server.replica.liveness().is_reachable(&kept.member) {
            return Err(ApiError::unavailable(format!("cannot restore {id}: {} does not answer", kept.member)));
        }
        let state = block_in_place(|| server.replica.store().part(&seedbed_plan::of_revert)).map_err(store_failed)?;
        let name = Some(name.as_str()).filter(|name| !name.is_empty());
        let entry = seedbed_plan::kept::restore::entry(&KeptRecord { record: &record, kept }, name, &state);
        let mut entry = entry.map_err(|refusal| ApiError::new(refusal.status, refusal.message))?;
        entry.changes.0.push(Expect::unchanged(&record));
        Ok(Decision::Losing(commit::entry(&server.replica, by, entry.changes), entry.losses, entry.keys))
    };
    let mut decision = || decide().unwrap_or_else(|error| Decision::Answer(Err(error)));
    commit::commit(server, Consistency::Linearizable, &mut decision).await.map(|(_, keys)| keys)
}

/// Waits until these objects have their files, and the kept data with this id is free for the next request.
pub async fn until_restored(server: &ServerCore, id: &str, keys: &[Key], handle: &OperationHandle) -> Outcome {
    for key in keys {
        let unfinished = |error: ApiError| ApiError {
            message: format!("{}; its member tries again: {}", error.message, suggest!("status {}", key)),
            ..error
        };
        follow(server, key, handle).await.map_err(unfinished)?;
    }
    let is_free = |now: Option<&Object>| {
        now.and_then(KeptData::of).is_none_or(|kept| kept.stage != KeptStage::Restoring).then_some(Ok(()))
    };
    let _restored_anyway =
        commit::wait(&server.replica.store(), &[Key::new(KeptData::KIND, id)], RELEASE_MAX, is_free).await;
    Ok([("restored".to_owned(), keys.iter().map(Key::to_string).collect())].into_iter().collect_map())
}

/// Waits until the member has deleted the data, unless it is away.
pub async fn until_deleted(server: &ServerCore, record: Key, kept: &KeptData) -> Outcome {
    if !server.replica.liveness().is_reachable(&kept.member) {
        return Ok(with_warnings(vec![format!("{} deletes it when it is back", kept.member)]));
    }
    let is_gone = |now: Option<&Object>| now.is_none().then_some(Ok(()));
    commit::wait(&server.replica.store(), &[record], DELETE_MAX, is_gone).await.map(|()| Default::default())
}

/// How requests name a volume of kept data; empty for the root.
pub fn name_of(part: &ReplicatedPart) -> String {
    VolumeName::of(&part.key).map(|it| format!("{}/{}", it.pool, it.name)).unwrap_or_default()
}

/// The root or one volume as a tar archive, on the member that has it.
pub async fn export(host: &Host, kept: &KeptData, volume: &str) -> Result<ByteStream, ApiError> {
    if kept.stage != KeptStage::Kept {
        return Err(ApiError::conflict(format!(
            "{} is still renaming, restoring or deleting the data; see: {}",
            kept.member,
            suggest!("kept list")
        )));
    }
    let missing =
        || ApiError::not_found(format!("the kept data has no volume `{volume}`; see: {}", suggest!("kept list")));
    let part = kept.parts.iter().find(|part| volume.is_empty() || name_of(part) == volume).ok_or_else(missing)?;
    let export = VolumeExport { sections: vec![Section::volume("kept")], ..VolumeExport::default() };
    host.volumes.export(&kept.volume(part), export, ExportMode::Live).await.map_err(failed)
}
