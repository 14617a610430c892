//! What a standby keeps in its state directory: the content of each replica, and the revision of the latest claim.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use serde::{Deserialize, Serialize};

use seedbed_api::ApiError;
use seedbed_host::Host;
use seedbed_host::replication::ReplicaContent;
use seedbed_kinds::instance::machine_name;
use seedbed_kinds::replication::{ReplicatedPart, Replication};
use seedbed_model::{Key, Revision};
use seedbed_service::blocking::block_in_place;

const CLAIM: &str = "claim";
const EXTENSION: &str = "json";

/// The root and the volumes of an instance at one moment. A set counts once this is on the disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotSet {
    pub parts: Vec<(ReplicatedPart, ReplicaContent)>,
}

impl SnapshotSet {
    /// The set of an instance, and the last time at which the instance was known to have these files.
    pub fn read(host: &Host, record: &Replication) -> Option<(Self, SystemTime)> {
        Self::at(&path_of(host, &record.instance, record.uid))
    }

    /// The same from its file.
    pub fn at(path: &Path) -> Option<(Self, SystemTime)> {
        Some((serde_json::from_slice(&fs::read(path).ok()?).ok()?, path.metadata().ok()?.modified().ok()?))
    }

    /// Stores the set. The time is that of the file, so that a round without changes need not wait for the disk.
    pub fn save(&self, path: &Path, as_of: SystemTime) -> Result<(), ApiError> {
        let saved = match Self::at(path).is_some_and(|(stored, _)| stored == *self) {
            true => File::open(path).and_then(|file| file.set_modified(as_of)),
            false => block_in_place(|| replace(path, &serde_json::to_vec(self)?, as_of)),
        };
        saved.map_err(|cause| unwritten(path, &cause))
    }

    pub fn content_of(&self, part: &ReplicatedPart) -> Option<&ReplicaContent> {
        self.parts.iter().find(|(own, _)| own == part).map(|(_, content)| content)
    }
}

/// The time of this machine's clock, in the form that files have.
pub fn now(host: &Host) -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_millis(host.clock.now().0.unsigned_abs())
}

/// How long ago a time of this machine's clock was.
pub fn age(host: &Host, as_of: SystemTime) -> Duration {
    now(host).duration_since(as_of).unwrap_or_default()
}

/// The files of all sets.
pub fn stored_sets(host: &Host) -> Vec<PathBuf> {
    let all = fs::read_dir(directory(host)).into_iter().flatten().flatten().map(|entry| entry.path());
    all.filter(|path| path.extension().is_some_and(|it| it == EXTENSION)).collect()
}

pub fn path_of(host: &Host, instance: &Key, uid: Revision) -> PathBuf {
    directory(host).join(format!("{}-{uid}.{EXTENSION}", machine_name(instance)))
}

/// A state that is older than this may lack a claim.
pub fn recorded_claim(host: &Host) -> Revision {
    match fs::read_to_string(directory(host).join(CLAIM)) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => Revision(0),
        text => Revision(text.ok().and_then(|text| text.parse().ok()).unwrap_or(u64::MAX)),
    }
}

pub fn record_claim(host: &Host, revision: Revision) -> Result<(), ApiError> {
    let path = directory(host).join(CLAIM);
    block_in_place(|| replace(&path, revision.0.to_string().as_bytes(), now(host)))
        .map_err(|cause| unwritten(&path, &cause))
}

fn directory(host: &Host) -> PathBuf {
    host.dirs.state.join("replicas")
}

/// A crash leaves the old or the new content.
fn replace(path: &Path, content: &[u8], modified: SystemTime) -> io::Result<()> {
    let (directory, new) = (path.parent().unwrap_or(path), path.with_extension("new"));
    fs::create_dir_all(directory)?;
    let mut file = File::create(&new)?;
    file.write_all(content).and_then(|()| file.set_modified(modified)).and_then(|()| file.sync_all())?;
    fs::rename(&new, path).and_then(|()| File::open(directory)?.sync_all())
}

fn unwritten(path: &Path, cause: &io::Error) -> ApiError {
    ApiError::failed(format!("cannot write `{}`: {cause}", path.display()))
}
