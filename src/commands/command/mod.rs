//! The commands for manifests. They work on a Seedbed cluster, and with `--remote` on LXD and Incus.

pub mod adopt;
mod against;
pub mod apply;
pub mod confirm;
pub mod drift;
pub mod export;
pub mod history;
pub mod hold;
pub mod kept;
pub mod plan;
pub mod protect;
pub mod remotes;
pub mod rollback;
pub mod source;
pub mod status;
pub mod validate;
