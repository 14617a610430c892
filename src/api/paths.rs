//! The paths of the public API.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use seedbed_model::MemberName;

/// The header that marks a response from an outdated replica. Its value is an [`Outdated`](seedbed_model::Outdated) as
/// JSON.
pub const OUTDATED: &str = "x-seedbed-outdated";
/// The header that marks a read or a refusal which no leader has confirmed in time. It may lack an acknowledged write.
pub const UNCONFIRMED: &str = "x-seedbed-unconfirmed";

/// The server.
pub const SERVER: &str = "/1.0";
/// The cluster.
pub const CLUSTER: &str = "/1.0/cluster";
/// The shared certificate of the members.
pub const CLUSTER_CERTIFICATE: &str = "/1.0/cluster/certificate";
/// Its members.
pub const MEMBERS: &str = "/1.0/cluster/members";
/// The groups of its members.
pub const GROUPS: &str = "/1.0/cluster/groups";
/// Trusted certificates.
pub const CERTIFICATES: &str = "/1.0/certificates";
/// Instances.
pub const INSTANCES: &str = "/1.0/instances";
/// Instances, as clients from before the first virtual machine call them.
pub const CONTAINERS: &str = "/1.0/containers";
/// Images.
pub const IMAGES: &str = "/1.0/images";
/// Operations.
pub const OPERATIONS: &str = "/1.0/operations";
/// Warnings.
pub const WARNINGS: &str = "/1.0/warnings";
/// The event stream.
pub const EVENTS: &str = "/1.0/events";
/// The hardware of a member.
pub const RESOURCES: &str = "/1.0/resources";
/// The description of the API.
pub const OPENAPI: &str = "/1.0/openapi.json";
/// The metrics.
pub const METRICS: &str = "/1.0/metrics";
/// Plans a manifest.
pub const PLAN: &str = "/1.0/seedbed/plan";
/// Applies a manifest.
pub const APPLY: &str = "/1.0/seedbed/apply";
/// Saved plans.
pub const PLANS: &str = "/1.0/seedbed/plans";
/// The history of applies.
pub const HISTORY: &str = "/1.0/seedbed/history";
/// The apply that waits to be confirmed.
pub const CONFIRM: &str = "/1.0/seedbed/confirm";
/// Cancels removals.
pub const UNDELETE: &str = "/1.0/seedbed/undelete";
/// The clock of the cluster.
pub const CLOCK: &str = "/1.0/seedbed/clock";
/// Changes the owner and the protection of objects.
pub const MANAGE: &str = "/1.0/seedbed/manage";
/// The stored objects.
pub const OBJECTS: &str = "/1.0/seedbed/objects";
/// The objects that need attention.
pub const PROBLEMS: &str = "/1.0/seedbed/problems";
/// The logs of the daemons.
pub const LOGS: &str = "/1.0/seedbed/logs";
/// The database as a backup.
pub const DATABASE: &str = "/1.0/seedbed/database";
/// The backups in backup targets.
pub const BACKUPS: &str = "/1.0/seedbed/backups";
/// A file of such a backup.
pub const BACKUP_FILE: &str = "/1.0/seedbed/backups/file";
/// Verifies one.
pub const BACKUP_VERIFY: &str = "/1.0/seedbed/backups/verify";
/// Checks the repository of a backup target.
pub const BACKUP_CHECK: &str = "/1.0/seedbed/backups/check";
/// The backups of an object, with the rules that keep them.
pub const BACKUP_RETENTION: &str = "/1.0/seedbed/backups/retention";
/// Restores one.
pub const BACKUP_RESTORE: &str = "/1.0/seedbed/backups/restore";
/// Gives up a restore.
pub const BACKUP_CANCEL: &str = "/1.0/seedbed/backups/cancel";
/// Restores the objects of the next apply.
pub const BACKUP_SITE: &str = "/1.0/seedbed/backups/site";
/// The replicas of instances. A request here starts a failover.
pub const FAILOVER: &str = "/1.0/seedbed/failover";
/// Boots a clone of a replica.
pub const FAILOVER_TEST: &str = "/1.0/seedbed/failover/test";
/// Pauses or resumes automatic failover.
pub const FAILOVER_PAUSE: &str = "/1.0/seedbed/failover/pause";
/// The data that a member has kept after a failover.
pub const KEPT: &str = "/1.0/seedbed/failover/kept";
/// Who runs what, and the rolling restart.
pub const UPGRADE: &str = "/1.0/seedbed/upgrade";
/// Raises the level of the cluster.
pub const FINALIZE: &str = "/1.0/seedbed/upgrade/finalize";
/// The progress of long steps.
pub const STEPS: &str = "/1.0/seedbed/steps";
/// Drift.
pub const DRIFT: &str = "/1.0/seedbed/drift";
/// Adopts the drift of an object.
pub const DRIFT_ADOPT: &str = "/1.0/seedbed/drift/adopt";
/// Reverts the drift of an object.
pub const DRIFT_REVERT: &str = "/1.0/seedbed/drift/revert";
/// Links to the web page.
pub const UI_LINKS: &str = "/1.0/seedbed/ui-links";
/// The audit log.
pub const AUDIT: &str = "/1.0/seedbed/audit";
/// The verification of the audit log.
pub const AUDIT_VERIFY: &str = "/1.0/seedbed/audit/verify";
/// Forms a cluster.
pub const INIT: &str = "/1.0/seedbed/init";

/// One member.
pub fn member(name: &MemberName) -> String {
    format!("{MEMBERS}/{}", escape(name.as_str()))
}

/// One instance.
pub fn instance(name: &str) -> String {
    format!("{INSTANCES}/{}", escape(name))
}

/// The volumes of a storage pool.
pub fn volumes(pool: &str) -> String {
    format!("/1.0/storage-pools/{}/volumes", escape(pool))
}

/// The path of a network forward.
pub fn forward(network: &str, listen: std::net::IpAddr) -> String {
    format!("{SERVER}/networks/{}/forwards/{}", escape(network), escape(&listen.to_string()))
}

/// One custom volume.
pub fn volume(pool: &str, name: &str) -> String {
    format!("{}/custom/{}", volumes(pool), escape(name))
}

/// One operation.
pub fn operation(id: &str) -> String {
    format!("{OPERATIONS}/{id}")
}

/// All but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

/// Escapes text for a segment of a path or a value of a query.
pub fn escape(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// The path of a drift report for which no member inspects its host.
pub fn drift_without_hosts() -> String {
    format!("{DRIFT}?hosts=0")
}

/// The path that applies the saved plan of this name, with the time to confirm it and the reason for the history.
pub fn apply_saved(name: &str, confirm_ms: Option<u64>, reason: &str) -> String {
    let confirm = confirm_ms.map(|ms| format!("&confirm_ms={ms}")).unwrap_or_default();
    format!("{PLANS}/{}/apply?reason={}{confirm}", escape(name), escape(reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_would_end_a_segment_is_escaped() {
        assert_eq!(escape("a/b?c d%é"), "a%2Fb%3Fc%20d%25%C3%A9");
    }
}
