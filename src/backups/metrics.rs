//! The metrics of backups.

use seedbed_api::ApiError;
use seedbed_http::figures::{MetricFamily, gauge, has_samples, seconds};
use seedbed_kinds::backups::{BackupActivity, BackupStatus};
use seedbed_model::Timestamp;
use seedbed_service::{Replica, store_failed};

/// The times of each object's backups, and its failures.
///
/// # Errors
/// When the replica cannot be read.
pub fn metrics(replica: &Replica) -> Result<Vec<MetricFamily>, ApiError> {
    let records = replica.store().list(BackupStatus::KIND).map_err(store_failed)?;
    let all: Vec<BackupStatus> = records.iter().filter_map(BackupStatus::of).collect();
    let labels = |status: &BackupStatus| vec![("object", status.object.to_string()), ("target", status.target.clone())];
    let times = |time: fn(&BackupStatus) -> Option<Timestamp>| {
        all.iter().filter_map(|status| Some((labels(status), seconds(time(status)?.0.unsigned_abs())))).collect()
    };
    let failing = all.iter().flat_map(|status| {
        BackupActivity::ALL.map(|activity| {
            let labels = [labels(status), vec![("activity", activity.word().to_owned())]].concat();
            (labels, f64::from(u8::from(status.is_failing(activity))))
        })
    });
    let last = times(|status| Some(status.good()?.taken_at));
    let families = [
        gauge("seedbed_backup_last_success_timestamp_seconds", "When the last complete backup was taken.", last),
        gauge("seedbed_backup_due_timestamp_seconds", "When the next backup is due.", times(|status| status.due)),
        gauge("seedbed_backup_failing", "1 if the last attempt at the activity has failed.", failing.collect()),
    ];
    Ok(families.into_iter().filter(has_samples).collect())
}
