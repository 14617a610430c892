//! Deletes the backups that [no rule keeps](crate::retention), and previews that.

use crate::coverage::{BackupSet, with_data};
use crate::layout::database_key;
use crate::retention::SeriesRules;
use crate::schedule::{is_past, needs_prune};
use crate::search::NamedObject;
use crate::state::JobContext;
use crate::{coverage, records, search};
use seedbed_api::ApiError;
use seedbed_api::backup_targets::{BackupSelector, RetainedBackup};
use seedbed_host::backups::RepositoryTask;
use seedbed_kinds::Resource as _;
use seedbed_kinds::backup_target::{BackupTarget, BackupTargetSpec};
use seedbed_kinds::backups::{AwaitedRestore, BackupActivity, BackupRestore, BackupStatus, Retention, TARGET};
use seedbed_kinds::data::open_applies;
use seedbed_model::{ClusterState, Object, Timestamp, suggest};
use seedbed_service::machine::failed;
use seedbed_service::operations::handle::Outcome;
use seedbed_service::{ServerCore, typed};
use serde_json::Map;

/// The backups that one call of restic deletes.
const DELETIONS_MAX: usize = 500;

/// What is due in one target.
#[derive(Default)]
pub struct RetentionWork {
    series: Vec<SeriesRules>,
    prunes: bool,
}

impl RetentionWork {
    pub fn is_empty(&self) -> bool {
        !self.prunes && self.series.is_empty()
    }
}

/// The rules of the series that have got a backup since they were last applied, and the prune that is due.
pub fn due(
    (target, spec): (&BackupStatus, &BackupTargetSpec),
    state: &ClusterState,
    cluster: &str,
    now: Timestamp,
) -> RetentionWork {
    // A restore may be reading an old backup, and in a damaged repository an old one may be the best.
    // The rules of an open apply may still be rolled back.
    if spec.read_only
        || !open_applies(state, None).is_empty()
        || target.is_failing(BackupActivity::Verification)
        || with_data(state).any(BackupRestore::is_open)
        || state.of_kind(AwaitedRestore::KIND).next().is_some()
    {
        return RetentionWork::default();
    }
    let has_new = |status: &BackupStatus| {
        status.target == target.target
            && status.good().map(|it| it.finished_at) > target.retained_at.filter(|at| is_past(*at, now))
    };
    let is_due = |set: &BackupSet<'_>| {
        state.get(&BackupStatus::key(&set.subject.key)).and_then(BackupStatus::of).is_some_and(|it| has_new(&it))
    };
    let subjects = BackupSet::all(state).filter(is_due).map(Some).chain(has_new(target).then_some(None));
    let tasks: Vec<_> =
        subjects.map(|set| SeriesRules::of(set.as_ref(), spec, cluster)).filter(|it| it.keep.is_some()).collect();
    let retained_at = if tasks.is_empty() { target.retained_at } else { Some(now) };
    RetentionWork { series: tasks, prunes: needs_prune(retained_at, target.pruned_at, now) }
}

/// Runs the tasks that were due at a moment, and records the result.
pub async fn retain(job: JobContext, target: Object, tasks: RetentionWork, at: Timestamp) -> Outcome {
    let (server, repository) = (&job.service.server, coverage::repository_of(Some(&target), &target.key.name)?);
    let run = async {
        let (contents, cluster) =
            (search::list(&server.host, std::slice::from_ref(&repository)).await?, server.replica.cluster_id()?);
        if let Some(damage) = contents.damage() {
            return Err(ApiError::failed(format!("{damage}, so nothing is deleted")));
        }
        let expired: Vec<String> =
            tasks.series.iter().flat_map(|it| it.expired(&contents.backups, &cluster, at)).collect();
        let mut all = Vec::from_iter(expired.chunks(DELETIONS_MAX).map(|ids| RepositoryTask::Delete(ids.to_vec())));
        all.extend(tasks.prunes.then_some(RepositoryTask::Prune));
        for task in all {
            server.host.backups.maintain(&repository, &task, &job.step).await.map_err(failed)?;
            job.passed("retention: done one task");
        }
        Ok(())
    };
    if let Err(error) = run.await {
        return Err(records::failed(&job, (&target, &repository), BackupActivity::Retention, error).await);
    }
    let edit = |status: &mut BackupStatus| {
        status.record(BackupActivity::Retention, None, at);
        status.retained_at = Some(at);
        status.pruned_at = if tasks.prunes { Some(at) } else { status.pruned_at };
    };
    records::update(server, &[&target], &repository, edit).await.map(|()| Map::new())
}

/// What the rules of an object, or those in `keep`, do with its backups.
pub async fn preview(
    server: &ServerCore,
    selector: &BackupSelector,
    keep: Option<&str>,
) -> Result<Vec<RetainedBackup>, ApiError> {
    let keep = keep.map(Retention::read).transpose().map_err(ApiError::bad_request)?;
    let (state, cluster) = (coverage::read(&server.replica)?, server.replica.cluster_id()?);
    let object = NamedObject::of(&selector.object, &state)?;
    let set = object.stored.map(|it| BackupSet::of(it, &state)).filter(|it| it.target().is_some());
    if set.is_none() && object.key != database_key() {
        return Err(ApiError::not_found(format!(
            "there is no {} with `{TARGET}`, so no rules apply; see: {}",
            object.key,
            suggest!("backup status")
        )));
    }
    let mut rows = Vec::new();
    for repository in search::repositories(&state, &selector.from, Some(&object))? {
        let target = state.get(&BackupTarget::key(&repository.target)).map(typed).transpose()?.unwrap_or_default();
        let mut rules = SeriesRules::of(set.as_ref(), &target, &cluster);
        rules.keep = keep
            .clone()
            .or(rules.keep.filter(|_| set.as_ref().is_none_or(|it| it.target() == Some(&repository.target))));
        let listed = search::list(&server.host, &[repository]).await?.backups;
        for (backup, reasons) in rules.judge(&listed, &cluster, server.replica.now()) {
            rows.push(RetainedBackup {
                backup: backup.shown(),
                kept_by: reasons.into_iter().map(str::to_owned).collect(),
            });
        }
    }
    Ok(rows)
}
