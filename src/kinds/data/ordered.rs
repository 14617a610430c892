//! What a member does with the files that an object gives up. Pure.
//!
//! It destroys them only on an explicit order. Without one it waits, and also if the order says to keep them and their record is
//! missing. So a write that has gone around the check of losses, or a lost record, destroys nothing.

use super::kept::{KeptRecord, KeptStage};
use super::order::{DataFate, DeletionOrders};
use super::state::DataState;
use seedbed_host::{DesiredVolume, HostError};
use seedbed_model::{Assignment, ClusterState, Key, MemberName, Object, Phase, ReasonCode, Revision, suggest};

/// The files that an actuator is about to give up.
#[derive(Clone, Copy, Debug)]
pub struct FilesGivenUp<'a> {
    /// Their object.
    pub key: &'a Key,
    /// Its uid.
    pub uid: Revision,
    /// The request that replaces them; `None` when the object is removed from the member.
    pub request: Option<Revision>,
}

/// The volume that gets the files; `None` when they are to be destroyed. `state` has the object, the kept data and the orders.
///
/// # Errors
/// When the member has to wait.
pub fn destination(
    files: FilesGivenUp<'_>,
    is_here: &dyn Fn(&MemberName) -> bool,
    state: &ClusterState,
) -> Result<Option<DesiredVolume>, HostError> {
    let FilesGivenUp { key, uid, request } = files;
    let record = KeptRecord::awaiting(key, uid, request, state);
    if let Some(KeptRecord { kept, .. }) = &record {
        // What another member has is a copy of the kept files.
        return Ok(kept.parts.first().filter(|_| is_here(&kept.member)).map(|part| kept.volume(part)));
    }
    let doing = format!("give up the files of {key}");
    let changed = || HostError::transient(doing.clone(), ReasonCode::Cancelled, "it has changed meanwhile");
    let object = state.get(key).filter(|object| object.uid == uid).ok_or_else(changed)?;
    let fate = match request {
        Some(request) => of_overwrite(object, request),
        None if object.phase == Phase::Deleting => of_deletion(object, state),
        // A move is the order to remove what it leaves behind.
        None if object.placements.values().any(|it| it.assignment == Assignment::Withdrawn) => Some(DataFate::Destroy),
        None => return Err(changed()),
    };
    let cause = match fate {
        Some(DataFate::Destroy) => return Ok(None),
        Some(DataFate::Keep) if is_given_up(files, state) => return Ok(None),
        Some(DataFate::Keep) => "they are to be kept, and the record of that is missing",
        None => "the log has no order to keep or to destroy them",
    };
    let hint = match request {
        Some(_) => "they stay as they are; to replace them, repeat the command".to_owned(),
        None => format!(
            "they stay as they are; run `{}`, and delete it again if you want that",
            suggest!("undelete {}", key)
        ),
    };
    Err(HostError::permanent(doing, ReasonCode::Protected, cause).hinting(hint))
}

fn of_overwrite(object: &Object, request: Revision) -> Option<DataFate> {
    let DataState { disposal, takeover, .. } = DataState::of(&object.spec);
    let fate = disposal.filter(|order| order.request == request).map(|order| order.fate);
    // The request came with the object. It replaces nothing, or a replica whose original is kept data of the failover.
    let is_inherited = request < object.uid && (fate.is_none() || takeover.is_some());
    if is_inherited { Some(DataFate::Destroy) } else { fate }
}

/// The latest order. An object may have been undeleted, and deleted again.
fn of_deletion(object: &Object, state: &ClusterState) -> Option<DataFate> {
    let orders = state.of_kind(DeletionOrders::KIND).filter_map(|record| {
        let own =
            DeletionOrders::of(record).into_iter().find(|order| order.uid == object.uid && order.key == object.key)?;
        Some((record.uid, own.fate))
    });
    orders.max_by_key(|(revision, _)| *revision).map(|(_, fate)| fate)
}

/// Whether somebody has deleted the kept data before the member has set it aside.
fn is_given_up(files: FilesGivenUp<'_>, state: &ClusterState) -> bool {
    KeptRecord::all(state).any(|KeptRecord { kept, .. }| {
        let is_of_request = kept.retirement.is_some_and(|retirement| retirement.request == files.request);
        kept.stage == KeptStage::Deleting && is_of_request && kept.object == *files.key && kept.uid == files.uid
    })
}
