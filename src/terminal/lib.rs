//! What both programs share of their command lines: screens, tables, failures, exit codes, and manifests as the user names them.

pub mod exit;
pub mod failure;
pub mod input;
pub mod layers;
pub mod options;
pub mod process;
pub mod screen;
pub mod usage;
