//! Parses YAML into syntax trees with positions, and writes and edits YAML. This module knows nothing about manifests.

pub mod brackets;
pub mod compose;
pub mod diagnosis;
pub mod dom;
pub mod edit;
pub mod emit;
pub mod encoding;
pub mod inside;
pub mod invisible;
pub mod lines;
pub mod parse;
pub mod pem;
pub mod substitute;
