//! What a plan finds out before an instance is stopped for it: `obstacles` from the state, and `inquiry` with further requests.

pub mod inquiry;
pub mod obstacles;
