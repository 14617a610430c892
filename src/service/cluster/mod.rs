//! The cluster: its members, their configuration, joins and removals.

pub mod admission;
pub mod agreement;
pub mod certificate_update;
pub mod configuration;
pub mod configure;
pub mod departure;
pub mod freshness;
pub mod group_changes;
pub mod groups;
pub mod join;
pub mod joining;
pub mod lifecycle;
pub mod listen;
pub mod member_changes;
pub mod member_records;
pub mod members;
pub mod membership;
pub mod removal;
pub mod shared_certificate;
