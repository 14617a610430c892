//! The part of the program that is fuzzed, under its usual name. Of `service`, that is only the reader of streams.

/// The old names lead into layers that are not here.
macro_rules! old_names {
    ($module:ident) => {};
}

#[path = "../../src/host/mod.rs"]
pub mod host;
#[path = "../../src/kinds/mod.rs"]
pub mod kinds;
#[path = "../../src/manifest/mod.rs"]
pub mod manifest;
#[path = "../../src/model/mod.rs"]
pub mod model;
#[path = "../../src/plan/mod.rs"]
pub mod plan;
#[path = "../../src/service/images/simplestreams.rs"]
pub mod simplestreams;
