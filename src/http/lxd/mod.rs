//! The routes of LXD's API.

mod backups;
pub mod certificate_names;
pub mod certificates;
pub mod cluster;
pub mod cluster_certificate;
pub mod cluster_groups;
pub mod empty_collections;
pub mod events;
pub mod images;
pub mod instances;
pub mod machine;
pub mod members;
pub mod objects;
pub mod operations;
pub mod resources;
pub mod root;
pub mod tokens;
pub mod volumes;
pub mod warnings;
