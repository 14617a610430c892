//! The fields that make a service of an instance: its files, its health check, and the instances that it starts after.

mod file_access;
pub mod file_history;
pub mod file_record;
pub(super) mod file_sync;
pub mod files;
pub mod health;
pub mod order;
pub mod output;
pub(super) mod probing;
pub(super) mod schemas;

use std::collections::BTreeMap;

use crate::declared_object::DeclaredObject;
use crate::registry::Problem;
use seedbed_model::Finding;

pub use crate::secrets::FILES;
pub use file_sync::{COMMAND_LIMIT, RELOAD_TIME};

/// The field with the health check.
pub const HEALTH: &str = "health";
/// The field with the names of the instances that start first.
pub const AFTER: &str = "after";

/// The problems of these fields that are visible without the cluster.
pub(super) fn check(
    files: &BTreeMap<String, files::DeclaredFile>,
    health: &health::HealthCheck,
    after: &[String],
) -> Vec<Problem> {
    let mut problems = files::check(files);
    problems.extend(health.policy().err().map(|problem| *problem));
    problems.extend(order::check(after));
    problems
}

/// The findings that only manifests are checked for.
pub(super) fn lint(object: &dyn DeclaredObject) -> Vec<Finding> {
    [files::lint(object), order::lint(object)].concat()
}
