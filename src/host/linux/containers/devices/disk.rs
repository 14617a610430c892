//! Mounts disks in a running container, and unmounts them.

use std::path::PathBuf;

use crate::host::linux::bind_mount::BindMount;
use crate::host::linux::containers::LinuxContainers;
use crate::host::linux::containers::config::inner_path;
use crate::host::linux::containers::record::Folder;
use crate::host::linux::process::Process;
use crate::host::linux::{io_failure, namespaces};
use crate::host::{DesiredContainer, Disk, HostError};

impl LinuxContainers {
    /// Mounts a disk in the container whose first process is `init`.
    pub(super) async fn mount(
        &self,
        folder: &Folder,
        started: &DesiredContainer,
        (name, disk): (&str, &Disk),
        init: Process,
        doing: &str,
    ) -> Result<(), HostError> {
        let at = inner_path(name, disk)?.to_owned();
        let Some(source) = self.source(disk, started, doing).await? else { return Ok(()) };
        folder.remember_source(name, source.identity)?;
        let (is_file, read_only) = (source.is_file, disk.read_only);
        let prepared = tokio::task::spawn_blocking(move || {
            let mount = if read_only { BindMount::read_only(&source.path) } else { BindMount::of(&source.path) }?;
            if mount.identity()? != source.identity {
                return Err(std::io::Error::other("its source was replaced while it was mounted"));
            }
            if source.is_translated {
                mount.translate(&namespaces::of(init, "user")?)?;
            }
            Ok((mount, namespaces::of(init, "mnt")?))
        });
        let prepared: std::io::Result<_> =
            prepared.await.map_err(|cause| HostError::passing(doing, "Panicked", cause))?;
        let (mount, mounts) = prepared.map_err(|cause| io_failure(doing, &cause))?;
        let mounted = self.inside(&folder.name, doing)?.with(doing.to_owned(), move |inside| {
            let place = inside.mount_point(&at, is_file)?;
            namespaces::enter_mounts(&mounts)?;
            mount.mount_on(place)
        });
        mounted.await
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
        let mounts = namespaces::of(init, "mnt").map_err(|cause| io_failure(doing, &cause))?;
        let at = PathBuf::from(&disk.path);
        let unmounted = self.inside(&folder.name, doing)?.with(doing.to_owned(), move |inside| {
            namespaces::enter_mounts(&mounts)?;
            inside.unmount(&at, source)
        });
        unmounted.await
    }
}
