//! The configuration of openraft.

use openraft::{Config as RaftConfig, SnapshotPolicy};

use crate::error::StoreError;
use crate::options::Timing;

/// The configuration of openraft for these time limits.
///
/// # Errors
/// When they contradict each other.
pub fn of(timing: &Timing) -> Result<RaftConfig, StoreError> {
    let config = RaftConfig {
        cluster_name: "seedbed".to_owned(),
        heartbeat_interval: timing.heartbeat_ms,
        election_timeout_min: timing.election_ms_min,
        election_timeout_max: timing.election_ms_max,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(timing.snapshot_after_entries),
        max_in_snapshot_log_to_keep: timing.keep_entries,
        replication_lag_threshold: timing.snapshot_after_entries + timing.keep_entries,
        enable_pre_vote: Some(true),
        // A follower whose disk was restored from an old copy has lost entries that it confirmed: the leader sends them
        // again. openraft advises against this because such a member may vote twice in one term; see `log_match`.
        allow_log_reversion: Some(true),
        // After a power cut has rolled back its state, a former leader must not answer reads as if it still led.
        enable_leader_restore: Some(false),
        backoff: Some("50ms 100ms 200ms ...500ms".to_owned()),
        ..RaftConfig::default()
    };
    config.validate().map_err(|error| StoreError::Membership {
        doing: "use these Raft timings".to_owned(),
        detail: error.to_string(),
    })
}
