//! The data of instances and volumes: its identity and its state, and how it is retired, brought back and destroyed.

pub mod disposal;
pub mod earlier_images;
mod fields;
pub mod guards;
mod id;
mod kept;
mod order;
mod ordered;
mod restore;
mod retention;
mod root_image;
mod source;
mod state;
mod volume;

pub(crate) use fields::replaced_instance;
pub use fields::{KEPT_DATA_PATH, Predecessor, is_hidden_field, is_request_field, last_overwrite};
pub use id::{
    DataId, copy_of, fields_of_data, has_lineage, holders, holds_data, includes, inherit, predecessors, set_origin,
    through,
};
pub use kept::{KeptData, KeptRecord, KeptStage, LossCause, Retirement};
pub use order::{DataFate, DeletionOrder, DeletionOrders, OverwriteOrder};
pub use ordered::{FilesGivenUp, destination};
pub use restore::{KeptRestore, KeptUse};
pub use retention::{
    DEFAULT_RETENTION, KEEP_DELETED, OPEN_APPLY_KINDS, keeps_nothing, open_applies, read_retention, retention,
};
pub use root_image::{EarlierImage, RootImage};
pub use source::DataSource;
pub use state::{DataState, InstanceIdentity};
pub use volume::{attached_volumes, volume_of};
