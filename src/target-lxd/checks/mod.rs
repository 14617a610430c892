//! What a plan finds out before an instance is stopped for it: `inquiry` with further requests, and the others from the
//! state.

pub mod base;
pub mod cautions;
mod id_maps;
pub mod inquiry;
pub mod kept_data;
pub mod obstacles;
pub mod parents;
mod reached;
pub mod renames;
pub mod roots;
pub mod volume_guards;
