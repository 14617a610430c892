//! The loop of the leader: backups of the database, retention, the restores of a new site, and obsolete statuses.

use std::sync::Arc;

use serde_json::Map;

use crate::coverage::{self, BackupSet, has_files, with_data};
use crate::layout::{BackupPart, writer};
use crate::member_loop::{SETTLE, SOON, subscribe, until_changed, until_next_minute};
use crate::records::{self, AUTHOR, CHANGES_MAX};
use crate::retention::SeriesRules;
use crate::schedule::{is_past, may_begin, needs_prune, next_backup};
use crate::state::{BackupService, DatabaseSource, JobContext};
use crate::{create, restore, search};
use seedbed_api::ApiError;
use seedbed_host::backups::RepositoryTask;
use seedbed_kinds::Resource as _;
use seedbed_kinds::backup_target::{BackupTarget, BackupTargetSpec};
use seedbed_kinds::backups::{
    AwaitedRestore, BackupActivity, BackupRestore, BackupStatus, KEEP, Retention, SCHEDULE_DEFAULT,
};
use seedbed_model::{ClusterState, Object, Timestamp};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::machine::failed;
use seedbed_service::operations::handle::Outcome;
use seedbed_service::{commit_once, store_failed, typed};
use seedbed_store::TopicSubscription;

/// The loop has work while there is an object of these kinds.
const OWN_KINDS: [&str; 3] = [BackupTarget::KIND, AwaitedRestore::KIND, BackupStatus::KIND];

/// The backups that one call of restic deletes.
const DELETIONS_MAX: usize = 500;

/// The loop.
pub struct TargetLoop {
    service: Arc<BackupService>,
    database: DatabaseSource,
    objects: Option<TopicSubscription>,
    has_led: bool,
}

impl TargetLoop {
    /// A loop without jobs.
    pub fn new(service: Arc<BackupService>, database: DatabaseSource) -> Self {
        Self { service, database, objects: None, has_led: false }
    }

    /// Starts the job that is due for a target, and returns the status that it is to have.
    fn attend(&self, target: &Object, state: &ClusterState, is_busy: bool) -> Result<BackupStatus, ApiError> {
        let (replica, spec): (_, BackupTargetSpec) = (&self.service.server.replica, typed(target)?);
        let (cluster, now) = (replica.cluster_id()?, replica.now());
        let mut status =
            records::current(state.get(&BackupStatus::key(&target.key)), target, &spec.repository(&target.key.name));
        let schedule = if spec.database_schedule.is_empty() { SCHEDULE_DEFAULT } else { &spec.database_schedule };
        status.due = next_backup(&status, schedule, BackupPart::of_database(&cluster).seed(), now);
        let tasks = retention_tasks((&status, &spec), state, &cluster, now);
        let may = |activity, due| !is_busy && may_begin(&status, (activity, due), target.updated_at, now);
        if may(BackupActivity::Backup, status.due) {
            let work = |job| create::back_up_database(job, target.clone(), Arc::clone(&self.database));
            self.service.start("Backing up the database", &target.key, work);
        } else if may(BackupActivity::Retention, (tasks.prunes || !tasks.series.is_empty()).then_some(now)) {
            self.service.start("Deleting old backups", &target.key, |job| retain(job, target.clone(), tasks, now));
        }
        Ok(status)
    }
}

impl BackgroundLoop for TargetLoop {
    const SCHEDULE: Schedule = Schedule {
        settle: SETTLE,
        follows_leadership: true,
        is_cancellable: true,
        ..Schedule::named("backup-targets")
    };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.service.server.replica.store().changes(&OWN_KINDS))
    }

    async fn woken(&mut self) {
        until_changed(&mut self.objects).await;
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let (server, store) = (&self.service.server, self.service.server.replica.store());
        let is_leader = store.leadership().borrow().is_me;
        self.objects = None;
        if std::mem::replace(&mut self.has_led, is_leader) && !is_leader {
            self.service.withdraw(|key| key.kind.as_str() == BackupTarget::KIND).await;
        }
        if !is_leader || OWN_KINDS.iter().all(|kind| store.list(kind).is_ok_and(|all| all.is_empty())) {
            return Ok(NextRound::OnChange);
        }
        self.objects = Some(subscribe(&self.service));
        let busy = self.service.busy();
        store.read_index().await.map_err(store_failed)?;
        let (state, now) = (coverage::read(&server.replica)?, server.replica.now());
        let passed_on = records::follow_data(&state);
        if !passed_on.is_empty() {
            return commit_once(server, AUTHOR, passed_on.into_iter().unzip()).await.map(|_| NextRound::After(SOON));
        }
        let mut changes = restore::site::hand_over(&state, now);
        changes.extend(state.of_kind(BackupStatus::KIND).filter(|it| is_obsolete(it, &state)).map(records::forget));
        for target in state.of_kind(BackupTarget::KIND) {
            let (status, record) =
                (self.attend(target, &state, busy.contains(&target.key))?, state.get(&BackupStatus::key(&target.key)));
            changes.extend(records::change(record, &status));
        }
        if !changes.is_empty() {
            commit_once(server, AUTHOR, changes.into_iter().take(CHANGES_MAX).unzip()).await?;
        }
        Ok(NextRound::After(if busy.is_empty() { until_next_minute(now) } else { SOON }))
    }
}

/// Whether a status is about nothing that is backed up. That of lost files stays, because it keeps their name from being
/// created empty.
fn is_obsolete(record: &Object, state: &ClusterState) -> bool {
    let Some(status) = BackupStatus::of(record) else { return false };
    let has_left = status.member.as_ref().is_some_and(|member| !state.members().contains(member));
    let Some(object) = state.get(&status.object).filter(|object| object.uid == status.uid) else {
        // The leader replaces the status of a target that was declared anew.
        return if status.is_of_database() {
            state.get(&status.object).is_none()
        } else {
            !has_left || status.last.is_none()
        };
    };
    let includes = |subject: &Object| {
        let set = BackupSet::of(subject, state);
        set.target().is_some() && set.objects().any(|it| it.key == object.key)
    };
    let is_covered =
        includes(object) || status.within.as_ref().and_then(|instance| state.get(instance)).is_some_and(includes);
    !status.is_of_database() && has_files(object) && !is_covered
}

#[derive(Default)]
struct RetentionWork {
    series: Vec<SeriesRules>,
    prunes: bool,
}

/// The rules of the series that have got a backup since they were last applied, and the prune that is due.
fn retention_tasks(
    (target, spec): (&BackupStatus, &BackupTargetSpec),
    state: &ClusterState,
    cluster: &str,
    now: Timestamp,
) -> RetentionWork {
    // A restore may be reading an old backup.
    if with_data(state).any(BackupRestore::is_open) || state.of_kind(AwaitedRestore::KIND).next().is_some() {
        return RetentionWork::default();
    }
    let task = |status: &BackupStatus, subject: BackupPart, is_begun_here, keep: &str| {
        let is_new = status.target == target.target
            && Some(status.last.as_ref()?.finished_at) > target.retained_at.filter(|at| is_past(*at, now));
        Some(SeriesRules { subject, is_begun_here, keep: Retention::read(keep).ok().filter(|_| is_new)? })
    };
    let of_set = |set: BackupSet<'_>| {
        let status = BackupStatus::of(state.get(&BackupStatus::key(&set.subject.key))?)?;
        let part = BackupPart::of(set.subject, cluster);
        let is_begun_here = part.series == BackupPart::own_series(set.subject, cluster);
        task(&status, part, is_begun_here, set.value(KEEP)?)
    };
    let mut tasks: Vec<_> = BackupSet::all(state).filter_map(of_set).collect();
    tasks.extend(task(target, BackupPart::of_database(cluster), true, &spec.database_keep));
    let retained_at = if tasks.is_empty() { target.retained_at } else { Some(now) };
    RetentionWork { series: tasks, prunes: needs_prune(retained_at, target.pruned_at, now) }
}

/// Runs the tasks that were due at a moment, and records the result.
async fn retain(job: JobContext, target: Object, tasks: RetentionWork, at: Timestamp) -> Outcome {
    let (server, repository) = (&job.service.server, coverage::repository_of(Some(&target), &target.key.name)?);
    let run = async {
        let (listed, writer) = (
            search::list(&server.host, std::slice::from_ref(&repository)).await?,
            writer(&server.replica.cluster_id()?),
        );
        let expired: Vec<String> =
            tasks.series.iter().flat_map(|it| it.expired(&listed, &writer, at)).map(str::to_owned).collect();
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
