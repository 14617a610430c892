//! What a controller stores on its server, so that `status` and `source` can show and steer it like a source.
//!
//! A controller is a `seedbed watch` that repairs drift. A Seedbed cluster keeps these values in the records of a source, and an
//! LXD or Incus in two profiles.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::health::LackingHealth;
use super::tried::TriedSet;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::source::{Reason, SourceState, SourceStatus, Suspension};
use seedbed_model::{Generation, Revision, Timestamp, suggest};

/// How long a controller may be silent before another one takes over, and its source stalls.
pub const LEASE: Duration = Duration::from_secs(20);

/// What a controller writes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ControllerReport {
    /// The status of its source. The number of requests belongs to the clients.
    pub status: SourceStatus,
    /// Its last trial, if that was rolled back and nobody has asked for a retry.
    pub trial: Option<Trial>,
    /// The set of that trial.
    pub tried: Option<TriedSet>,
    /// The last commit that has passed its gate.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub admitted: String,
    /// The instances that it has found not to be healthy.
    #[serde(skip_serializing_if = "LackingHealth::is_empty")]
    pub lacking_health: LackingHealth,
}

/// What a controller reads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ControllerOrders {
    /// The last report, with the requests of clients.
    pub stored: ControllerReport,
    /// The number of the last request after which a set that was rolled back is tried again.
    pub retried: u64,
    /// The generation of the source.
    pub generation: Generation,
    /// The end of its suspension.
    pub suspended_until: Option<Timestamp>,
}

/// The call with which a controller of a Seedbed cluster takes or keeps its lease.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ControllerCall {
    /// The process.
    pub holder: String,
    /// A new status.
    pub report: Option<ControllerReport>,
    /// Whether it gives up the lease.
    pub is_leaving: bool,
}

/// The answer to a [`ControllerCall`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ControllerAnswer {
    /// The process that has the lease.
    pub holder: String,
    /// The state after the call.
    pub orders: ControllerOrders,
}

/// How to end a suspension.
pub fn resume_hint(source: &str, suspension: Suspension) -> String {
    match suspension {
        Suspension::UntilResumed => {
            format!(
                "after a rollback, revert its manifests before you resume it: {}",
                suggest!("source resume {}", source)
            )
        }
        Suspension::Until(_) => format!("to resume it: {}", suggest!("source resume {}", source)),
    }
}

/// The status of a suspended source. After a rollback, its last set is no longer in force.
pub fn suspended(status: SourceStatus, source: &str, suspension: Suspension, now: Timestamp) -> SourceStatus {
    let hint = resume_hint(source, suspension);
    if let Suspension::Until(until) = suspension {
        let end = seedbed_status::rfc3339(Timestamp(until.0 - until.0.rem_euclid(1000)));
        let message = format!("it changes nothing until {end}; {hint}");
        return status.state(SourceState::Suspended, Reason::Suspended, &message, now);
    }
    let status = SourceStatus {
        undone_commit: if status.commit.is_empty() { status.undone_commit } else { status.commit },
        digest: String::new(),
        commit: String::new(),
        partial_commit: String::new(),
        applied: Revision::default(),
        ..status
    };
    status.state(SourceState::Suspended, Reason::Suspended, &format!("it changes nothing; {hint}"), now)
}

/// The corrected status of a controller that has not noticed the suspension of a rollback, because it is not running.
/// `None` if the status names no set that a rollback has undone.
pub fn without_undone_set(
    status: &SourceStatus,
    source: &str,
    suspended_until: Option<Timestamp>,
    now: Timestamp,
) -> Option<SourceStatus> {
    if Suspension::read(suspended_until, now) != Some(Suspension::UntilResumed) || status.digest.is_empty() {
        return None;
    }
    let corrected = suspended(status.clone(), source, Suspension::UntilResumed, now);
    Some(if status.reason == Reason::ReaderLost { without_controller(corrected, status.since) } else { corrected })
}

/// The status of a source whose lease `holder` has just got.
pub fn taken_over(status: SourceStatus, holder: &str, now: Timestamp) -> SourceStatus {
    let status = SourceStatus { reader: holder.to_owned(), ..status };
    status.state(SourceState::Reconciling, Reason::Progressing, "its controller has started", now)
}

/// The status of a source whose controller was last heard at `heard`.
pub fn without_controller(status: SourceStatus, heard: Timestamp) -> SourceStatus {
    if status.reason == Reason::ReaderLost {
        return status;
    }
    let mut message = format!(
        "no controller has answered since {}: start it again",
        seedbed_status::rfc3339(Timestamp(heard.0 - heard.0.rem_euclid(1000)))
    );
    // The suspension may have ended since.
    if !status.message.is_empty() && status.reason != Reason::Suspended {
        message.push_str(&format!(" (last, from {}: {})", status.reader, status.message));
    }
    status.state(SourceState::Stalled, Reason::ReaderLost, &message, heard)
}
