//! Where volumes are. Each has a directory that only root passes: the files in it belong to users of a container, and those of
//! its root would be programs of the machine's root for everybody who can reach them.

use std::path::{Path, PathBuf};

use crate::storage::pool_mount_point;
use seedbed_host::{HostError, VolumeId, VolumeKind};
use seedbed_model::{ByteSize, ReasonCode};

/// Where a volume is, and what belongs to it.
#[derive(Clone, Debug)]
pub struct VolumePaths {
    pool: PathBuf,
    id: VolumeId,
}

/// A place in a pool for one tree of files. Depending on the driver, it is a directory or is mounted at one.
#[derive(Clone, Debug)]
pub struct VolumeSlot {
    /// The volume that it belongs to.
    pub id: VolumeId,
    /// What it is for that volume.
    pub role: SlotRole,
    /// Where its files appear.
    pub path: PathBuf,
    pool: PathBuf,
}

/// What a slot is for its volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SlotRole {
    /// The volume itself.
    Volume,
    /// Where the volume is made before it has its name. What is here after a crash is removed.
    Staging,
    /// A snapshot.
    Snapshot(String),
    /// Where a snapshot is made before it has its name.
    SnapshotStaging(String),
}

/// The end of the name of a replica, which begins with a dot.
pub const REPLICA_SUFFIX: &str = ".replica";

/// Names are no longer than this: more would not fit beside what is added to them.
const NAME_MAX: usize = 200;

/// Where the files of a volume are that a container sees.
pub fn files_of(state: &Path, id: &VolumeId) -> Result<PathBuf, HostError> {
    Ok(VolumePaths::of(state, id)?.volume().join(files(id.kind)))
}

/// Fails unless the files of a volume are there.
pub fn must_exist(state: &Path, id: &VolumeId) -> Result<(), HostError> {
    if files_of(state, id)?.is_dir() {
        return Ok(());
    }
    Err(HostError::transient(format!("use the volume `{id}`"), ReasonCode::VolumeMissing, "it is not there (yet)"))
}

/// Whether an error means that a volume is not there. An optional disk is then left out.
pub fn is_missing(error: &HostError) -> bool {
    ReasonCode::is_any(error.reason, &[ReasonCode::VolumeMissing, ReasonCode::PoolMissing, ReasonCode::PoolNotMounted])
}

/// The directory of a volume's files within its own.
pub fn files(kind: VolumeKind) -> &'static str {
    match kind {
        VolumeKind::Container | VolumeKind::Image => "rootfs",
        VolumeKind::Custom => "files",
    }
}

impl VolumePaths {
    /// Where a volume is.
    ///
    /// # Errors
    /// When a name is a path: a member does not take another's word for it.
    pub fn of(state: &Path, id: &VolumeId) -> Result<Self, HostError> {
        must_be_name(&id.pool)?;
        must_be_name(&id.name)?;
        Ok(Self { pool: pool_mount_point(state, &id.pool), id: id.clone() })
    }

    /// The same pool's volume of another name.
    pub fn named(&self, name: &str) -> Result<Self, HostError> {
        must_be_name(name)?;
        Ok(Self { pool: self.pool.clone(), id: VolumeId { name: name.to_owned(), ..self.id.clone() } })
    }

    /// The volume itself.
    pub fn volume(&self) -> PathBuf {
        self.pool.join(self.id.kind.folder()).join(&self.id.name)
    }

    /// One of its slots.
    pub fn slot(&self, role: SlotRole) -> VolumeSlot {
        let snapshots = || self.snapshots().unwrap_or_default();
        let path = match &role {
            SlotRole::Volume => self.volume(),
            SlotRole::Staging => self.volume().with_file_name(format!(".{}.new", self.id.name)),
            SlotRole::Snapshot(name) => snapshots().join(name),
            SlotRole::SnapshotStaging(name) => snapshots().join(format!(".{name}.new")),
        };
        VolumeSlot { id: self.id.clone(), role, path, pool: self.pool.clone() }
    }

    /// The slot of the volume itself.
    pub fn main(&self) -> VolumeSlot {
        self.slot(SlotRole::Volume)
    }

    /// The slot in which it is made.
    pub fn staging(&self) -> VolumeSlot {
        self.slot(SlotRole::Staging)
    }

    /// The pieces of its replica.
    pub fn replica(&self) -> PathBuf {
        self.volume().with_file_name(format!(".{}{REPLICA_SUFFIX}", self.id.name))
    }

    /// Its snapshots.
    pub fn snapshots(&self) -> Option<PathBuf> {
        self.id.kind.snapshot_folder().map(|folder| self.pool.join(folder).join(&self.id.name))
    }

    /// The slot of one of its snapshots.
    pub fn snapshot(&self, name: &str) -> Result<VolumeSlot, HostError> {
        must_be_name(name)?;
        let none = || HostError::permanent("look for a snapshot", ReasonCode::NoSnapshots, "unpacked images have none");
        self.snapshots().map(|_| self.slot(SlotRole::Snapshot(name.to_owned()))).ok_or_else(none)
    }
}

impl VolumeSlot {
    /// The slot of its volume.
    pub fn volume(&self) -> Self {
        self.place().main()
    }

    /// The slot in which it is made.
    pub fn staging(&self) -> Self {
        self.place().slot(
            self.role.snapshot_name().map_or(SlotRole::Staging, |name| SlotRole::SnapshotStaging(name.to_owned())),
        )
    }

    /// Whether the size of its volume limits it. Images and snapshots hold whatever they are made of.
    pub fn has_quota(&self) -> bool {
        self.id.kind != VolumeKind::Image && self.role.snapshot_name().is_none()
    }

    /// The error of a slot that is to be read, and is empty.
    pub fn missing(&self) -> HostError {
        let cause = format!("there is no volume at `{}`", self.path.display());
        HostError::permanent(format!("read the volume `{}`", self.id), ReasonCode::SourceMissing, cause)
    }

    /// The error of a size that the files do not fit into.
    pub fn too_small(&self, size: u64) -> HostError {
        let cause = format!("its files do not fit into {}", ByteSize(size));
        HostError::permanent(format!("limit the volume `{}`", self.id), ReasonCode::QuotaTooSmall, cause)
            .hinting("give it a larger `size`")
    }

    fn place(&self) -> VolumePaths {
        VolumePaths { pool: self.pool.clone(), id: self.id.clone() }
    }
}

impl SlotRole {
    /// The role of an entry in the directory of a volume's snapshots.
    pub fn of_snapshot_entry(entry: String) -> Self {
        match entry.strip_prefix('.').and_then(|name| name.strip_suffix(".new")) {
            Some(name) => Self::SnapshotStaging(name.to_owned()),
            None => Self::Snapshot(entry),
        }
    }

    /// The name of the snapshot that it is for.
    pub fn snapshot_name(&self) -> Option<&str> {
        match self {
            Self::Snapshot(name) | Self::SnapshotStaging(name) => Some(name),
            Self::Volume | Self::Staging => None,
        }
    }
}

fn must_be_name(name: &str) -> Result<(), HostError> {
    let is_plain =
        |byte: u8| byte.is_ascii_graphic() && !matches!(byte, b'/' | b'\\') || byte == b' ' || !byte.is_ascii();
    if !name.is_empty() && name.len() <= NAME_MAX && !name.starts_with(['.', '-']) && name.bytes().all(is_plain) {
        return Ok(());
    }
    let cause = format!("`{}` is not a valid volume name", name.escape_debug());
    Err(HostError::permanent("work on a volume", ReasonCode::InvalidName, cause))
}
