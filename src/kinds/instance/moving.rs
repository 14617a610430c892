//! When an instance may move to another member. Pure.
//!
//! A move is one entry of the log, which assigns the instance to the new member and withdraws it from the old one. The loops do
//! the rest, each step when the one before is stored:
//!
//! 1. The new member asks for the root. The old member shuts the instance down first, if it runs.
//! 2. The new member gets the root with its snapshots, writes them to its disk, and reports that.
//! 3. The old member removes its own, and reports that.
//! 4. The new member, which is now the only one, starts the instance if it is to run.
//!
//! Until the last step nobody starts it. So all whole copies are the same, and a move can be sent back or elsewhere at any time.

use super::InstanceSpec;
use super::power::{PowerState, is_up};
use crate::backups::BackupRestore;
use crate::data::last_overwrite;
use seedbed_host::transfer::Transfer;
use seedbed_model::{Generation, Object, Placement, PlacementPhase, ReasonCode};

/// Makes `spec` that of the instance on its next member.
///
/// # Errors
/// Why it has to stay.
pub fn relocate(stored: &Object, spec: &mut InstanceSpec) -> Result<(), &'static str> {
    if !stored.is_moving() {
        if !stored.is_converged() && !is_stuck_after_move(stored) {
            return Err("its last change is not applied there yet: it can move afterwards");
        }
        if is_up(stored) {
            spec.state = spec.state.or(Some(PowerState::Running));
        } else if stored.is_converged() && spec.state.is_some_and(|state| state.word() == stored.spec.text("state")) {
            // The next member does not know that this request was followed, and that the instance has ended since.
            spec.state = Some(PowerState::Stopped);
        }
    }
    spec.data.transfer = Some(Transfer::Move);
    Ok(())
}

/// Whether the root has moved to a member on which the instance fails, or waits for others. To move it back may be the repair.
fn is_stuck_after_move(stored: &Object) -> bool {
    let is_stuck = |it: &Placement| {
        let has_stopped = it.phase == PlacementPhase::Errored || it.condition.reason == ReasonCode::AwaitsOthers;
        has_stopped && it.observed == stored.generation && it.applied_generation > Generation(0)
    };
    let has_moved = stored.spec.read().is_ok_and(|it: InstanceSpec| it.data.transfer == Some(Transfer::Move));
    // A rebuild or a restore that has failed is finished where it has begun.
    let has_same_files =
        (stored.awaits_takeover() || last_overwrite(&stored.spec).is_none()) && !BackupRestore::is_open(stored);
    has_moved && has_same_files && stored.assigned().any(|(_, it)| is_stuck(it))
}
