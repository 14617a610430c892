//! Mounts disks in a starting or running container, and unmounts them.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::{FileTypeExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use super::adding;
use crate::bind_mount::BindMount;
use crate::containers::LinuxContainers;
use crate::containers::config::inner_path;
use crate::containers::inside::Inside;
use crate::containers::record::Folder;
use crate::process::Process;
use crate::{Doing, io_failure, namespaces, volumes};
use seedbed_host::{DesiredContainer, Device, Disk, DiskSource, HostError, IdRange};
use seedbed_model::ReasonCode;

/// The recorded source of an optional disk that was left out. No file has this device and inode.
const NO_SOURCE: (u64, u64) = (0, 0);

/// What a disk device shows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MountSource {
    /// Its path on the machine.
    pub path: PathBuf,
    /// Its device and inode when it was checked. The path may lead elsewhere by the time it is mounted.
    pub identity: (u64, u64),
    /// Whether it is a file rather than a directory.
    pub is_file: bool,
    /// Whether the kernel is to translate the owners of its files.
    pub is_translated: bool,
    /// Whether it is a device node, which the container is to use.
    pub is_node: bool,
    /// Whether it is the file system on the block device at `path`. `identity` is then that of its root.
    pub is_file_system: bool,
    /// Whether the mounts below it are shown too.
    pub is_recursive: bool,
}

impl MountSource {
    /// The file system on a block device. It is mounted for a moment, so that a device without one fails early.
    pub async fn of_device(
        path: PathBuf,
        read_only: bool,
        is_translated: bool,
        doing: &str,
    ) -> Result<Self, HostError> {
        let device = path.clone();
        let tried = tokio::task::spawn_blocking(move || BindMount::of_device(&device, read_only)?.identity()).await;
        let identity =
            tried.map_err(|cause| HostError::transient(doing, ReasonCode::Panicked, cause))?.map_err(|cause| {
                HostError::permanent(
                    doing,
                    ReasonCode::InvalidSource,
                    format!("cannot mount `{}`: {cause}", path.display()),
                )
                .hinting("make a file system on it, or use a device of the type unix-block")
            })?;
        Ok(Self { path, identity, is_translated, is_file_system: true, ..Self::default() })
    }

    /// Mounts it at a path of the container whose first process is `init`.
    pub async fn mount(
        self,
        (at, read_only): (PathBuf, bool),
        ids: IdRange,
        init: Process,
        doing: &str,
    ) -> Result<(), HostError> {
        let root = PathBuf::from(format!("/proc/{}/root", init.pid));
        // Opening the namespace below proves that this was still the root of `init`.
        let (inside, is_file) = (Inside::running(&root, ids).doing("open", &root)?, self.is_file);
        let (mount, mounts) = self.detached(read_only, init, doing).await?;
        let mounted = inside.with(mounting(doing, &at, is_file), move |inside| {
            let place = inside.mount_point(&at, is_file)?;
            namespaces::enter_mounts(&mounts)?;
            mount.mount_on(place)
        });
        mounted.await
    }

    /// Its mount, which is not mounted anywhere yet, and the mount namespace of `init`.
    async fn detached(self, read_only: bool, init: Process, doing: &str) -> Result<(BindMount, File), HostError> {
        let prepared = tokio::task::spawn_blocking(move || {
            let mount = match (self.is_file_system, read_only) {
                (true, _) => BindMount::of_device(&self.path, read_only),
                (false, true) => BindMount::read_only(&self.path),
                (false, false) if self.is_recursive => BindMount::recursive(&self.path),
                (false, false) => BindMount::of(&self.path),
            }?;
            if self.is_node {
                mount.allow_devices()?;
            }
            if mount.identity()? != self.identity {
                return Err(std::io::Error::other("its source was replaced while it was mounted"));
            }
            if self.is_translated {
                mount.translate(&namespaces::of(init, "user")?).map_err(|cause| match cause.kind() {
                    ErrorKind::InvalidInput => {
                        let path = self.path.display();
                        std::io::Error::other(format!(
                            "the file system of `{path}` has no idmapped mounts; unset `shift`"
                        ))
                    }
                    _ => cause,
                })?;
            }
            Ok((mount, namespaces::of(init, "mnt")?))
        });
        let prepared: std::io::Result<_> =
            prepared.await.map_err(|cause| HostError::transient(doing, ReasonCode::Panicked, cause))?;
        prepared.map_err(|cause| io_failure(doing, &cause))
    }
}

/// A disk device whose source is checked and belongs to the container.
pub struct PreparedDisk<'a> {
    /// The name of the device.
    pub name: &'a str,
    /// The device.
    pub disk: &'a Disk,
    at: PathBuf,
    source: MountSource,
}

impl PreparedDisk<'_> {
    /// Mounts it in the container whose first process is `init`.
    pub async fn mount(self, folder: &Folder, ids: IdRange, init: Process, doing: &str) -> Result<(), HostError> {
        folder.remember_source(self.name, self.source.identity)?;
        let is_recursive = folder.settings().is_some_and(|it| it.recursive_disks.contains(self.name));
        MountSource { is_recursive, ..self.source }.mount((self.at, self.disk.read_only), ids, init, doing).await
    }
}

impl LinuxContainers {
    /// The wanted devices, but with the present disk wherever the one that replaces it cannot be mounted, and the error for that.
    /// Programs would otherwise write into the bare mount point, and the new disk would hide those files later.
    pub(super) async fn with_mountable_disks(
        &self,
        started: &DesiredContainer,
        want: &BTreeMap<String, Device>,
        init: Process,
    ) -> (BTreeMap<String, Device>, Result<(), HostError>) {
        let (mut devices, mut staying, mut outcome) = (want.clone(), Vec::new(), Ok(()));
        for (name, new) in want {
            let (Device::Disk(disk), Some((old_name, old))) = (new, replaced_by(new, &started.devices)) else {
                continue;
            };
            // A file system cannot be mounted read-only while it is mounted for writing, or the other way round.
            let is_remount = block_device(new).is_some_and(|number| block_device(old) == Some(number));
            if !is_remount && let Err(error) = self.check_disk(started, (name, disk), init).await {
                devices.remove(name);
                staying.push((old_name.clone(), old.clone()));
                outcome = outcome.and(Err(error));
            }
        }
        // Where another disk wants the name of one that stays, all disks stay.
        if staying.iter().any(|(name, _)| devices.get(name).and_then(Device::mount_point).is_some()) {
            devices.retain(|_, device| device.mount_point().is_none());
            staying = started.devices.clone().into_iter().filter(|(_, it)| it.mount_point().is_some()).collect();
        }
        devices.extend(staying);
        (devices, outcome)
    }

    /// Fails where mounting a disk would. It mounts nothing, and changes no owner of a file.
    async fn check_disk(
        &self,
        started: &DesiredContainer,
        (name, disk): (&str, &Disk),
        init: Process,
    ) -> Result<(), HostError> {
        let (doing, at) = (adding(name, &started.name), inner_path(name, disk)?.to_owned());
        let is_file = match &disk.source {
            DiskSource::Volume(id) => match self.check_volume(id, started, &doing).await {
                Err(error) if volumes::is_missing(&error) && !disk.required => return Ok(()),
                checked => checked.map(|()| false)?,
            },
            DiskSource::Path { .. } => {
                let Some(source) = self.source(disk, started, &doing).await? else { return Ok(()) };
                let is_file = source.is_file;
                source.detached(disk.read_only, init, &doing).await.map(|_| is_file)?
            }
        };
        let inside = self.inside(&started.name, &doing)?;
        inside.with(mounting(&doing, &at, is_file), move |inside| inside.mount_point(&at, is_file).map(drop)).await
    }

    /// Whether an optional disk was left out for lack of a volume that is there now.
    pub(super) async fn is_overdue(&self, folder: &Folder, (name, disk): (&str, &Disk)) -> bool {
        let DiskSource::Volume(id) = &disk.source else { return false };
        !disk.required && folder.source(name) == Some(NO_SOURCE) && self.open_volume(id).await.is_ok()
    }

    /// Checks a disk and gives its volume to the container; `None` for one that is missing and not required.
    pub(in crate::containers) async fn prepare_disk<'a>(
        &self,
        container: &DesiredContainer,
        (name, disk): (&'a str, &'a Disk),
        doing: &str,
    ) -> Result<Option<PreparedDisk<'a>>, HostError> {
        let at = inner_path(name, disk)?.to_owned();
        let Some(source) = self.source(disk, container, doing).await? else {
            return Folder::of(&self.state, &container.name)?.remember_source(name, NO_SOURCE).map(|()| None);
        };
        Ok(Some(PreparedDisk { name, disk, at, source }))
    }

    /// Mounts a disk in the container whose first process is `init`.
    pub(super) async fn mount(
        &self,
        folder: &Folder,
        started: &DesiredContainer,
        device: (&str, &Disk),
        init: Process,
        doing: &str,
    ) -> Result<(), HostError> {
        let Some(disk) = self.prepare_disk(started, device, doing).await? else { return Ok(()) };
        disk.mount(folder, started.ids, init, doing).await
    }

    /// Unmounts a disk, if it is where it was put. Programs keep the files that they have open.
    pub(super) async fn unmount(
        &self,
        folder: &Folder,
        (name, disk): (&str, &Disk),
        init: Process,
        doing: &str,
    ) -> Result<(), HostError> {
        let Some(source) = folder.source(name) else { return Ok(()) };
        unmount(self.inside(&folder.name, doing)?, (PathBuf::from(&disk.path), source), init, doing).await?;
        if disk.read_only { folder.forget_source(name) } else { Ok(()) }
    }
}

fn mounting(doing: &str, at: &Path, is_file: bool) -> String {
    format!(
        "{doing}: mount a {} on `{}`",
        if is_file { "file" } else { "directory" },
        Path::new("/").join(at).display()
    )
}

/// The number of the block device whose file system a disk shows.
fn block_device(device: &Device) -> Option<u64> {
    let Device::Disk(Disk { source: DiskSource::Path { path, .. }, .. }) = device else { return None };
    path.metadata().ok().filter(|found| found.file_type().is_block_device()).map(|found| found.rdev())
}

/// The other disk among `have` at the path of a new disk.
pub(super) fn replaced_by<'a>(new: &Device, have: &'a BTreeMap<String, Device>) -> Option<(&'a String, &'a Device)> {
    let at = new.mount_point()?;
    have.iter().find(|(_, old)| *old != new && old.mount_point() == Some(at))
}

/// Unmounts the file with this device and inode from a path of the container whose first process is `init`.
pub(super) async fn unmount(
    inside: Inside,
    (at, source): (PathBuf, (u64, u64)),
    init: Process,
    doing: &str,
) -> Result<(), HostError> {
    // Opening the namespace proves that `inside` is still the root of `init`.
    let mounts = namespaces::of(init, "mnt").map_err(|cause| io_failure(doing, &cause))?;
    let unmounted = inside.with(doing.to_owned(), move |inside| {
        namespaces::enter_mounts(&mounts)?;
        inside.unmount(&at, source)
    });
    unmounted.await
}
