//! Who is in the cluster, and under which name: tokens, the preview of a join, replacements and renames.

pub mod invite;
pub mod preview;
pub mod rename;
pub mod replace;
