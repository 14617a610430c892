//! Where volumes are. Each has a directory that only root passes: the files in it belong to users of a container, and those of
//! its root would be programs of the machine's root for everybody who can reach them.

use std::path::{Path, PathBuf};

use crate::host::linux::storage::{make_directory, names_in, pool_mount_point};
use crate::host::{HostError, VolumeId, VolumeKind};

/// Where a volume is, and what belongs to it.
pub struct VolumePaths {
    pool: PathBuf,
    id: VolumeId,
}

/// Names are no longer than this: more would not fit beside what is added to them.
const NAME_MAX: usize = 200;

/// Where the files of a volume are that a container sees.
pub fn files_of(state: &Path, id: &VolumeId) -> Result<PathBuf, HostError> {
    Ok(VolumePaths::of(state, id)?.volume().join(files(id.kind)))
}

/// The directory of a volume's files within its own.
pub fn files(kind: VolumeKind) -> &'static str {
    match kind {
        VolumeKind::Container | VolumeKind::Image => "rootfs",
        VolumeKind::Custom => "files",
    }
}

/// Every volume of a pool. What was only begun is none.
pub fn list(state: &Path, pool: &str) -> Result<Vec<VolumeId>, HostError> {
    let root = pool_mount_point(state, pool);
    let mut found = Vec::new();
    for kind in [VolumeKind::Container, VolumeKind::Custom, VolumeKind::Image] {
        let names = names_in(&root.join(kind.folder()))?.into_iter().filter(|name| !name.starts_with('.'));
        found.extend(names.map(|name| VolumeId { pool: pool.to_owned(), kind, name }));
    }
    Ok(found)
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

    /// Where it is made before it has its name, and taken to before it is removed.
    pub fn beside(&self) -> PathBuf {
        self.pool.join(self.id.kind.folder()).join(format!(".{}.new", self.id.name))
    }

    /// Its snapshots.
    pub fn snapshots(&self) -> Option<PathBuf> {
        self.id.kind.snapshot_folder().map(|folder| self.pool.join(folder).join(&self.id.name))
    }

    /// The names of its snapshots.
    pub fn snapshot_names(&self) -> Result<Vec<String>, HostError> {
        let names = self.snapshots().map(|at| names_in(&at)).transpose()?.unwrap_or_default();
        Ok(names.into_iter().filter(|name| !name.starts_with('.')).collect())
    }

    /// One of its snapshots.
    pub fn snapshot(&self, name: &str) -> Result<PathBuf, HostError> {
        must_be_name(name)?;
        let none = || HostError::lasting("look for a snapshot", "NoSnapshots", "unpacked images have none");
        self.snapshots().map(|at| at.join(name)).ok_or_else(none)
    }

    /// Where a snapshot is made before it has its name.
    pub fn snapshot_beside(&self, name: &str) -> Result<PathBuf, HostError> {
        Ok(self.snapshot(name)?.with_file_name(format!(".{name}.new")))
    }

    /// Makes the directory of its snapshots.
    pub fn make_snapshots(&self) -> Result<(), HostError> {
        self.snapshots().map_or(Ok(()), |at| make_directory(&at))
    }
}

fn must_be_name(name: &str) -> Result<(), HostError> {
    let is_plain =
        |byte: u8| byte.is_ascii_graphic() && !matches!(byte, b'/' | b'\\') || byte == b' ' || !byte.is_ascii();
    if !name.is_empty() && name.len() <= NAME_MAX && !name.starts_with(['.', '-']) && name.bytes().all(is_plain) {
        return Ok(());
    }
    let cause = format!("`{}` is no name of a volume", name.escape_debug());
    Err(HostError::lasting("work on a volume", "InvalidName", cause))
}
