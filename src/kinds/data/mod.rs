//! The data of instances and volumes: its identity and its state, and how it is retired, brought back and destroyed.
//!
//! The kinds build on this module. What needs the spec of an instance is in `holders`.

pub mod disposal;
pub mod earlier_images;
mod fields;
mod id;
mod kept;
mod order;
mod ordered;
mod restore;
mod retention;
mod root;
mod root_image;
mod source;
mod state;

pub(crate) use fields::replaced_instance;
pub use fields::{KEPT_DATA_PATH, Predecessor, is_hidden_field, is_request_field, last_overwrite};
pub(crate) use id::inherited_identity;
pub use id::{
    DataId, copy_of, fields_of_data, has_lineage, holders, holds_data, includes, predecessors, set_origin, through,
};
pub use kept::{KeptData, KeptRecord, KeptStage, LossCause, Retirement};
pub use order::{DataFate, DeletionOrder, DeletionOrders, OverwriteOrder};
pub use ordered::{FilesGivenUp, destination};
pub use restore::{KeptRestore, KeptUse};
pub use retention::{
    DEFAULT_RETENTION, KEEP_DELETED, OPEN_APPLY_KINDS, RetentionTime, named_retention, open_applies, read_retention,
    retention_of_apply,
};
pub use root::{DELETE_PROTECTION, OtherInstance, RootOrigin, machine_name};
pub use root_image::{EarlierImage, IMAGE_KEYS, RootImage, without_image_keys};
pub use source::DataSource;
pub use state::{DataState, InstanceIdentity};
