//! Instances and volumes that a plan places anew, and that wait for the backup of their lost files.

use crate::change::{Action, PlannedChange};
use seedbed_kinds::Resource as _;
use seedbed_kinds::backups::BackupStatus;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::Instance;
use seedbed_model::{ClusterState, Key, ReadSet};

/// The consequence for such an object.
pub const AWAITS_RESTORE: &str =
    "waits for `seedbed backup restore`: its files were lost with a member, and it has a backup";

/// Adds what [`awaits_restore`] needs.
pub fn read(reads: &mut ReadSet, changes: &[PlannedChange]) {
    let has_files =
        |change: &PlannedChange| change.key.kind.as_str() == Instance::KIND || VolumeName::of(&change.key).is_some();
    if changes.iter().any(has_files) {
        reads.kinds.extend([BackupStatus::KIND.into(), Key::MEMBER.into()]);
    }
}

/// Whether the member will refuse to create the object of a change without its files.
pub fn awaits_restore(change: &PlannedChange, state: &ClusterState) -> bool {
    let stored = state.get(&change.key);
    let is_placed_anew = stored.is_some_and(|it| it.is_lost() && !it.is_moving()) && !change.members.is_empty();
    if change.earlier_key().is_some()
        || change.kept_data().is_some()
        || !(change.action == Action::Create || change.action == Action::Update && is_placed_anew)
    {
        return false;
    }
    // A volume may have been lost on another member, under another key.
    let records: Vec<_> = match change.key.location {
        Some(_) => state.of_kind(BackupStatus::KIND).collect(),
        None => state.get(&BackupStatus::key(&change.key)).into_iter().collect(),
    };
    let object = (&change.key, stored.map(|it| it.uid).unwrap_or_default());
    records.into_iter().filter_map(BackupStatus::of).any(|status| status.is_of_lost_files(object, &state.members()))
}
