//! What one run has to copy, and what it knows of each object before it changes anything.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::Value;

use super::directory::MigrationProgress;
use super::holds::{self, CopyHold, CopyHolds};
use super::ids::id_counts;
use super::origin::{SourceServer, is_stopped};
use super::refusals::{self, FutureCluster};
use super::report::MigrationReport;
use super::workload::{self, MigratedWorkload};
use super::{copies, images};
use crate::session::Session;
use seedbed_host::archive::{ID_COUNT_KEY, IdCounts};
use seedbed_model::{Finding, Key, read_bool, words};
use seedbed_terminal::failure::Failure;

/// Why an object of this cluster is not taken for the copy.
pub const NO_COPY: &str = "this cluster has one of that name, which is not a copy; rename or delete it, or remove this one from the manifests";

/// What may be done about containers that run on the source.
#[derive(Clone, Copy)]
pub struct RunningPolicy {
    /// They are stopped, within this time.
    pub stop: Option<Duration>,
    /// Their copies are started.
    pub start: bool,
    /// They are copied while they run.
    pub live: bool,
}

/// The objects of one run. Sets and maps have the keys of the originals.
pub struct CopyQueue<'a> {
    origin: &'a SourceServer,
    pub policy: RunningPolicy,
    pub images: Vec<&'a Key>,
    pub workloads: Vec<MigratedWorkload>,
    /// The workloads that have a complete copy.
    pub complete: BTreeSet<Key>,
    pub holds: CopyHolds,
    /// The containers that have more ids on the source than the manifests give them.
    pub ids: BTreeMap<Key, IdCounts>,
    /// The errors of this cluster's plan that are about no single workload.
    pub errors: Vec<Finding>,
    /// The containers that run, or that will be started again unless they are copied. Empty with `--live`.
    must_stop: BTreeSet<Key>,
}

impl<'a> CopyQueue<'a> {
    /// Asks both servers.
    pub async fn read(
        (origin, cluster): (&'a SourceServer, FutureCluster<'_>),
        progress: &MigrationProgress,
        policy: RunningPolicy,
        session: &Session,
    ) -> Result<Self, Failure> {
        let workloads = workload::all(cluster.declared, origin, progress)?;
        let (mut absent, mut present) = (Vec::new(), Vec::new());
        for workload in &workloads {
            if copies::exists(workload, session).await? { present.push(workload) } else { absent.push(workload) }
        }
        let (mut holds, errors) = refusals::find(&absent, origin, cluster, session).await?;
        let (done, begun): (Vec<_>, Vec<_>) = present.iter().copied().partition(|it| progress.done.contains(&it.key));
        for workload in begun.iter().filter(|it| !progress.sent.contains(&it.key)) {
            holds.insert(workload.original.clone(), CopyHold::Refused(NO_COPY.to_owned()));
        }
        for workload in absent.iter().chain(&begun).filter(|_| !policy.live) {
            if let Some(why) = outdated(workload, &present, origin, progress) {
                holds.entry(workload.original.clone()).or_insert(CopyHold::Waiting(why));
            }
        }
        let runs = |key: &&Key| !policy.live && (!is_stopped(origin.answer(key)) || progress.down.contains(key));
        let ids = |it: &MigratedWorkload| Some((it.original.clone(), id_counts(it, origin, cluster)?));
        let images = images::all(origin, cluster.declared).filter(|(_, refusal)| refusal.is_none());
        let mut queue = Self {
            origin,
            policy,
            images: images.map(|(key, _)| key).collect(),
            complete: done.iter().map(|it| it.original.clone()).collect(),
            holds,
            ids: workloads.iter().filter(|it| it.is_instance()).filter_map(ids).collect(),
            errors,
            must_stop: workloads.iter().flat_map(|it| &it.writers).filter(runs).cloned().collect(),
            workloads: workloads.clone(),
        };
        for workload in absent.iter().filter(|_| !policy.live) {
            let obstacle = queue.running(workload).find_map(|key| queue.obstacle(key));
            if let Some(why) = obstacle {
                queue.holds.entry(workload.original.clone()).or_insert(CopyHold::Waiting(why));
            }
        }
        queue.spread();
        Ok(queue)
    }

    /// Keeps a workload back for the rest of the run, with all that depends on it.
    pub fn hold(&mut self, original: &Key, why: &str) {
        self.complete.remove(original);
        self.holds.entry(original.clone()).or_insert_with(|| CopyHold::Waiting(why.to_owned()));
        self.spread();
    }

    fn spread(&mut self) {
        let open = self.workloads.iter().filter(|it| !self.complete.contains(&it.original));
        holds::spread(&mut self.holds, &Vec::from_iter(open), &self.must_stop);
    }

    /// The workload of a container of the source.
    pub fn container(&self, original: &Key) -> Option<&MigratedWorkload> {
        self.workloads.iter().find(|it| it.original == *original)
    }

    /// The writers of a workload that ran when the source was read.
    fn running<'w>(&'w self, workload: &'w MigratedWorkload) -> impl Iterator<Item = &'w Key> {
        workload.writers.iter().filter(|key| !is_stopped(self.origin.answer(key)))
    }

    /// Why a running container of the source is not stopped.
    pub fn obstacle(&self, container: &Key) -> Option<String> {
        let why = if self.origin.answer(container)["ephemeral"] == true {
            "a stop would delete it, because it is ephemeral; --live copies without a stop"
        } else if self.container(container).is_none() {
            "it is not copied: stop it yourself, or add --live"
        } else if self.policy.stop.is_none() {
            "add --stop to stop it, or --live to copy without a stop"
        } else if self.holds.contains_key(container) {
            "it is not stopped, because it cannot be copied yet"
        } else {
            return None;
        };
        Some(format!("{container} is running: {why}"))
    }

    /// Tells the report what will be copied and how, what is refused, and what will be different.
    pub fn announce(&self, report: &mut MigrationReport) {
        self.images.iter().for_each(|key| report.plan(images::label(key), String::new()));
        for workload in &self.workloads {
            let running: Vec<&Key> = self.running(workload).collect();
            let how = match self.holds.get(&workload.original) {
                _ if self.complete.contains(&workload.original) => "done in an earlier run".to_owned(),
                Some(CopyHold::Refused(why)) => {
                    report.refuse(workload.key.to_string(), why.clone());
                    continue;
                }
                Some(CopyHold::Waiting(why)) => format!("not yet: {why}"),
                None if running.is_empty() => String::new(),
                None if running.iter().any(|key| self.obstacle(key).is_some()) => "while it is in use".to_owned(),
                None => {
                    format!("after stopping {}", Vec::from_iter(running.iter().map(ToString::to_string)).join(", "))
                }
            };
            report.plan(workload.key.to_string(), how);
            if let Some(note) = autostart_note(&workload.original, self.origin.answer(&workload.original)) {
                report.note(note);
            }
        }
        if self.ids.keys().any(|key| !self.complete.contains(key)) {
            report.note(format!(
                "containers have 65,536 user and group ids. One whose files have higher owners gets {ID_COUNT_KEY}, and is \
                 not copied if its project or member refuses that. Declare the key for ids that own no file yet"
            ));
        }
    }
}

/// The note for an original that its server starts at every boot.
fn autostart_note(original: &Key, answer: &Value) -> Option<String> {
    let starts = answer["expanded_config"]["boot.autostart"].as_str().and_then(read_bool)?;
    starts.then(|| {
        format!(
            "{original}: the original starts with its machine, and has the addresses of its copy; after the migration, \
             run with lxc or incus on the source: {}",
            words!("config set {} boot.autostart=false {}", original.name, original.project.option_words()).line()
        )
    })
}

/// When a container of the source was last started.
pub fn last_start(container: &Key, origin: &SourceServer) -> String {
    origin.answer(container)["last_used_at"].as_str().unwrap_or_default().to_owned()
}

/// Why a workload waits for a copy to be renewed: its own, or that of one of its volumes.
fn outdated(
    workload: &MigratedWorkload,
    present: &[&MigratedWorkload],
    origin: &SourceServer,
    progress: &MigrationProgress,
) -> Option<String> {
    let mut copies =
        present.iter().filter(|it| it.original == workload.original || it.is_volume_of(&workload.original));
    copies.find_map(|copy| {
        let starts = progress.last_starts.get(&copy.original.to_string())?;
        let has_run = |it: &&Key| starts.get(&it.to_string()).is_some_and(|then| *then != last_start(it, origin));
        let writer = workload.writers.iter().find(has_run)?;
        let who = if workload.is_instance() { "it".to_owned() } else { writer.to_string() };
        Some(format!("{who} has run since {} was copied: delete that copy to renew it, or add --live", copy.key))
    })
}

#[cfg(test)]
mod tests {
    use super::{Key, autostart_note};

    #[test]
    fn an_original_that_starts_at_boot_gets_a_note() {
        let note = |value: &str| {
            let answer = serde_json::json!({"expanded_config": {"boot.autostart": value}});
            autostart_note(&Key::new("instance", "web"), &answer)
        };
        assert!(note("true").is_some_and(|it| it.contains("config set web boot.autostart=false")));
        assert_eq!(note("false"), None);
    }
}
