//! The history of applies, and plans that revert them.

pub mod applied_changes;
mod changed_paths;
mod earlier_disks;
mod follow_data;
pub mod hand_edits;
pub mod history;
pub mod later_edits;
mod leftovers;
mod open_rebuilds;
pub mod prior_state;
pub mod reads;
mod refusals;
pub mod remainder;
pub mod restore_record;
pub mod revert;
mod suspension;
pub mod three_way;
pub mod undo;
pub(crate) mod undone_files;
pub(crate) mod unsaved_files;
