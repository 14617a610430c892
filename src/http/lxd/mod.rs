//! The routes of LXD's API.

pub mod certificate_names;
pub mod certificates;
pub mod empty_collections;
pub mod events;
pub mod forwards;
pub mod machine;
pub mod objects;
pub mod operations;
pub mod resources;
pub mod root;
pub mod warnings;
