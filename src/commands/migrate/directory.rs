//! The directory of a migration: its manifests, and the progress from which a later run resumes.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{DirBuilder, File};
use std::io::{self, ErrorKind, Write as _};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::draft::{Arrival, MigrationDraft, Remarks, is_workload};
use super::origin::SourceServer;
use crate::apply::unmigrated::{PROGRESS, WORKLOADS};
use seedbed_manifest::{EmitOptions, emit};
use seedbed_model::{Desired, Key, MemberName, printable};
use seedbed_terminal::exit::Exit;
use seedbed_terminal::failure::Failure;

const SITE: &str = "site.yaml";
/// Its name keeps it out of the manifests of the directory.
const LEFT_BEHIND: &str = "left-behind.txt";

const SITE_HEADING: &str = "# seedbed migrate applies this before it copies anything.\n";
const WORKLOADS_HEADING: &str = "# seedbed migrate copies these. An apply before that would create them empty.\n";
const LEFT_BEHIND_HEADING: &str =
    "# These cannot be migrated as they are. To migrate one, move it into a manifest, correct it, and migrate again.\n";

/// The directory, which no other run uses meanwhile.
pub struct MigrationDirectory {
    path: PathBuf,
    is_new: bool,
    pub progress: MigrationProgress,
    lock: File,
}

/// What earlier runs have done.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct MigrationProgress {
    /// The fingerprint of the source.
    server: String,
    /// How the names of this migration's backups on the source begin.
    pub backup_prefix: String,
    /// See [`Arrival::places`].
    pub places: BTreeMap<MemberName, MemberName>,
    pub remarks: Remarks,
    /// The objects of the source that may have such a backup.
    pub packed: BTreeSet<Key>,
    /// The containers that were stopped on the source.
    pub stopped: BTreeSet<Key>,
    /// Those of them that have no complete copy, and were not started again.
    pub down: BTreeSet<Key>,
    /// The incomplete copies that were told to start. Their originals must stay off.
    pub started: BTreeSet<Key>,
    /// For each copy, the highest owner of its files that a container would lose.
    pub highest_ids: BTreeMap<String, u32>,
    /// The number of ids of each copied container that needs more than the manifests give it.
    pub id_counts: BTreeMap<String, u32>,
    /// The objects whose files were on their way. An object of such a name in this cluster is the copy.
    pub sent: BTreeSet<Key>,
    /// For each volume and container of the source, when its writers had last been started at the time of its copy.
    pub last_starts: BTreeMap<String, BTreeMap<String, String>>,
    /// The objects that are complete.
    pub done: BTreeSet<Key>,
    /// The generated declarations that have no complete copy yet, without their members. `apply` reads this field by its name.
    uncopied: BTreeSet<Key>,
}

impl MigrationProgress {
    /// Whether a copy was begun, and not completed.
    pub fn is_incomplete(&self, key: &Key) -> bool {
        self.sent.contains(key) && !self.done.contains(key)
    }

    /// Records that a copy is complete.
    pub fn complete(&mut self, key: &Key) {
        self.done.insert(key.clone());
        self.uncopied.remove(&key.unlocated());
    }

    /// Forgets a copy that is no longer there.
    pub fn forget_copy(&mut self, key: &Key) {
        for keys in [&mut self.sent, &mut self.started, &mut self.done] {
            keys.remove(key);
        }
        self.uncopied.insert(key.unlocated());
        self.highest_ids.remove(&key.to_string());
        self.id_counts.remove(&key.to_string());
    }
}

impl MigrationDirectory {
    /// Opens the directory of an earlier run from the same source, or an empty one, which is made if necessary.
    pub fn open(path: &Path, origin: &SourceServer) -> Result<Self, Failure> {
        let shown = path.display();
        let unusable = |cause: io::Error| Failure::because(format!("use the directory {shown}"), &cause);
        let refused = |text: String| Failure::new(Exit::Refused, text).hint("name another directory");
        // Configuration such as cloud-init data may contain passwords.
        DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(unusable)?;
        let lock = File::open(path).map_err(unusable)?;
        let is_busy =
            |_| Failure::new(Exit::Refused, format!("another migration is using {shown}")).hint("wait for it");
        lock.try_lock().map_err(is_busy)?;
        let server = origin.snapshot.info.fingerprint.clone();
        let (is_new, progress) = match std::fs::read(path.join(PROGRESS)) {
            Ok(text) => (false, serde_json::from_slice(&text).map_err(|cause| unusable(cause.into()))?),
            Err(cause) if cause.kind() != ErrorKind::NotFound => return Err(unusable(cause)),
            Err(_) if path.read_dir().map_err(unusable)?.next().is_some() => {
                return Err(refused(format!("{shown} is not empty, and has no {PROGRESS} of a migration")));
            }
            Err(_) => {
                let backup_prefix = format!("seedbed-migrate-{}-", origin.snapshot.at.0);
                (true, MigrationProgress { server: server.clone(), backup_prefix, ..MigrationProgress::default() })
            }
        };
        if progress.server != server {
            return Err(refused(format!("{shown} belongs to a migration from another server")));
        }
        Ok(Self { path: path.to_owned(), is_new, progress, lock })
    }

    /// Whether it has no manifests yet.
    pub fn is_new(&self) -> bool {
        self.is_new
    }

    /// Writes the manifests.
    pub fn write_draft(&mut self, draft: MigrationDraft, arrival: &Arrival) -> Result<(), Failure> {
        self.progress.uncopied.extend(draft.desired.objects.keys().filter(|key| is_workload(key)).map(Key::unlocated));
        let (workloads, site) = draft.desired.objects.into_iter().partition(|(key, _)| is_workload(key));
        let reasons = |key: &Key| {
            let all = draft.remarks.left_behind.get(&key.to_string()).into_iter().flatten();
            (key.clone(), all.map(|reason| printable(reason).to_string()).collect())
        };
        let options = EmitOptions { comments: draft.refused.objects.keys().map(reasons).collect(), enabled: None };
        for (name, heading, desired) in [
            (SITE, SITE_HEADING, Desired { objects: site }),
            (WORKLOADS, WORKLOADS_HEADING, Desired { objects: workloads }),
            (LEFT_BEHIND, LEFT_BEHIND_HEADING, draft.refused),
        ] {
            if !desired.objects.is_empty() {
                self.write(name, format!("{heading}{}", emit(&desired, &options)).as_bytes())?;
            }
        }
        self.record(|progress| (progress.remarks, progress.places) = (draft.remarks, arrival.places.clone()))
    }

    /// Changes the progress, and writes it to the disk.
    pub fn record<T>(&mut self, change: impl FnOnce(&mut MigrationProgress) -> T) -> Result<(), Failure> {
        change(&mut self.progress);
        let text = serde_json::to_vec_pretty(&self.progress);
        self.write(PROGRESS, &text.map_err(|cause| Failure::because("write the progress", &cause))?)
    }

    fn write(&self, name: &str, bytes: &[u8]) -> Result<(), Failure> {
        let target = self.path.join(name);
        let write = || {
            let mut file = tempfile::NamedTempFile::new_in(&self.path)?;
            file.write_all(bytes)?;
            file.as_file().sync_all()?;
            file.persist(&target)?;
            self.lock.sync_all()
        };
        write().map_err(|cause| Failure::because(format!("write {}", target.display()), &cause))
    }
}
