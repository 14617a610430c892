//! Reads and writes the statuses of backups.

use crate::coverage::BackupSet;
use crate::state::JobContext;
use seedbed_api::ApiError;
use seedbed_host::backups::BackupRepository;
use seedbed_kinds::backups::{BackupActivity, BackupStatus, TARGET_KIND};
use seedbed_kinds::data;
use seedbed_model::{Change, ClusterState, Expect, Key, Object};
use seedbed_service::commit::commit_changes;
use seedbed_service::objects::records::{record, spec_of};
use seedbed_service::{ServerCore, store_failed};

/// The author of this feature's own entries.
pub const AUTHOR: &str = "backups";
/// The most objects that one entry of a loop changes.
pub const CHANGES_MAX: usize = 200;

/// The status of an object in a `record`, or a new one if that is about another object or repository.
pub fn current(record: Option<&Object>, object: &Object, repository: &BackupRepository) -> BackupStatus {
    let is_about = |it: &BackupStatus| {
        it.is_about(object) && it.target == repository.target && ["", &repository.location].contains(&&*it.repository)
    };
    let mut new = BackupStatus::new(object, &repository.target);
    if object.key.kind.as_str() != TARGET_KIND {
        new.repository.clone_from(&repository.location);
    }
    match record.and_then(BackupStatus::of).filter(is_about) {
        Some(stored) => stored.passed_to(object),
        None => new,
    }
}

/// The change from a `record` to a status; `None` when there is none.
pub fn change(record_now: Option<&Object>, status: &BackupStatus) -> Option<(Expect, Change)> {
    let (key, spec) = (BackupStatus::key(&status.object), spec_of(status).ok()?);
    let differs = record_now.is_none_or(|now| now.spec != spec);
    differs.then(|| (Expect::at(key.clone(), record_now.map(Object::version)), record(key, spec)))
}

/// The change that drops a record.
pub fn forget(record: &Object) -> (Expect, Change) {
    (Expect::unchanged(record), Change::Forget { key: record.key.clone() })
}

/// Edits the statuses of objects in one entry. Objects that were deleted meanwhile are left out.
pub async fn update(
    server: &ServerCore,
    objects: &[&Object],
    repository: &BackupRepository,
    edit: impl Fn(&mut BackupStatus) + Send + Sync,
) -> Result<(), ApiError> {
    let get = |key: &Key| server.replica.store().get(key).map_err(store_failed);
    let decide = || {
        let mut changes = Vec::new();
        for read in objects {
            let Some(object) = get(&read.key)?.filter(|now| now.uid == read.uid) else { continue };
            let record = get(&BackupStatus::key(&object.key))?;
            let mut status = current(record.as_ref(), &object, repository);
            edit(&mut status);
            changes.extend(change(record.as_ref(), &status));
        }
        Ok(changes.into_iter().unzip())
    };
    commit_changes(server, AUTHOR, decide).await.map(drop)
}

/// Records the failure of a job, and returns it with the member that it has happened on.
pub async fn failed(
    job: &JobContext,
    (object, repository): (&Object, &BackupRepository),
    activity: BackupActivity,
    error: ApiError,
) -> ApiError {
    let server = &job.service.server;
    let (message, now) = (format!("on {}: {}", server.replica.node().name, error.message), server.replica.now());
    let error =
        ApiError { message: format!("the {} of {} has failed {message}", activity.word(), object.key), ..error };
    if job.is_withdrawn() {
        return error;
    }
    tracing::warn!(error = error.message, "a job for backups has failed");
    let edit = |status: &mut BackupStatus| {
        status.record(activity, Some(&message), now);
        if activity == BackupActivity::Backup && job.step.is_cancelled() {
            status.cancelled_at = Some(now);
        }
    };
    if let Err(unrecorded) = update(server, &[object], repository, edit).await {
        tracing::warn!(error = unrecorded.message, "the failure of a job for backups is not recorded");
    }
    error
}

/// Removes a deleted backup from the statuses that name it as the last one. Their next backup is then due at once.
pub async fn unrecord(
    server: &ServerCore,
    state: &ClusterState,
    repository: &BackupRepository,
    id: &str,
) -> Result<(), ApiError> {
    let names_it =
        |it: &BackupStatus| it.target == repository.target && it.last.as_ref().is_some_and(|last| last.id == id);
    let statuses = state.of_kind(BackupStatus::KIND).filter_map(BackupStatus::of).filter(names_it);
    let objects: Vec<&Object> = statuses.filter_map(|status| state.get(&status.object)).collect();
    update(server, &objects, repository, |status| drop(status.last.take_if(|last| last.id == id))).await
}

/// The changes that pass statuses on to the objects that have taken their data over. Pure.
pub fn follow_data(state: &ClusterState) -> Vec<(Expect, Change)> {
    let holders = data::holders(state);
    let follow = |record: &Object| {
        let status = BackupStatus::of(record).filter(|it| it.last.is_some())?;
        let holder =
            holders.get(status.data.as_ref()?).filter(|it| (&it.key, it.uid) != (&status.object, status.uid))?;
        let own = state.get(&BackupStatus::key(&holder.key));
        let has_own = |it: BackupStatus| it.uid == holder.uid && (it.last.is_some() || it.target != status.target);
        if own.and_then(BackupStatus::of).is_some_and(has_own) {
            return None;
        }
        let includes_it = |set: &BackupSet<'_>| set.volumes.iter().any(|it| it.key == holder.key);
        let within = status.within.as_ref().and_then(|_| BackupSet::all(state).find(includes_it));
        let passed = BackupStatus { within: within.map(|set| set.subject.key.clone()), ..status.passed_to(holder) };
        let earlier = (record.key != BackupStatus::key(&holder.key)).then(|| forget(record));
        Some(earlier.into_iter().chain(change(own, &passed)))
    };
    state.of_kind(BackupStatus::KIND).filter_map(follow).take(CHANGES_MAX / 2).flatten().collect()
}
