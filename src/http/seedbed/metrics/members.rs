//! The members as `cluster list` shows them, under the names that Incus has for them.

use super::figures::{MEMBER_LABEL, MetricFamily, gauge, state_set};
use seedbed_api::ApiError;
use seedbed_service::cluster::members::MembersView;
use seedbed_service::replica::Replica;

const STATUSES: [&str; 8] =
    ["online", "offline", "degraded", "unknown", "blocked", "evacuating", "evacuated", "restoring"];

const ROLES: [&str; 3] = ["database", "database-leader", "database-standby"];

/// The metrics of all members, as this one sees them.
///
/// # Errors
/// When the replica cannot be read.
pub fn families(replica: &Replica) -> Result<Vec<MetricFamily>, ApiError> {
    let view = MembersView::new(replica)?;
    let (mut infos, mut statuses, mut roles, mut conditions) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for object in view.members() {
        let member = view.show(object)?;
        let name = vec![(MEMBER_LABEL, member.server_name)];
        statuses.extend(state_set(&name, "status", &STATUSES, &[member.status]));
        roles.extend(state_set(&name, "role", &ROLES, &member.roles));
        for condition in &member.conditions {
            conditions.push(([name.clone(), vec![("reason", format!("{:?}", condition.reason))]].concat(), 1.0));
        }
        let facts = vec![("architecture", member.architecture), ("failure_domain", member.failure_domain)];
        infos.push(([name, facts].concat(), 1.0));
    }
    Ok(vec![
        gauge("seedbed_cluster_member_info", "The architecture and the failure domain of each member.", infos),
        gauge("seedbed_cluster_member_status", "1 for the status of the member, 0 for all others.", statuses),
        gauge("seedbed_cluster_member_role", "Whether the member has the role.", roles),
        gauge("seedbed_cluster_member_condition", "Each condition of a member that needs attention.", conditions),
    ])
}
