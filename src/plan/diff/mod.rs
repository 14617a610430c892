//! The comparison of one declared object with the stored one, by field and by member.

pub mod applied;
pub mod choices;
pub mod declared;
pub mod declared_configs;
mod failed_attempt;
pub mod fields;
pub mod implied;
pub mod locations;
pub mod merge;
pub mod merged_values;
pub mod object;
pub mod outcome;
pub mod placement;
pub mod projected;
pub mod server_keys;
pub mod spelling;
mod spread;
pub mod subject;
pub mod takeovers;
pub mod unset;
