//! What the source or this cluster would refuse of a copy. Every run asks that before it stops or copies anything, because the
//! manifests and both servers may have changed since the last one.

use std::collections::BTreeMap;

use serde_json::Value;

use super::draft::{is_workload, unusable};
use super::holds::{CopyHold, CopyHolds};
use super::origin::{SourceServer, names_at};
use super::sift;
use super::workload::MigratedWorkload;
use crate::session::{Session, failure};
use seedbed_host::archive::BACKUP_SNAPSHOTS_MAX;
use seedbed_kinds::Resource as _;
use seedbed_kinds::custom_volume::VolumeName;
use seedbed_kinds::project::Project;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::tables::restricted::is_restricted;
use seedbed_kinds::tables::value::read_size;
use seedbed_model::{Config, Desired, Finding, Key, Spec, words};
use seedbed_plan::requests::must_be_name;
use seedbed_terminal::failure::Failure;

/// This cluster as it will be once the manifests are applied.
#[derive(Clone, Copy)]
pub struct FutureCluster<'a> {
    pub declared: &'a Desired,
    /// What it has now.
    pub held: &'a BTreeMap<Key, Spec>,
}

impl FutureCluster<'_> {
    /// The configuration of an object. The apply of a migration unsets no key.
    pub fn config(&self, key: &Key) -> Config {
        let declared = self.declared.objects.get(key).map(|it| it.spec.config()).unwrap_or_default();
        self.held.get(key).map(Spec::config).unwrap_or_default().overlaid(&declared)
    }

    fn driver(&self, pool: &Key) -> Option<&str> {
        let spec = self.held.get(pool).or_else(|| Some(&self.declared.objects.get(pool)?.spec))?;
        Some(spec.text("driver"))
    }
}

/// The refusals of workloads that have no copy yet, and the errors of this cluster's plan that are about none of them.
pub async fn find(
    absent: &[&MigratedWorkload],
    origin: &SourceServer,
    cluster: FutureCluster<'_>,
    session: &Session,
) -> Result<(CopyHolds, Vec<Finding>), Failure> {
    let mut holds = CopyHolds::new();
    for workload in absent {
        let why = match by_source(&workload.original, origin).or_else(|| of_size(workload, cluster)) {
            Some(why) => Some(why),
            None => match names_at(&origin.client, &origin.path(&workload.original, "/snapshots")).await {
                Ok(names) => of_snapshots(&names, &workload.key, cluster),
                Err(error) if error.status().is_some() => {
                    Some(format!("the source cannot list its snapshots: {error}"))
                }
                Err(error) => return Err(failure(error)),
            },
        };
        holds.extend(why.map(|why| (workload.original.clone(), CopyHold::Refused(why))));
    }
    loop {
        let mut errors = sift::findings_of_plan(to_plan(absent, &holds, origin, cluster.declared), session).await?;
        errors.retain(Finding::is_error);
        let before = holds.len();
        for error in &errors {
            let is_subject =
                |it: &&&MigratedWorkload| error.place.as_ref().is_some_and(|at| at.file == it.key.to_string());
            if let Some(workload) = absent.iter().find(is_subject) {
                let why = [std::slice::from_ref(&error.message), &error.help].concat().join("; ");
                holds.entry(workload.original.clone()).or_insert(CopyHold::Refused(why));
            }
        }
        if holds.len() == before {
            return Ok((holds, errors));
        }
    }
}

/// The manifests with only those workloads that may still be copied. The place of each is named after its key.
fn to_plan(absent: &[&MigratedWorkload], holds: &CopyHolds, origin: &SourceServer, declared: &Desired) -> Desired {
    let mut desired = declared.clone();
    desired.objects.retain(|key, _| !is_workload(key));
    let held: Vec<_> = absent.iter().filter(|it| holds.contains_key(&it.original)).collect();
    for workload in absent {
        if held.iter().any(|it| it.original == workload.original || it.is_volume_of(&workload.original)) {
            continue;
        }
        let mut declared = workload.declared.clone();
        declared.at.file = workload.key.to_string();
        // An import takes it from the backup.
        if let architecture @ Value::String(_) = &origin.answer(&workload.original)["architecture"] {
            declared.spec.0.insert("architecture".to_owned(), architecture.clone());
        }
        desired.objects.insert(workload.key.clone(), declared);
    }
    desired
}

fn forbids(project: &Config, key: &str) -> bool {
    is_restricted(project) && project.value(key) != Some("allow")
}

/// Why the source cannot make a backup that is of use here.
fn by_source(original: &Key, origin: &SourceServer) -> Option<String> {
    let (answer, project) = (origin.answer(original), original.project.as_str());
    let member = origin.snapshot.location(answer);
    if let Some(why) = origin.snapshot.unknown.get(&member) {
        return Some(format!("its member {member} of the source does not answer: {why}"));
    }
    let config = origin.state.get(&Project::key(project)).map(|it| it.spec.config()).unwrap_or_default();
    let client = origin.snapshot.info.client_program();
    let allow = words!("{} project set {} restricted.backups=allow", client, project).line();
    let forbidden = forbids(&config, "restricted.backups");
    unusable(answer).or(forbidden.then(|| format!("its project forbids backups on the source; there, run: {allow}")))
}

/// The planner learns this from the members, but only of pools that exist.
fn of_size(workload: &MigratedWorkload, cluster: FutureCluster<'_>) -> Option<String> {
    let pool = StoragePool::key(VolumeName::of(&workload.key)?.pool);
    let (own, of_pool) = (workload.declared.spec.config(), cluster.config(&pool));
    let size = own.value("size").or(of_pool.value("volume.size")).filter(|size| read_size(size) != Some(0))?;
    let key = if own.value("size").is_some() { "its `size`" } else { "the pool's `volume.size`" };
    (cluster.driver(&pool) == Some("dir")).then(|| {
        format!(
            "{pool} has the driver dir, which cannot limit a volume to {size}; \
             in the manifests, take {key} out, or give the pool the driver btrfs, zfs or lvm"
        )
    })
}

fn of_snapshots(names: &[String], key: &Key, cluster: FutureCluster<'_>) -> Option<String> {
    let project = Project::key(key.project.as_str());
    if names.len() > BACKUP_SNAPSHOTS_MAX {
        let count = names.len();
        return Some(format!("it has {count} snapshots, and the limit is {BACKUP_SNAPSHOTS_MAX}; delete some there"));
    }
    if !names.is_empty() && forbids(&cluster.config(&project), "restricted.snapshots") {
        return Some(format!(
            "it has snapshots, which {project} forbids; set restricted.snapshots: allow in the manifests"
        ));
    }
    names.iter().find_map(|name| {
        let refusal = must_be_name(name).err()?;
        Some(format!("its snapshot `{name}` cannot be imported: {}; rename it on the source", refusal.message))
    })
}
