//! Counts the runs of a container that ended early. The times of the files that the hooks write are its start and its end.

use std::time::SystemTime;

use crate::containers::record::Folder;
use seedbed_host::{HostError, Stability};

/// The count, and below it the last run that was counted or excused.
const RECORD: &str = "early-exits";
const RUN: &str = "run";

/// How well a container stays up.
pub fn of(folder: &Folder) -> Stability {
    // After the clock was set back, the start lies in the future.
    let uptime = written_at(folder, RUN).and_then(|at| at.elapsed().ok()).unwrap_or(Stability::STABLE_AFTER);
    Stability { uptime, early_exits: recorded(folder).0 }
}

/// Counts the last run before the next start. A start that fails and is repeated does not count it again.
pub fn count_last_run(folder: &Folder) -> Result<(), HostError> {
    let (count, counted) = recorded(folder);
    if counted == read(folder, RUN) {
        return Ok(());
    }
    let lasted = || folder.ended().and(written_at(folder, "ended"))?.duration_since(written_at(folder, RUN)?).ok();
    record(folder, if lasted().is_some_and(|it| it < Stability::STABLE_AFTER) { count.saturating_add(1) } else { 0 })
}

/// Forgets the early exits, and excuses the end of the last run.
pub fn reset(folder: &Folder) -> Result<(), HostError> {
    if folder.path(RUN).exists() { record(folder, 0) } else { Ok(()) }
}

fn record(folder: &Folder, count: u32) -> Result<(), HostError> {
    folder.write(RECORD, &format!("{count}\n{}", read(folder, RUN)))
}

fn recorded(folder: &Folder) -> (u32, String) {
    let text = read(folder, RECORD);
    text.split_once('\n').and_then(|(count, run)| Some((count.parse().ok()?, run.to_owned()))).unwrap_or_default()
}

fn read(folder: &Folder, file: &str) -> String {
    std::fs::read_to_string(folder.path(file)).unwrap_or_default()
}

fn written_at(folder: &Folder, file: &str) -> Option<SystemTime> {
    folder.path(file).metadata().ok()?.modified().ok()
}
