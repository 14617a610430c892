//! Backups of the cluster's database: the verbs of `seedbed backup` for it, and `seedbed restore --database`.

pub mod backup;
pub mod consent;
pub mod restore;
