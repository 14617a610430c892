//! Makes the snapshots that `snapshots.schedule` asks for. The member of an instance or volume does it; what was due while that was off is not
//! made up for.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Write as _;
use std::ops::RangeInclusive;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinSet};

use super::unattended::snapshot;
use crate::instances::place::member_of;
use crate::instances::power;
use crate::instances::view::View;
use seedbed_api::ApiError;
use seedbed_host::Power;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::snapshots::WithSnapshots;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_kinds::tables::cron::Cron;
use seedbed_model::{Config, Key, Object, Phase, Timestamp, decode, read_bool};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::blocking::block_in_place;
use seedbed_service::error::store_failed;
use seedbed_service::loop_context::LoopContext;
use seedbed_service::server::ServerCore;

const MINUTE_MS: i64 = 60_000;
/// How many snapshots a member makes at once, so that one large volume does not delay the others.
const AT_ONCE: usize = 4;
/// So far it looks back when the clock has jumped.
const LATE_MAX_MINUTES: i64 = 24 * 60;
/// The file in the state directory that keeps the failures over a restart.
const FAILURES_FILE: &str = "failed-snapshots.json";

/// The loop.
pub struct ScheduledSnapshots {
    context: LoopContext,
    /// The first minute since 1970 that was not handled yet.
    next: i64,
    /// The snapshots that are being made. They end with the loop.
    tasks: JoinSet<()>,
    running: BTreeMap<Key, AbortHandle>,
    slots: Arc<Semaphore>,
}

impl ScheduledSnapshots {
    /// A loop that begins with this minute.
    pub fn new(context: LoopContext) -> Self {
        context.server.failed_snapshots.lock().extend(load_failures(&context.server.host.dirs.state));
        let (next, slots) = (context.server.replica.now().0 / MINUTE_MS, Arc::new(Semaphore::new(AT_ONCE)));
        Self { context, next, tasks: JoinSet::new(), running: BTreeMap::new(), slots }
    }
}

impl BackgroundLoop for ScheduledSnapshots {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("scheduled-snapshots") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let server = &self.context.server;
        let now = server.replica.now().0 / MINUTE_MS;
        let minutes = self.next.max(now - LATE_MAX_MINUTES)..=now;
        self.running.retain(|_, task| !task.is_finished());
        while self.tasks.try_join_next().is_some() {}
        for (object, config) in block_in_place(|| due(server, &minutes))? {
            // An object whose last snapshot is not finished yet skips this one.
            if let Entry::Vacant(entry) = self.running.entry(object.key.clone()) {
                let (server, slots) = (Arc::clone(server), Arc::clone(&self.slots));
                entry.insert(self.tasks.spawn(async move {
                    let _slot = slots.acquire().await;
                    record(&server, &object.key, take(&server, &object, &config).await);
                }));
            }
        }
        self.next = now + 1;
        Ok(NextRound::After(Duration::from_millis((MINUTE_MS - server.replica.now().0 % MINUTE_MS).unsigned_abs())))
    }
}

/// The instances and volumes of this member whose schedules name one of these minutes since 1970, each with its keys. Forgets the
/// failures of those that have no schedule here any more.
fn due(server: &ServerCore, minutes: &RangeInclusive<i64>) -> Result<Vec<(Object, Config)>, ApiError> {
    let (node, view) = (server.replica.node(), View::new(&server.replica)?);
    let mut scheduled = BTreeSet::new();
    let if_due = |object: Object| {
        let config = if is_instance(&object.key) { view.expanded(&object).ok()?.config } else { object.spec.config() };
        let schedules = config.value("snapshots.schedule")?.split(", ");
        scheduled.insert(object.key.clone());
        let schedules: Vec<Cron> = schedules.filter_map(|text| Cron::read(text, object.uid.0)).collect();
        let mut moments = minutes.clone().map(|minute| Timestamp(minute * MINUTE_MS));
        let due_at = moments.rfind(|moment| schedules.iter().any(|schedule| schedule.names(*moment)))?;
        // An earlier daemon may have made it within the same minute.
        let spec: WithSnapshots = object.spec.read().ok()?;
        spec.snapshots.values().all(|snapshot| snapshot.created_at < due_at).then_some((object, config))
    };
    let mut objects = node.store.list(Instance::KIND).map_err(store_failed)?;
    objects.extend(node.store.list(StorageVolume::KIND).map_err(store_failed)?);
    objects.retain(|it| it.phase != Phase::Deleting && member_of(it) == Some(&node.name));
    let due = objects.into_iter().filter_map(if_due).collect();
    edit_failures(server, &|all| all.retain(|key, _| scheduled.contains(key)));
    Ok(due)
}

/// Keeps a failure for `status` until the next snapshot succeeds.
fn record(server: &ServerCore, key: &Key, outcome: Result<(), ApiError>) {
    match outcome {
        Ok(()) => edit_failures(server, &|all| drop(all.remove(key))),
        Err(error) => {
            tracing::warn!(object = %key, error = error.message, "a scheduled snapshot has failed");
            edit_failures(server, &|all| drop(all.insert(key.clone(), error.message.clone())));
        }
    }
}

fn edit_failures(server: &ServerCore, edit: &dyn Fn(&mut BTreeMap<Key, String>)) {
    let mut failures = server.failed_snapshots.lock();
    let before = failures.clone();
    edit(&mut failures);
    if *failures != before
        && let Err(error) = save_failures(&server.host.dirs.state, &failures)
    {
        tracing::warn!(%error, "cannot write {FAILURES_FILE}");
    }
}

fn save_failures(dir: &Path, failures: &BTreeMap<Key, String>) -> std::io::Result<()> {
    let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(dir.join(FAILURES_FILE))?;
    file.write_all(&serde_json::to_vec(&Vec::from_iter(failures))?)
}

fn load_failures(dir: &Path) -> Vec<(Key, String)> {
    let text = fs::read_to_string(dir.join(FAILURES_FILE)).unwrap_or_default();
    decode::text(&text).unwrap_or_default()
}

fn is_instance(key: &Key) -> bool {
    key.kind.as_str() == Instance::KIND
}

async fn take(server: &ServerCore, Object { key, .. }: &Object, config: &Config) -> Result<(), ApiError> {
    let also_stopped = config.value("snapshots.schedule.stopped").and_then(read_bool) == Some(true);
    if is_instance(key) && !also_stopped && power::now(server, key).await? == Power::Stopped {
        return Ok(());
    }
    snapshot(server, key).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_are_read_back_until_they_are_cleared() {
        let dir = tempfile::tempdir().expect("a directory");
        assert!(load_failures(dir.path()).is_empty());
        for failures in [vec![(Key::new(Instance::KIND, "c1"), "no space".to_owned())], Vec::new()] {
            save_failures(dir.path(), &failures.iter().cloned().collect()).expect("written");
            assert_eq!(load_failures(dir.path()), failures);
        }
    }
}
