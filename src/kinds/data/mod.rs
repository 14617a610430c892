//! The data of instances and volumes: its identity, and how it is retired, brought back and destroyed.

mod id;

pub use id::{DataId, LINEAGE, Predecessor, holders, holds_data, includes, inherit, predecessors};
