//! Merges a set of documents into one desired state: objects, layers, the `cluster:` section.

mod certificates;
pub mod cluster;
pub mod collect;
pub mod compact_place;
pub mod count;
pub mod formation;
pub mod index;
pub mod join;
pub mod layers;
pub mod left_out;
pub mod member_config;
pub mod member_remotes;
pub mod memory_estimate;
pub mod object_set;
pub mod origin;
