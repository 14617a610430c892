//! Replacements for generic functions whose code would otherwise be compiled hundreds of times.

mod collect;
pub mod decode;

pub use collect::CollectMap;
