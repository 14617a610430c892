//! What every feature knows of the cluster: its members, their configuration and ports, and the age of this replica.

pub mod configuration;
pub mod configure;
pub mod freshness;
pub mod groups;
pub mod listen;
pub mod maintenance_status;
pub mod member_records;
pub mod members;
pub mod release;
pub mod roles;
