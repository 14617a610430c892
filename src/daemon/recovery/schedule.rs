//! Makes the backups that `backups.database.schedule` asks for. Every member keeps its own, so that any survivor has one.

use std::path::Path;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::time::sleep;

use super::archive::{self, BACKUPS};
use super::scratch::Scratch;
use crate::context::{DaemonContext, api_error};
use crate::durable;
use crate::state_dir::StateDir;
use seedbed_api::ApiError;
use seedbed_kinds::tables::cron::Cron;
use seedbed_model::{Key, Timestamp};
use seedbed_service::{Server, store_failed};
use seedbed_store::block_in_place;

const SCHEDULE: &str = "backups.database.schedule";
const KEEP: &str = "backups.database.keep";
const KEEP_DEFAULT: usize = 7;
const PREFIX: &str = "scheduled-";
const MINUTE_MS: i64 = 60_000;
/// A backup that was missed, or has failed, is made up for during this time.
const LATE_MAX_MINUTES: i64 = 24 * 60;

/// Runs for ever.
pub async fn run(daemon: &DaemonContext, server: &Server) {
    let mut nodes = server.replica.node.subscribe();
    loop {
        let mut configured = server.replica.store().changes(&[Key::server().kind.as_str()]);
        configured.mark_seen();
        let outcome = back_up_if_due(daemon, server).await;
        server.backup_has_failed.store(outcome.is_err(), Ordering::Relaxed);
        if let Err(error) = outcome {
            tracing::error!(error = %error.message, "the scheduled backup of the database has failed; trying again in a minute");
        }
        let rest = Duration::from_millis((MINUTE_MS - server.replica.now().0 % MINUTE_MS).unsigned_abs());
        tokio::select! {
            () = sleep(rest) => {}
            Ok(_) = configured.changed() => {}
            _ = nodes.changed() => {}
        }
    }
}

async fn back_up_if_due(daemon: &DaemonContext, server: &Server) -> Result<(), ApiError> {
    let (dir, node, now) = (&daemon.dir, server.replica.node(), server.replica.now());
    // A store that cannot be read is being replaced, or ends the daemon.
    let config = node.store.get(&Key::server()).ok().flatten().map(|it| it.spec.config()).unwrap_or_default();
    let due = config.value(SCHEDULE).and_then(|schedule| last_due(schedule, node.id.0, now));
    let Some(file) = due.map(|due| archive::file_at(dir, PREFIX, due)).filter(|file| !file.exists()) else {
        return Ok(());
    };
    // Without a leader, copies of one old state would push out all earlier backups.
    node.store.read_index().await.map_err(store_failed)?;
    let keep = config.value(KEEP).and_then(|text| text.parse().ok()).unwrap_or(KEEP_DEFAULT);
    let _the_database_stays = daemon.busy.lock().await;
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
