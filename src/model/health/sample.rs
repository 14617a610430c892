//! What a member measures on its machine, and the limits beyond which that becomes a condition.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::condition::{MemberCondition, MemberConditionReason};
use crate::name::MemberName;
use crate::number::Timestamp;
use crate::suggest;

const DAY_MS: u64 = 86_400_000;
const SKEW_MS_MAX: u64 = 5_000;
const EXPIRY_WARNING_MS: u64 = 30 * DAY_MS;
/// A disk is nearly full when less than a tenth of it is available, and less than this.
const AMPLE_BYTES: u64 = 2 << 30;

/// The measurements of one member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct HealthSample {
    /// The time on the clock of its machine.
    pub clock: Timestamp,
    /// The file system of its database, if that can be measured.
    pub disk: Option<DiskSpace>,
    /// When its own certificate expires.
    pub member_certificate_until: Option<Timestamp>,
    /// When the certificate of its cluster expires.
    pub cluster_certificate_until: Option<Timestamp>,
    /// Whether its last attempt at a scheduled backup has failed.
    pub backup_has_failed: bool,
    /// A member of another cluster that expects one of its own at this address.
    pub claimed_by: Option<IpAddr>,
}

/// The space of a file system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskSpace {
    /// What can still be written.
    pub available_bytes: u64,
    /// Its size.
    pub total_bytes: u64,
}

impl HealthSample {
    /// The time on most clocks: the median of samples of the same moment. Of two medians, the one nearer to `own`.
    pub fn common_time(samples: &[Self], own: Timestamp) -> Timestamp {
        let mut clocks: Vec<Timestamp> = samples.iter().map(|sample| sample.clock).collect();
        clocks.sort_unstable();
        let medians = [clocks.len().saturating_sub(1) / 2, clocks.len() / 2].map(|at| clocks.get(at).copied());
        medians.into_iter().flatten().min_by_key(|clock| clock.0.abs_diff(own.0)).unwrap_or(own)
    }

    /// The conditions of `member`, when the [common time](Self::common_time) is `now`.
    pub fn conditions(&self, member: &MemberName, now: Timestamp) -> Vec<MemberCondition> {
        let own = expiry(self.member_certificate_until, now).map(|expiry| MemberCondition {
            reason: MemberConditionReason::MemberCertificateExpiry,
            message: format!("its own certificate {expiry}"),
            remedy: format!(
                "A daemon that starts without server.crt and server.key makes new ones. In a cluster, first: {}, \
                 and let it join again afterwards",
                suggest!("cluster remove {}", member).plain()
            ),
        });
        let shared = expiry(self.cluster_certificate_until, now).map(|expiry| MemberCondition {
            reason: MemberConditionReason::ClusterCertificateExpiry,
            message: format!("the cluster's certificate {expiry}"),
            remedy: "To replace it: seedbed cluster update-certificate".to_owned(),
        });
        let backup = self.backup_has_failed.then(|| MemberCondition {
            reason: MemberConditionReason::BackupFailed,
            message: "its scheduled backup of the database fails".to_owned(),
            remedy: format!("The log of {member} says why. It tries again every minute"),
        });
        let claimed = self.claimed_by.map(MemberCondition::address_claimed);
        [claimed, self.disk_pressure(member), self.clock_skew(member, now), own, shared, backup]
            .into_iter()
            .flatten()
            .collect()
    }

    fn disk_pressure(&self, member: &MemberName) -> Option<MemberCondition> {
        let DiskSpace { available_bytes, total_bytes } = self.disk?;
        (available_bytes < AMPLE_BYTES.min(total_bytes / 10)).then(|| MemberCondition {
            reason: MemberConditionReason::DiskPressure,
            message: format!(
                "its disk is nearly full: {} of {} MiB are left",
                available_bytes >> 20,
                total_bytes >> 20
            ),
            remedy: format!(
                "Free some space for the state directory of {member}: its daemon ends when it cannot write"
            ),
        })
    }

    fn clock_skew(&self, member: &MemberName, now: Timestamp) -> Option<MemberCondition> {
        let skew_ms = self.clock.0.abs_diff(now.0);
        let direction = if self.clock > now { "ahead of" } else { "behind" };
        (skew_ms > SKEW_MS_MAX).then(|| MemberCondition {
            reason: MemberConditionReason::ClockSkew,
            message: format!("its clock is {} s {direction} the others", skew_ms.saturating_add(500) / 1000),
            remedy: format!("Check NTP on {member}: while it leads, tokens, holds and snapshots expire by its clock"),
        })
    }
}

/// How a certificate that is valid `until` stands; `None` while there is much time.
fn expiry(until: Option<Timestamp>, now: Timestamp) -> Option<String> {
    match until?.since_ms(now) {
        0 => Some("has expired".to_owned()),
        left_ms if left_ms <= DAY_MS => Some("expires within a day".to_owned()),
        left_ms => (left_ms < EXPIRY_WARNING_MS).then(|| format!("expires within {} days", left_ms.div_ceil(DAY_MS))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: i64) -> HealthSample {
        HealthSample { clock: Timestamp(ms), ..HealthSample::default() }
    }

    fn messages(sample: HealthSample) -> Vec<String> {
        sample.conditions(&"node1".into(), Timestamp(0)).into_iter().map(|condition| condition.message).collect()
    }

    #[test]
    fn most_clocks_are_right_and_of_two_that_of_the_leader() {
        assert_eq!(HealthSample::common_time(&[at(90_000), at(1), at(2)], Timestamp(90_000)), Timestamp(2));
        assert_eq!(HealthSample::common_time(&[at(90_000), at(1)], Timestamp(0)), Timestamp(1));
        assert!(messages(at(5_000)).is_empty());
        assert_eq!(messages(at(-59_990)), ["its clock is 60 s behind the others"]);
    }

    #[test]
    fn a_disk_is_nearly_full_by_its_share_and_by_its_bytes() {
        let of = |available: u64, total: u64| {
            let disk = Some(DiskSpace { available_bytes: available << 20, total_bytes: total << 20 });
            messages(HealthSample { disk, ..at(0) })
        };
        assert!(of(50, 100).is_empty() && of(5_000, 1_000_000).is_empty());
        assert_eq!(of(9, 100), ["its disk is nearly full: 9 of 100 MiB are left"]);
    }

    #[test]
    fn a_certificate_is_named_in_its_last_month_and_after_it() {
        let of = |days: i64| {
            messages(HealthSample { member_certificate_until: Some(Timestamp(days * 86_400_000)), ..at(0) })
        };
        assert!(of(31).is_empty());
        assert_eq!(of(29), ["its own certificate expires within 29 days"]);
        assert_eq!(of(-1), ["its own certificate has expired"]);
    }
}
