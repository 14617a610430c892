//! Rules for plans: ownership, references, restrictions and pruning.

pub mod addresses;
pub mod adopted_image;
pub mod constraints;
pub mod effective;
pub mod failover;
pub mod grant;
pub mod hazards;
pub mod lookalike;
pub mod lost;
pub mod order;
pub mod overlap;
pub mod ownership;
pub mod ports;
pub mod preconditions;
pub mod prune;
pub mod references;
pub mod restricted;
pub mod start_order;
pub mod violations;
