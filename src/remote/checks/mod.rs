//! What a plan finds out before an instance is stopped for it: `obstacles`, `parents` and `renames` from the state, and
//! `inquiry` with further requests.

pub mod cautions;
pub mod inquiry;
pub mod obstacles;
pub mod parents;
pub mod renames;
