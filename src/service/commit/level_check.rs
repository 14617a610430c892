//! Refuses what a member cannot do at the level of its cluster.

use crate::cluster::maintenance_status::Maintenance;
use crate::cluster::member_records::MemberRecords;
use crate::cluster::release::Release;
use crate::replica::Replica;
use seedbed_api::ApiError;
use seedbed_kinds::records::maintenance::{Evacuation, Finalization, RollingRestart};
use seedbed_model::{Change, Level, Write, suggest};

/// The records with which an administrator finalizes an upgrade, or cancels its rolling restart.
const OF_UPGRADE: [&str; 3] = [Finalization::KIND, RollingRestart::KIND, Evacuation::KIND];

/// Checks an entry. Every entry passes here, whichever request has made it.
///
/// Below [`Level::FLOOR`], other members would ignore a part of it, such as the order to keep data. So only entries that bring the
/// upgrade to its end are admitted there. One of them is the removal of a member, which may be dead.
pub fn admit(replica: &Replica, write: &Write) -> Result<(), ApiError> {
    let is_of_upgrade =
        |change: &Change| matches!(change, Change::Put(put) if OF_UPGRADE.contains(&put.key.kind.as_str()));
    let removes_member = |change: &Change| matches!(change, Change::ForgetMember { .. });
    if write.changes.iter().all(is_of_upgrade) || write.changes.iter().any(removes_member) {
        return Ok(());
    }
    require_floor(replica)
}

/// Refuses to go on below [`Level::FLOOR`].
///
/// # Errors
/// 503, with what this member waits for.
pub fn require_floor(replica: &Replica) -> Result<(), ApiError> {
    if replica.store().level() >= Level::FLOOR {
        return Ok(());
    }
    require_unblocked(replica)
}

/// Refuses to go on below the level that this program needs to serve its clients.
///
/// # Errors
/// 503, with what this member waits for.
pub fn require_unblocked(replica: &Replica) -> Result<(), ApiError> {
    let name = replica.node().name.clone();
    let maintenance = Maintenance::new(&MemberRecords::read(replica)?, replica.store().level());
    let Some(reason) = maintenance.blocked(name.as_str(), Release::running()) else { return Ok(()) };
    Err(ApiError::unavailable(format!(
        "{name} is blocked, {reason}; its instances keep running; see {}",
        suggest!("cluster upgrade")
    )))
}
