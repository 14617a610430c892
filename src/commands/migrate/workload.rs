//! The volumes and containers of the manifests, each with its original on the source.

use std::collections::BTreeMap;

use super::directory::MigrationProgress;
use super::draft::{is_of, is_workload};
use super::origin::SourceServer;
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_model::{Declared, Desired, Key, MemberName, OrderBy as _};
use seedbed_target_lxd::below_object;
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

/// A volume or a container of the manifests.
#[derive(Clone)]
pub struct MigratedWorkload {
    pub key: Key,
    pub declared: Declared,
    /// Its key on the source.
    pub original: Key,
    /// The instances of the source that write to its files: itself, or those that have it attached.
    pub writers: Vec<Key>,
}

impl MigratedWorkload {
    pub fn is_instance(&self) -> bool {
        is_of(&self.key, Instance::KIND)
    }

    pub fn member(&self) -> Option<&MemberName> {
        self.key.location.as_ref().or(self.declared.members.keys().next())
    }

    /// A path below its copy.
    pub fn path(&self, below: &str) -> String {
        below_object(&self.key, below, self.member().filter(|_| !self.is_instance()))
    }

    /// Whether it is a volume that this container of the source has attached.
    pub fn is_volume_of(&self, container: &Key) -> bool {
        !self.is_instance() && self.writers.contains(container)
    }
}

/// All that are declared. Each container comes right after its volumes, so that it is off for as short a time as possible.
pub fn all(
    declared: &Desired,
    origin: &SourceServer,
    progress: &MigrationProgress,
) -> Result<Vec<MigratedWorkload>, Failure> {
    let mut workloads = Vec::new();
    for (key, declared) in declared.objects.iter().filter(|(key, _)| is_workload(key)) {
        match original(key, declared.members.keys().next(), origin, &progress.places) {
            Some(original) => {
                let writers = match is_of(key, Instance::KIND) {
                    true => vec![original.clone()],
                    false => origin.users(&original).cloned().collect(),
                };
                workloads.push(MigratedWorkload { key: key.clone(), declared: declared.clone(), original, writers });
            }
            None if progress.done.contains(key) => {}
            None => {
                let text = format!("{key} is in the manifests, and the source has no such object, or several");
                return Err(Failure::new(Exit::Failed, text).hint("remove it from the manifests"));
            }
        }
    }
    workloads.order_by(|it| (it.writers.first().unwrap_or(&it.original).clone(), it.is_instance()));
    Ok(workloads)
}

/// The object of the source that a declaration stands for. Of several namesakes it is the one whose place `member` takes.
fn original(
    key: &Key,
    member: Option<&MemberName>,
    origin: &SourceServer,
    places: &BTreeMap<MemberName, MemberName>,
) -> Option<Key> {
    let mut found: Vec<&Key> = origin.keys(key.kind.as_str()).filter(|it| it.unlocated() == key.unlocated()).collect();
    if found.len() > 1 {
        found.retain(|it| it.location.as_ref().and_then(|old| places.get(old)) == key.location.as_ref().or(member));
    }
    <[&Key; 1]>::try_from(found).ok().map(|[only]| only.clone())
}
