//! Makes one backup: of an instance with its volumes, of a volume, or of the database.

use std::collections::BTreeSet;

use seedbed_kinds::follow_up::ReplacedInstance;
use seedbed_model::{ClusterState, CollectMap as _, Key, Object, Timestamp, millis, suggest};
use seedbed_service::operations::handle::{Outcome, with_warnings};
use serde_json::json;

use crate::coverage::{self, BackupSet, has_files, is_instance, member_of, with_data};
use crate::journal::{JobJournal, Leftovers, run_hook, unwritten};
use crate::layout::{self, BackupPart, DATABASE, DESCRIPTION, ListedBackup};
use crate::state::{DatabaseSource, JobContext};
use crate::{records, repository, search};
use seedbed_api::ApiError;
use seedbed_host::DesiredVolume;
use seedbed_host::backups::{BackupRepository, BackupUpload, CapturedVolumes, UploadSummary};
use seedbed_kinds::backups::{
    AFTER, BEFORE, BackupActivity, BackupRestore, BackupStatus, GoodBackup, TARGET, argument_words,
};
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::{is_fingerprint, machine_name, written_root};
use seedbed_service::machine::failed;
use seedbed_service::{ServerCore, rfc3339};

/// Who wants a backup.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum BackupTrigger {
    Schedule,
    User,
}

/// A backup that is written.
struct Written {
    summary: UploadSummary,
    taken_at: Timestamp,
    frozen_ms: u64,
}

/// The set of an object whose backup can be made now.
pub fn ready_set<'a>(key: &Key, state: &'a ClusterState) -> Result<BackupSet<'a>, ApiError> {
    let set = BackupSet::of(state.get(key).ok_or_else(|| ApiError::not_found(format!("there is no {key}")))?, state);
    if set.target().is_none() {
        let within = state.get(&BackupStatus::key(key)).and_then(BackupStatus::of).and_then(|status| status.within);
        let next = within.map(|it| {
            format!(", or back it up with its instance: {}", suggest!("backup create {}", argument_words(&it)))
        });
        return Err(ApiError::bad_request(format!(
            "{key} has no backup target: set `{TARGET}`{}",
            next.unwrap_or_default()
        )));
    }
    coverage::writable(state, set.target().unwrap_or_default())?;
    if let Some(it) = set.objects().find(|it| !has_files(it) || is_moving(it) || BackupRestore::is_open(it)) {
        return Err(ApiError::conflict(format!(
            "{} is being created, moved or restored; see: {}",
            it.key,
            suggest!("status")
        )));
    }
    Ok(set)
}

/// Whether an object moves to another member, or is the unused copy of a move to another pool. That copy continues the series of
/// its original only once it has taken over: an earlier backup would begin a series that no retention ends.
fn is_moving(object: &Object) -> bool {
    object.is_moving() || ReplacedInstance::of(&object.spec).is_some() && object.spec.text("state").is_empty()
}

/// Backs up an instance or a volume of this member, and records the result.
pub async fn back_up(job: JobContext, key: Key, requester: BackupTrigger) -> Outcome {
    let state = coverage::read(&job.service.server.replica)?;
    let set = ready_set(&key, &state)?;
    let repository = coverage::repository(&state, set.target().unwrap_or_default())?;
    let written = Box::pin(write_set(&job, (&set, &state), &repository, requester)).await;
    let included = set.volumes.iter().copied().filter(|volume| volume.spec.config().value(TARGET).is_none());
    conclude(&job, &Vec::from_iter([set.subject].into_iter().chain(included)), &repository, written).await
}

/// Backs up the database to a target, and records the result.
pub async fn back_up_database(job: JobContext, target: Object, database: DatabaseSource) -> Outcome {
    let (service, name) = (&job.service, &target.key.name);
    let repository = coverage::repository_of(Some(&target), name)?;
    let write = async {
        repository::ensure(service, name).await?;
        let (taken_at, mut stream) = (service.server.replica.now(), database().await?);
        let tags = layout::tags(&[BackupPart::of_database(&service.server.replica.cluster_id()?)], "");
        let journal = JobJournal::begin(service, &Leftovers { target: name.clone(), ..Leftovers::default() }).await?;
        let (path, member) = (journal.tree().join(DATABASE), service.server.replica.node().name.to_string());
        let copy = async { tokio::io::copy(&mut stream, &mut tokio::fs::File::create(&path).await?).await };
        copy.await.map_err(unwritten(&path))?;
        let backup = BackupUpload { directory: journal.tree(), tags, member, ..BackupUpload::default() };
        let uploaded = service.server.host.backups.upload(&repository, &backup, &job.step).await;
        journal.end();
        Ok(Written { summary: uploaded.map_err(failed)?, taken_at, frozen_ms: 0 })
    };
    conclude(&job, &[&target], &repository, Box::pin(write).await).await
}

/// `objects` has the subject, and the volumes that have no backups but its own.
async fn conclude(
    job: &JobContext,
    objects: &[&Object],
    to: &BackupRepository,
    written: Result<Written, ApiError>,
) -> Outcome {
    let (server, subject) = (&job.service.server, objects[0]);
    let Written { summary: UploadSummary { id, bytes, added_bytes, warnings }, taken_at, frozen_ms } = match written {
        Ok(written) => written,
        Err(error) => return Err(records::failed(job, (subject, to), BackupActivity::Backup, error).await),
    };
    let last = GoodBackup {
        id: id.clone(),
        taken_at,
        finished_at: server.replica.now(),
        warnings: warnings.clone(),
        ..GoodBackup::default()
    };
    let edit = |status: &mut BackupStatus| {
        status.record(BackupActivity::Backup, None, last.finished_at);
        // The loops compute when the next one is due.
        (status.last, status.due) = (Some(last.clone()), None);
        status.within = (status.object != subject.key).then(|| subject.key.clone());
    };
    records::update(server, objects, to, edit).await?;
    let shown = [
        ("id", json!(id)),
        ("target", json!(to.target)),
        ("taken_at", json!(rfc3339(taken_at))),
        ("bytes", json!(bytes)),
        ("added_bytes", json!(added_bytes)),
        ("frozen_ms", json!(frozen_ms)),
    ];
    Ok(shown.into_iter().map(|(name, value)| (name.to_owned(), value)).chain(with_warnings(warnings)).collect_map())
}

async fn write_set(
    job: &JobContext,
    (set, state): (&BackupSet<'_>, &ClusterState),
    repository: &BackupRepository,
    requester: BackupTrigger,
) -> Result<Written, ApiError> {
    let (service, server) = (&job.service, &job.service.server);
    let (cluster, volumes) = (server.replica.cluster_id()?, volumes_of(server, set).await?);
    let own = is_instance(&set.subject.key).then(|| machine_name(&set.subject.key));
    let users = volumes.iter().flat_map(|volume| server.host.containers.users_of(&volume.id));
    let containers: BTreeSet<String> = users.chain(own.clone()).collect();
    job.step.report("waiting for another backup", 0, None);
    let names: Vec<String> = volumes.iter().map(|it| it.id.to_string()).chain(containers).collect();
    let _no_other_backup_runs = service.lock_files(names).await;
    job.step.report("opening the repository", 0, None);
    repository::ensure(service, &repository.target).await?;
    let (parts, listed) =
        (set.parts(&cluster), search::list(&server.host, std::slice::from_ref(repository)).await?.backups);
    if requester == BackupTrigger::Schedule {
        refuse_namesakes(set, &listed, (state, &cluster))?;
    }
    let hook = |key| own.clone().zip(set.value(key).map(str::to_owned));
    let ids = volumes.iter().map(|volume| volume.id.clone()).collect();
    let mut leftovers = Leftovers { target: repository.target.clone(), volumes: ids, after: hook(AFTER) };
    let journal = JobJournal::begin(service, &leftovers).await?;
    let written = async {
        let path = journal.tree().join(DESCRIPTION);
        std::fs::write(&path, format!("{:#}\n", json!(set.description()))).map_err(unwritten(&path))?;
        let (captured, taken_at) = capture(job, &volumes, hook(BEFORE), (&journal, &mut leftovers)).await?;
        let image = Some(set.subject.spec.text("image")).filter(|image| is_fingerprint(image));
        let excluded = set.excluded(state);
        let backup = BackupUpload {
            directory: journal.tree(),
            trees: parts.iter().map(BackupPart::directory).zip(captured.directories()).collect(),
            tags: [
                layout::tags(&parts, image.unwrap_or_default()),
                layout::origin_tags(&Vec::from_iter(set.objects()), &cluster),
                Vec::from_iter(layout::exclusion_tag(&excluded)),
            ]
            .concat(),
            excluded,
            member: server.replica.node().name.to_string(),
            parent: listed.iter().rfind(|it| it.parts[0].series == parts[0].series).map(|it| it.id.clone()),
        };
        let (uploaded, frozen_ms) =
            (upload(job, repository, &backup, captured.as_ref()).await, millis(captured.frozen_for()));
        job.passed("backup: uploaded");
        captured.release().await;
        Ok(Written { summary: uploaded?, taken_at, frozen_ms })
    };
    let written = written.await;
    journal.end();
    written
}

async fn volumes_of(server: &ServerCore, set: &BackupSet<'_>) -> Result<Vec<DesiredVolume>, ApiError> {
    let (me, mut volumes) = (server.replica.node().name.clone(), Vec::new());
    for object in set.objects() {
        let id = match VolumeName::of(&object.key) {
            Some(volume) => Some(volume.id(&object.key.project)),
            None => written_root(&server.host, object, &me).await.map_err(failed)?,
        };
        let id = id.filter(|_| member_of(object) == Some(&me));
        let id = id.ok_or_else(|| ApiError::conflict(format!("the files of {} are not on this member", object.key)))?;
        volumes.push(DesiredVolume { id, uid: object.uid, size: None });
    }
    Ok(volumes)
}

/// A new object begins empty. Its backups must not take the place of those that an earlier object of its name has left.
fn refuse_namesakes(
    set: &BackupSet<'_>,
    listed: &[ListedBackup],
    (state, cluster): (&ClusterState, &str),
) -> Result<(), ApiError> {
    let stored = || listed.iter().flat_map(|backup| &backup.parts);
    for object in set.objects().filter(|object| BackupRestore::of(&object.spec).is_none()) {
        let own = BackupPart::of(object, cluster);
        let is_alive =
            |part: &BackupPart| with_data(state).any(|it| BackupPart::of(it, cluster).family() == part.family());
        let earlier = stored().rfind(|part| part.key.unlocated() == own.key.unlocated());
        if stored().all(|part| part.series != own.series) && earlier.is_some_and(|part| !is_alive(part)) {
            let (key, name, subject) = (&object.key, argument_words(&object.key), argument_words(&set.subject.key));
            return Err(ApiError::conflict(format!(
                "the target has backups of an earlier {key}; to restore them: {}; \
                 to back up the present files instead: {}",
                suggest!("backup restore {} --overwrite", name).plain(),
                suggest!("backup create {}", subject).plain()
            )));
        }
    }
    Ok(())
}

/// Captures the volumes between the two commands. `backups.after` runs whatever has failed.
async fn capture(
    job: &JobContext,
    volumes: &[DesiredVolume],
    before: Option<(String, String)>,
    (journal, leftovers): (&JobJournal, &mut Leftovers),
) -> Result<(Box<dyn CapturedVolumes>, Timestamp), ApiError> {
    let server = &job.service.server;
    let captured = async {
        if let Some(before) = &before {
            job.step.report("running backups.before", 0, None);
            run_hook(&server.host, BEFORE, before).await?;
        }
        job.passed("backup: prepared");
        let taken_at = server.replica.now();
        let captured = server.host.backups.capture(volumes, &job.step).await.map_err(failed)?;
        job.passed("backup: captured");
        Ok((captured, taken_at))
    };
    let captured = captured.await;
    let Some(after) = leftovers.after.take() else { return captured };
    match (run_hook(&server.host, AFTER, &after).await.and(journal.write(leftovers)), captured) {
        (Err(error), Ok((captured, _))) => {
            captured.release().await;
            Err(error)
        }
        (_, captured) => captured,
    }
}

/// Uploads until the job is cancelled, or a step needs one of the volumes.
async fn upload(
    job: &JobContext,
    repository: &BackupRepository,
    backup: &BackupUpload,
    captured: &dyn CapturedVolumes,
) -> Result<UploadSummary, ApiError> {
    let (step, stop) = job.step.branch();
    let mut uploading = job.service.server.host.backups.upload(repository, backup, &step);
    let cause = tokio::select! {
        uploaded = &mut uploading => return uploaded.map_err(failed),
        () = job.step.cancelled() => "it was cancelled",
        () = captured.interrupted() => "a move, a copy, a restore or a deletion needed one of its volumes",
    };
    stop.send_replace(true);
    uploading.await.map_err(|_| ApiError::conflict(cause))
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::Spec;

    #[test]
    fn the_copy_of_a_move_is_backed_up_once_it_has_taken_over_or_is_used() {
        let key = Key::new("instance", "db");
        let replaces = json!({"replaces": {"key": key, "uid": 7, "terms": {"generation": 1, "name": "db"}}});
        for (spec, expected) in [
            (json!({"follow_up": replaces}), true),
            (json!({"follow_up": replaces, "state": "running"}), false),
            (json!({}), false),
        ] {
            let copy = Object { spec: Spec::of(&spec).expect("a map"), ..Object::blank(key.clone()) };
            assert_eq!(is_moving(&copy), expected, "{spec}");
        }
    }
}
