//! Replacements for generic functions whose code would otherwise be compiled hundreds of times.

mod collect;
pub mod decode;
mod sort;

pub use collect::CollectMap;
pub use sort::OrderBy;
