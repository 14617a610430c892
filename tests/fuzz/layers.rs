//! The reader of simplestreams documents, without the rest of its crate.

#[path = "../../src/workloads/images/simplestreams.rs"]
pub mod simplestreams;
