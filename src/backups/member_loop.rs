//! The loop of every member: it keeps the statuses of its objects, and starts their backups and verifications when due.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;

use crate::coverage::{self, BackupSet, has_files, member_of};
use crate::create::{self, BackupTrigger, ready_set};
use crate::layout::BackupPart;
use crate::records::{self, AUTHOR, CHANGES_MAX};
use crate::schedule::{is_past, may_begin, next_backup};
use crate::state::BackupService;
use crate::{journal, verify};
use seedbed_api::ApiError;
use seedbed_api::backup_targets::{BackupSelector, BackupVerifyPost};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backup_target::BackupTarget;
use seedbed_kinds::backups::{BackupActivity, BackupStatus, SCHEDULE, SCHEDULE_DEFAULT, VERIFY, next_time};
use seedbed_model::{ClusterState, Key, OrderBy as _, ReasonCode, Timestamp};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::{commit_once, store_failed};
use seedbed_store::TopicSubscription;

/// How many jobs a member starts at once.
const AT_ONCE: usize = 2;
/// The pause between two rounds, in which a burst of changes ends.
pub const SETTLE: Duration = Duration::from_millis(500);
/// How soon a round follows while work waits for a running job.
pub const SOON: Duration = Duration::from_secs(2);

/// The loop.
pub struct BackupLoop {
    service: Arc<BackupService>,
    clean_ups: JoinSet<()>,
    /// Instances wake the loop only while there is a target.
    objects: Option<TopicSubscription>,
}

impl BackupLoop {
    /// A loop without jobs.
    pub fn new(service: Arc<BackupService>) -> Self {
        Self { service, clean_ups: JoinSet::new(), objects: None }
    }

    fn clean_up_abandoned_jobs(&mut self) {
        while self.clean_ups.try_join_next().is_some() {}
        for journal in journal::abandoned(&self.service) {
            let service = Arc::clone(&self.service);
            self.clean_ups.spawn(async move { journal::clean_up(&service, journal).await });
        }
    }

    fn start(&self, key: Key, activity: BackupActivity) {
        let selector = BackupSelector { object: key.to_string(), ..BackupSelector::default() };
        let post = BackupVerifyPost { selector, pool: String::new() };
        match activity {
            BackupActivity::Verification => {
                self.service.start("Verifying backup", &key, |job| verify::verify(job, post))
            }
            BackupActivity::Backup | BackupActivity::Retention => {
                self.service.start("Backing up", &key, |job| create::back_up(job, key.clone(), BackupTrigger::Schedule))
            }
        };
    }
}

impl BackgroundLoop for BackupLoop {
    const SCHEDULE: Schedule = Schedule { settle: SETTLE, is_cancellable: true, ..Schedule::named("backups") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.service.server.replica.store().changes(&[BackupTarget::KIND]))
    }

    async fn woken(&mut self) {
        until_changed(&mut self.objects).await;
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        self.clean_up_abandoned_jobs();
        let (server, store) = (&self.service.server, self.service.server.replica.store());
        self.objects = None;
        if store.list(BackupTarget::KIND).map_err(store_failed)?.is_empty() {
            return Ok(NextRound::OnChange);
        }
        self.objects = Some(subscribe(&self.service));
        // A job records its result before it ends, so the state is read second.
        let busy = self.service.busy();
        store.read_index().await.map_err(store_failed)?;
        let (state, cluster, now) =
            (coverage::read(&server.replica)?, server.replica.cluster_id()?, server.replica.now());
        let (me, mut changes, mut due) = (server.replica.node().name.clone(), Vec::new(), Vec::new());
        for set in BackupSet::all(&state).filter(|set| member_of(set.subject) == Some(&me) && has_files(set.subject)) {
            let Some((status, activity)) = examine(&set, &state, &cluster, now) else { continue };
            changes.extend(records::change(state.get(&BackupStatus::key(&status.object)), &status));
            due.extend(activity.filter(|_| !busy.contains(&status.object)).map(|it| (status.due, status.object, it)));
        }
        if !changes.is_empty() {
            commit_once(server, AUTHOR, changes.into_iter().take(CHANGES_MAX).unzip()).await?;
        }
        due.sort();
        let is_waiting = !busy.is_empty() || due.len() > AT_ONCE;
        due.into_iter()
            .take(AT_ONCE.saturating_sub(busy.len()))
            .for_each(|(_, key, activity)| self.start(key, activity));
        Ok(NextRound::After(if is_waiting { SOON } else { until_next_minute(now) }))
    }

    async fn end(self) {
        self.service.withdraw(|_| true).await;
    }
}

/// The status that a set is to have, and the activity that may begin for it.
fn examine(
    set: &BackupSet<'_>,
    state: &ClusterState,
    cluster: &str,
    now: Timestamp,
) -> Option<(BackupStatus, Option<BackupActivity>)> {
    let (subject, target) = (set.subject, state.get(&BackupTarget::key(set.target()?))?);
    let repository = coverage::repository(state, &target.key.name).ok()?;
    let mut status = records::current(state.get(&BackupStatus::key(&subject.key)), subject, &repository);
    let seed = BackupPart::of(subject, cluster).seed();
    let next = next_backup(&status, set.value(SCHEDULE).unwrap_or(SCHEDULE_DEFAULT), seed, now);
    (status.within, status.due) = (None, next.filter(|_| !repository.is_read_only));
    let verified_at = status.verified_at.filter(|at| is_past(*at, now)).unwrap_or(subject.created_at);
    let verification =
        set.value(VERIFY).filter(|_| status.good().is_some()).and_then(|it| next_time(it, seed, verified_at));
    let changed_at = set.objects().chain([target]).map(|object| object.updated_at).max()?;
    // The command before a backup may need the service.
    let is_starting = subject.assigned().any(|(_, placement)| placement.condition.reason == ReasonCode::Starting);
    let is_ready = !is_starting && ready_set(&subject.key, state).is_ok();
    let mut activities = [(BackupActivity::Backup, status.due), (BackupActivity::Verification, verification)];
    // A backup that is always due must not keep the verification waiting.
    activities.order_by(|(_, due)| *due);
    let activity = activities.into_iter().find(|it| is_ready && may_begin(&status, *it, changed_at, now));
    Some((status, activity.map(|(activity, _)| activity)))
}

/// The changes of all that backups depend on, from now on.
pub fn subscribe(service: &BackupService) -> TopicSubscription {
    let mut changes = service.server.replica.store().changes(&coverage::KINDS);
    changes.mark_seen();
    changes
}

/// Waits for one of them; for ever without a subscription.
pub async fn until_changed(changes: &mut Option<TopicSubscription>) {
    if let Some(changes) = changes
        && changes.changed().await.is_ok()
    {
        return;
    }
    std::future::pending().await
}

/// Schedules name minutes.
pub fn until_next_minute(now: Timestamp) -> Duration {
    Duration::from_millis((60_000 - now.0 % 60_000).unsigned_abs())
}
