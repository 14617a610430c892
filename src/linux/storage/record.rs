//! The record of a pool, written before and after the pool is made. It proves that the data is the daemon's own.
//!
//! The record is in the state directory and the marker in the pool; both have the same random token. After a crash
//! between making and recording, the record is incomplete, and the pool can safely be made again.

use std::fs::{File, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::files::{make_directory, remove_file, sync_names};
use crate::Doing;
use seedbed_host::{DesiredPool, HostError, PoolMedium};
use seedbed_model::{Config, ReasonCode, Revision};

/// A pool that this member made or began to make.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PoolRecord {
    /// The random token that the marker in the pool has, too: a UUID.
    pub token: String,
    /// The object that it was made for.
    pub uid: Revision,
    /// Its driver.
    pub driver: String,
    /// The source as it was given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub given: Option<String>,
    /// The source in effect: a directory, an image, a device, a data set, a volume group.
    pub source: String,
    /// What the source is.
    pub form: Backing,
    /// Whether the daemon has made the source itself, so that it is removed with the pool.
    pub owned: bool,
    /// Whether the pool is complete. An incomplete one holds no volume.
    pub made: bool,
    /// The mount options in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mount_options: Option<String>,
    /// The size of its loop file in bytes, once the file system has grown to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub size: Option<u64>,
    /// More keys in effect: `zfs.pool_name`.
    #[serde(default)]
    pub keys: Config,
    /// What the daemon has made inside a source of others: a thin pool.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<String>,
    /// `volume.size` of an `lvm` pool, in bytes: every logical volume needs a size.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume_size: Option<u64>,
    /// The devices that held the pool when its removal began. They are wiped last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub devices: Vec<KnownDevice>,
}

/// A device, with the identity of its content. Its path may name another device after a boot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownDevice {
    /// Where it was seen.
    pub path: PathBuf,
    /// The UUID of its file system, label or partition table.
    pub uuid: String,
}

/// What the source of a pool is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Backing {
    /// The pool's own directory in the state directory.
    Own,
    /// A directory that was given.
    Directory,
    /// A loop file in the state directory.
    Loop,
    /// A block device.
    Device,
    /// An object that the driver's tools find by name: a ZFS data set, a volume group.
    Named,
}

/// The state of a pool, from its record and the desired state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordState {
    /// There is no record.
    New,
    /// An attempt to make a pool of this name was interrupted.
    Begun(PoolRecord),
    /// This pool was made.
    Made(PoolRecord),
    /// An earlier pool of the same name and source was made.
    Earlier(PoolRecord),
    /// An earlier pool of the same name has another source, and its data still exists.
    Conflicting(PoolRecord),
}

impl PoolRecord {
    /// The record of a pool that is about to be made.
    pub fn begin(desired: &DesiredPool, source: impl Into<String>, form: Backing, owned: bool) -> Self {
        Self {
            token: uuid::Uuid::new_v4().to_string(),
            uid: desired.uid,
            driver: desired.driver.clone(),
            given: desired.config.value("source").map(str::to_owned),
            source: source.into(),
            form,
            owned,
            made: false,
            mount_options: None,
            size: None,
            keys: Config::default(),
            parts: Vec::new(),
            volume_size: None,
            devices: Vec::new(),
        }
    }

    /// Records that the removal of an empty pool has begun. After a crash it goes on without mounting the pool.
    pub fn begin_removal(&mut self, state: &Path, name: &str, devices: Vec<KnownDevice>) -> Result<(), HostError> {
        (self.made, self.devices) = (false, devices);
        self.write(state, name)
    }

    /// Compares the record with the desired state.
    pub fn compare(record: Option<Self>, desired: &DesiredPool) -> RecordState {
        match record {
            None => RecordState::New,
            // An incomplete pool never held volumes, so that its other fields do not matter.
            Some(record) if !record.made => RecordState::Begun(record),
            Some(record) if record.uid == desired.uid => RecordState::Made(record),
            Some(record) if record.has_source_of(desired) => RecordState::Earlier(record),
            Some(record) => RecordState::Conflicting(record),
        }
    }

    /// Whether the pool has the same driver and source as the desired one.
    pub fn has_source_of(&self, desired: &DesiredPool) -> bool {
        let source = desired.config.value("source");
        self.driver == desired.driver && (source == self.given.as_deref() || source == Some(&self.source))
    }

    /// The member-specific keys that are in effect.
    pub fn keys(&self) -> Config {
        let mut keys = self.keys.clone();
        keys.insert("source".to_owned(), self.given.clone().unwrap_or_else(|| self.source.clone()));
        if let Some(given) = &self.given {
            keys.insert("volatile.initial_source".to_owned(), given.clone());
        }
        keys
    }

    fn path(state: &Path, name: &str) -> PathBuf {
        state.join("pools").join(format!("{name}.json"))
    }

    /// The record of a pool.
    pub fn read(state: &Path, name: &str) -> Result<Option<Self>, HostError> {
        let path = Self::path(state, name);
        let text = match std::fs::read(&path) {
            Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(None),
            other => other.doing("read", &path)?,
        };
        serde_json::from_slice(&text).map(Some).map_err(|cause| {
            HostError::permanent(format!("read `{}`", path.display()), ReasonCode::UnreadableRecord, cause)
                .hinting("it says which data belongs to the pool: restore it from a backup")
        })
    }

    /// Writes the record so that it survives a loss of power.
    pub fn write(&self, state: &Path, name: &str) -> Result<(), HostError> {
        let path = Self::path(state, name);
        let folder = state.join("pools");
        if !folder.is_dir() {
            make_directory(&folder)?;
            sync_names(state)?;
        }
        write_durably(&path, &self.json()?).doing("write", &path)
    }

    fn json(&self) -> Result<Vec<u8>, HostError> {
        serde_json::to_vec_pretty(self)
            .map_err(|cause| HostError::permanent("write a pool's record", ReasonCode::IoFailed, cause))
    }

    /// Removes the record, as the last step of a removal. The directory is synced, so that the record does not come
    /// back after a power failure and block another pool of that name.
    pub fn remove(state: &Path, name: &str) -> Result<(), HostError> {
        remove_file(&Self::path(state, name))?;
        sync_names(&state.join("pools"))
    }
}

fn write_durably(path: &Path, text: &[u8]) -> std::io::Result<()> {
    let beside = path.with_extension("json.new");
    let mut file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&beside)?;
    file.write_all(text)?;
    file.sync_data()?;
    std::fs::rename(&beside, path)?;
    match path.parent() {
        Some(folder) => File::open(folder)?.sync_all(),
        None => Ok(()),
    }
}

/// The file in a pool's root that names its owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marker {
    /// The record's token.
    pub token: String,
    /// The pool's name.
    pub pool: String,
    /// The state directory of the daemon that made it.
    pub state: PathBuf,
}

impl Marker {
    /// Its name in the pool's root.
    pub const FILE: &str = ".seedbed-pool";

    /// The marker of a recorded pool.
    pub fn of(record: &PoolRecord, pool: &str, state: &Path) -> Self {
        Self { token: record.token.clone(), pool: pool.to_owned(), state: state.to_owned() }
    }

    /// The marker in a directory; `None` when there is none, or a damaged one.
    pub fn read(root: &Path) -> Option<Self> {
        let text = std::fs::read(root.join(Self::FILE)).ok()?;
        serde_json::from_slice(&text).ok()
    }

    /// Whether a directory holds the pool that was recorded.
    ///
    /// A power failure can leave an incomplete marker. The pool that began to write it owned the directory, so that the
    /// record alone proves the owner then.
    pub fn is_of(root: &Path, record: &PoolRecord) -> bool {
        Self::read(root).map_or_else(|| Self::is_damaged(root), |marker| marker.token == record.token)
    }

    /// Whether the marker is damaged.
    pub fn is_damaged(root: &Path) -> bool {
        std::fs::read(root.join(Self::FILE)).is_ok_and(|text| serde_json::from_slice::<Self>(&text).is_err())
    }

    /// Writes the marker to a directory that has none, or one of the same pool. It survives a power failure, because
    /// the record that follows relies on it. Two pools that are made at the same time cannot both claim the directory.
    pub fn claim(&self, root: &Path, doing: &str) -> Result<(), HostError> {
        let path = root.join(Self::FILE);
        let text = serde_json::to_vec(self).map_err(|cause| {
            HostError::permanent(format!("write `{}`", path.display()), ReasonCode::IoFailed, cause)
        })?;
        let mut file = match OpenOptions::new().write(true).create_new(true).open(&path) {
            Err(cause) if cause.kind() == ErrorKind::AlreadyExists => {
                if let Some(other) = Self::read(root).filter(|other| !self.is_of_same_pool(other)) {
                    return other.foreign(root).refuse(doing);
                }
                File::create(&path).doing("write", &path)?
            }
            opened => opened.doing("write", &path)?,
        };
        file.write_all(&text).and_then(|()| file.sync_all()).doing("write", &path)?;
        sync_names(root)?;
        root.parent().map_or(Ok(()), sync_names)
    }

    /// Whether another marker names the same pool of the same daemon.
    pub fn is_of_same_pool(&self, other: &Self) -> bool {
        self.token == other.token || (self.pool == other.pool && self.state == other.state)
    }

    /// The state of a directory with this marker for another pool.
    pub fn foreign(&self, root: &Path) -> PoolMedium {
        let (pool, state) = (&self.pool, self.state.display());
        PoolMedium::Foreign {
            what: format!("`{}` belongs to storage pool `{pool}` of the daemon in `{state}`", root.display()),
            hint: "give a source of its own to each pool".to_owned(),
        }
    }

    /// Removes the marker. It need not exist.
    pub fn remove(root: &Path) -> Result<(), HostError> {
        remove_file(&root.join(Self::FILE))
    }
}
