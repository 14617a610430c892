//! The declared files that a plan puts on another disk than the one that has their paths now.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{Action, PlannedChange};
use crate::context::HostedBy;
use crate::overlay::Overlay;
use crate::report::Plan;
use crate::rules::effective::is_instance;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::instance::service::FILES;
use seedbed_kinds::instance::service::file_disks::copy_path;
use seedbed_kinds::instance::service::files::disk_of;
use seedbed_kinds::instance::{InstanceSpec, expanded};
use seedbed_model::{ClusterState, Code, CollectMap as _, Finding, Key, Severity, printable};

/// A path that is declared before or after a plan, and whose disk changes. A renamed or moved volume is the same disk.
pub struct MovedPath {
    /// The key of the instance after the plan.
    pub instance: Key,
    /// The path.
    pub path: String,
    /// Whether its file overwrites what an existing disk has there.
    pub overwrites: bool,
    pub(crate) was_declared: bool,
    /// Whether its declaration ends, and a disk that leaves has the declared text.
    pub(crate) is_left_behind: bool,
}

impl Plan {
    /// Its [`MovedPath`]s.
    pub fn moved_paths(&self, state: &ClusterState) -> Vec<MovedPath> {
        if !self.changes.iter().any(|it| it.action == Action::Update && it.lists_disks()) {
            return Vec::new();
        }
        let after = Overlay::before_removals(state, &self.planned_write.changes);
        let disk = |key: &Key| VolumeName::of(key).map(|it| format!("{}/{}", it.pool, it.name));
        let renamed = |it: &PlannedChange| Some((it.earlier_key()?, it.key.clone()));
        let next_keys: BTreeMap<Key, Key> = self.changes.iter().filter_map(renamed).collect_map();
        let same = Vec::from_iter(next_keys.iter().filter_map(|(old, new)| Some([disk(old)?, disk(new)?])));
        let created =
            Vec::from_iter(self.changes.iter().filter(|it| it.action == Action::Create).filter_map(|it| disk(&it.key)));
        let mut moved = Vec::new();
        for now in state.objects.values().filter(|it| is_instance(&it.key)) {
            let next = after.state().get(next_keys.get(&now.key).unwrap_or(&now.key));
            let Some(next) = next.filter(|next| [now, next].iter().any(|it| it.spec.0.contains_key(FILES))) else {
                continue;
            };
            let [Ok(old), Ok(new)] = [now, next].map(|it| it.spec.read::<InstanceSpec>()) else { continue };
            let devices = [expanded(&now.key, &old, state).devices, expanded(&next.key, &new, after.state()).devices];
            for path in BTreeSet::from_iter(old.files.keys().chain(new.files.keys())) {
                let (disks, file) = (devices.each_ref().map(|it| disk_of(path, it)), new.files.get(path));
                let [from, to] = &disks;
                moved.extend((from != to && !same.contains(&disks)).then(|| MovedPath {
                    instance: next.key.clone(),
                    path: path.clone(),
                    overwrites: file.is_some_and(|it| !it.is_written_once()) && !to.is_empty() && !created.contains(to),
                    was_declared: old.files.contains_key(path),
                    is_left_behind: file.is_none() && !from.is_empty(),
                }));
            }
        }
        moved
    }

    /// Says where the files go that it replaces and that no rollback restores. A member saves one when a path is declared first.
    pub(crate) fn note_moved_paths(&mut self, hosts: HostedBy, state: &ClusterState) {
        let is_set_aside = |moved: &MovedPath| moved.overwrites && (moved.was_declared || hosts == HostedBy::Lxd);
        for MovedPath { instance, path, .. } in self.moved_paths(state).into_iter().filter(is_set_aside) {
            let copy = copy_path(&path, "*");
            let text = format!(
                "{instance}: if its new disk has another {}, that is kept as {}",
                printable(&path),
                printable(&copy)
            );
            self.notes.push(Finding { severity: Severity::Note, ..Code::NoRollback.warning(text) });
        }
    }
}
