//! The crates that are fuzzed, under their public paths, and the reader of simplestreams documents.

pub use {
    seedbed_host as host, seedbed_kinds as kinds, seedbed_manifest as manifest, seedbed_model as model,
    seedbed_plan as plan,
};

#[path = "../../src/workloads/images/simplestreams.rs"]
pub mod simplestreams;
