//! The loop of the leader: backups of the database, retention, the restores of a new site, and obsolete statuses.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use seedbed_kinds::backups::{AwaitedRestore, BackupActivity, BackupStatus, SCHEDULE_DEFAULT, next_time};
use seedbed_model::{ClusterState, Key, Object};
use serde_json::Map;

use crate::coverage::{self, BackupSet, has_files};
use crate::layout::BackupPart;
use crate::member_loop::{SETTLE, SOON, subscribe, until_changed, until_next_minute};
use crate::records::{self, AUTHOR, CHANGES_MAX};
use crate::schedule::{is_past, may_begin, next_backup};
use crate::state::{BackupService, DatabaseSource};
use crate::{check, create, expiry, restore};
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::backup_target::{BackupTarget, BackupTargetSpec};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::{commit_once, store_failed, typed};
use seedbed_store::TopicSubscription;

/// The loop has work while there is an object of these kinds.
const OWN_KINDS: [&str; 3] = [BackupTarget::KIND, AwaitedRestore::KIND, BackupStatus::KIND];

/// How often the statuses are compared with a repository that nobody lists.
const COMPARISON_INTERVAL: Duration = Duration::from_secs(6 * 3600);

/// The loop.
pub struct TargetLoop {
    service: Arc<BackupService>,
    database: DatabaseSource,
    objects: Option<TopicSubscription>,
    has_led: bool,
    /// When each target was last compared, or first seen.
    compared_at: Mutex<BTreeMap<Key, Instant>>,
}

impl TargetLoop {
    /// A loop without jobs.
    pub fn new(service: Arc<BackupService>, database: DatabaseSource) -> Self {
        Self { service, database, objects: None, has_led: false, compared_at: Mutex::default() }
    }

    /// Starts the job that is due for a target, and returns the status that it is to have.
    fn attend(&self, target: &Object, state: &ClusterState, is_busy: bool) -> Result<BackupStatus, ApiError> {
        let (replica, spec): (_, BackupTargetSpec) = (&self.service.server.replica, typed(target)?);
        let (cluster, now) = (replica.cluster_id()?, replica.now());
        let mut status =
            records::current(state.get(&BackupStatus::key(&target.key)), target, &spec.repository(&target.key.name));
        let schedule = if spec.database_schedule.is_empty() { SCHEDULE_DEFAULT } else { &spec.database_schedule };
        status.due =
            next_backup(&status, schedule, BackupPart::of_database(&cluster).seed(), now).filter(|_| !spec.read_only);
        let is_there = spec.read_only || !status.repository.is_empty();
        let checked_at = status.verified_at.filter(|at| is_past(*at, now)).unwrap_or(target.created_at);
        let next_check = next_time(&spec.check_schedule, target.uid.0, checked_at).filter(|_| is_there);
        let mut compared_at = self.compared_at.lock();
        let compared_at = compared_at.entry(target.key.clone()).or_insert_with(Instant::now);
        let tasks = expiry::due((&status, &spec), state, &cluster, now);
        let may = |activity, due| !is_busy && may_begin(&status, (activity, due), target.updated_at, now);
        if may(BackupActivity::Backup, status.due) {
            let work = |job| create::back_up_database(job, target.clone(), Arc::clone(&self.database));
            self.service.start("Backing up the database", &target.key, work);
        } else if may(BackupActivity::Verification, next_check) {
            self.service.start("Checking backup target", &target.key, |job| check::check(job, target.clone()));
        } else if may(BackupActivity::Retention, (!tasks.is_empty()).then_some(now)) {
            self.service
                .start("Deleting old backups", &target.key, |job| expiry::retain(job, target.clone(), tasks, now));
        } else if is_there && !is_busy && compared_at.elapsed() >= COMPARISON_INTERVAL {
            *compared_at = Instant::now();
            let name = target.key.name.clone();
            self.service.start("Listing backups", &target.key, async move |job| {
                check::compare(&job.service.server, &name).await.map(|()| Map::new())
            });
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
