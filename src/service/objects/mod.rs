//! Single objects, as LXD's API reads and changes them.

pub mod address;
pub mod backup_records;
pub mod change;
pub mod listing;
pub mod lost_revisions;
pub mod path;
pub mod records;
pub mod retirements;
pub mod sight;
mod source_variables;
mod users;
pub mod view;
pub mod volume;
pub mod withholding;
