//! The measurements of this member.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use serde::{Deserialize, Serialize};

use crate::state::Membership;
use seedbed_client::der_of;
use seedbed_model::{HealthSample, MemberCondition, MemberConditionReason, Timestamp, suggest};
use seedbed_service::access::caller::Validity;
use seedbed_service::access::credentials::Pair;

/// What a member reports to the leader.
#[derive(Serialize, Deserialize)]
pub struct HealthReport {
    /// Its measurements, which the leader judges.
    #[serde(flatten)]
    pub sample: HealthSample,
    /// The conditions that it has found itself.
    #[serde(default)]
    pub conditions: Vec<MemberCondition>,
}

/// Measures now.
pub async fn measure(membership: &Arc<Membership>) -> HealthReport {
    let mut conditions = membership.full_pools.conditions(&membership.server);
    conditions.extend(failed_snapshots(membership));
    HealthReport { sample: sample(membership).await, conditions }
}

fn failed_snapshots(membership: &Membership) -> Option<MemberCondition> {
    let failed = membership.server.failed_snapshots.lock();
    let (key, cause) = failed.first_key_value()?;
    let others = if failed.len() > 1 { format!(" (and of {} more)", failed.len() - 1) } else { String::new() };
    Some(MemberCondition {
        reason: MemberConditionReason::Other,
        message: format!("the last scheduled snapshot of {key}{others} has failed: {cause}"),
        remedy: format!("Remove the cause before the next one is due. To see all failures: {}", suggest!("logs")),
    })
}

async fn sample(membership: &Arc<Membership>) -> HealthSample {
    let server = &membership.server;
    // The database may have a disk of its own.
    let disk = server.host.hardware.disk_space(server.host.dirs.state.join("database")).await;
    let (own, presented) = (server.credentials.server(), server.credentials.presented());
    // A member of its own cluster may not have heard yet that this machine has replaced another.
    let claimed_by = server.strangers.misdirected.recent_caller().filter(|from| !server.trust.is_member_at(*from));
    HealthSample {
        claimed_by,
        backup_has_failed: membership.backup_has_failed.load(Ordering::Relaxed),
        clock: server.replica.machine_time(),
        disk: disk.inspect_err(|error| tracing::debug!(%error, "the free space is unknown")).ok(),
        member_certificate_until: valid_until(own),
        cluster_certificate_until: valid_until(&presented).filter(|_| presented.certificate != own.certificate),
    }
}

fn valid_until(pair: &Pair) -> Option<Timestamp> {
    der_of(&pair.certificate).map(|der| Validity::of(&der).until)
}
