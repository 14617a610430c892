//! Makes the backups that `backups.database.schedule` asks for. Every member keeps its own, so that any survivor has one.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::BoxFuture;

use super::archive::{self, BACKUPS};
use super::scratch::Scratch;
use seedbed_api::ApiError;
use seedbed_kinds::tables::cron::Cron;
use seedbed_membership::durable;
use seedbed_membership::error::api_error;
use seedbed_membership::state::Membership;
use seedbed_membership::state_dir::StateDir;
use seedbed_model::{Key, Timestamp};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::store_failed;
use seedbed_store::block_in_place;

const SCHEDULE: &str = "backups.database.schedule";
const KEEP: &str = "backups.database.keep";
const KEEP_DEFAULT: usize = 7;
const PREFIX: &str = "scheduled-";
const MINUTE_MS: i64 = 60_000;
/// A backup that was missed, or has failed, is made up for during this time.
const LATE_MAX_MINUTES: i64 = 24 * 60;

/// The loop.
pub struct ScheduledBackups {
    membership: Arc<Membership>,
    /// Subscribed before each round reads the configuration.
    configured: BoxFuture<'static, ()>,
}

impl ScheduledBackups {
    pub fn new(membership: Arc<Membership>) -> Self {
        Self { membership, configured: Box::pin(std::future::pending()) }
    }
}

impl BackgroundLoop for ScheduledBackups {
    const SCHEDULE: Schedule =
        Schedule { retry: Duration::from_secs(60), is_cancellable: true, ..Schedule::named("database-backup") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let replica = &self.membership.server.replica;
        self.configured = Box::pin(replica.next_change(&[Key::server().kind.as_str()]));
        let outcome = back_up_if_due(&self.membership).await;
        self.membership.backup_has_failed.store(outcome.is_err(), Ordering::Relaxed);
        let note = |error: &ApiError| {
            tracing::error!(error = %error.message, "the scheduled backup of the database has failed; trying again in a minute");
        };
        outcome.inspect_err(note)?;
        Ok(NextRound::After(Duration::from_millis((MINUTE_MS - replica.now().0 % MINUTE_MS).unsigned_abs())))
    }

    async fn woken(&mut self) {
        self.configured.as_mut().await;
    }
}

async fn back_up_if_due(membership: &Arc<Membership>) -> Result<(), ApiError> {
    let server = &membership.server;
    let (dir, node, now) = (&membership.dir, server.replica.node(), server.replica.now());
    // A store that cannot be read is being replaced, or ends the daemon.
    let config = node.store.get(&Key::server()).ok().flatten().map(|it| it.spec.config()).unwrap_or_default();
    let due = config.value(SCHEDULE).and_then(|schedule| last_due(schedule, node.id.0, now));
    let Some(file) = due.map(|due| archive::file_at(dir, PREFIX, due)).filter(|file| !file.exists()) else {
        return Ok(());
    };
    // Without a leader, copies of one old state would push out all earlier backups.
    node.store.read_index().await.map_err(store_failed)?;
    let keep = config.value(KEEP).and_then(|text| text.parse().ok()).unwrap_or(KEEP_DEFAULT);
    let _the_database_stays = membership.busy.lock().await;
    block_in_place(|| {
        let scratch = Scratch::beside(dir)?;
        let copy = scratch.copy_applied(&dir.database())?;
        archive::keep(dir, &copy, &file, now)?;
        tracing::info!(file = %file.display(), "the database is backed up");
        remove_old(dir, &file, keep)
    })
}

fn last_due(schedule: &str, seed: u64, now: Timestamp) -> Option<Timestamp> {
    let schedules: Vec<Cron> = schedule.split(", ").filter_map(|text| Cron::read(text, seed)).collect();
    let mut moments = (0..LATE_MAX_MINUTES).map(|ago| Timestamp((now.0 / MINUTE_MS - ago) * MINUTE_MS));
    moments.find(|moment| schedules.iter().any(|schedule| schedule.names(*moment)))
}

/// The new one stays even if the clock has gone back.
fn remove_old(dir: &StateDir, new: &Path, keep: usize) -> Result<(), ApiError> {
    let mut files = archive::files(&dir.path(BACKUPS))?;
    files.retain(|file| {
        file.as_path() != new && file.file_name().is_some_and(|it| it.to_string_lossy().starts_with(PREFIX))
    });
    let mut old = files.iter().rev().skip(keep.saturating_sub(1));
    old.try_for_each(|file| durable::remove(file)).map_err(|error| api_error(&error))
}
