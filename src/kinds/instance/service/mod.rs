//! The fields that make a service of an instance: its files, its health check, and the instances that it starts after.

pub(super) mod awaited_volumes;
pub mod file_disks;
pub mod file_history;
pub mod file_record;
pub mod file_sync;
pub mod files;
pub mod guest;
pub mod health;
pub(super) mod member_files;
pub mod order;
pub mod output;
pub(super) mod probing;
pub(super) mod schemas;

use std::collections::BTreeMap;

use crate::declared_object::DeclaredObject;
use crate::registry::{Problem, Spot};
use seedbed_model::{Code, Finding};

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
    let is_alone =
        health::HealthCheck::of(object.spec()).is_announced() && order::unnumbered(object.key()) == *object.key();
    let alone = is_alone.then(|| {
        Code::InvalidHealthCheck
            .warning(format!("`health.announce` gives {} no name, because it has no `count`", object.key()))
            .at(object.place(&[HEALTH, health::ANNOUNCE], Spot::Key))
    });
    [files::lint(object), order::lint(object), alone.into_iter().collect()].concat()
}
