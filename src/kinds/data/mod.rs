//! The data of instances and volumes: its identity, and how it is retired, brought back and destroyed.

pub mod disposal;
mod fields;
pub mod guards;
mod id;
mod kept;
mod restore;
mod retention;
mod source;
mod volume;

pub use fields::{FROM_KEPT, LINEAGE, Predecessor};
pub use id::{DataId, copy_of, holders, holds_data, includes, inherit, predecessors, set_origin, through};
pub use kept::{KeptData, KeptRecord, KeptStage, LossCause, Retirement};
pub use restore::{KeptRestore, KeptUse, last_overwrite};
pub use retention::{
    DEFAULT_RETENTION, KEEP_DELETED, OPEN_APPLY_KINDS, keeps_nothing, open_applies, read_retention, retention,
};
pub use source::DataSource;
pub(crate) use source::SourceFields;
pub use volume::{attached_volumes, volume_of};
