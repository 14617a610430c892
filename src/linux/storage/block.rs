//! Block devices and loop files, for the drivers that use them.

use std::fs::OpenOptions;
use std::os::unix::fs::{FileTypeExt, OpenOptionsExt};
use std::path::Path;

use super::context::PoolContext;
use super::files::{make_directory, remove_file, sync_names};
use super::record::KnownDevice;
use crate::{Doing, ToolCommand, disk_full};
use seedbed_host::{HostError, PoolMedium};
use seedbed_model::{ByteSize, ReasonCode};

/// The content of a device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Contents {
    /// A description: `an ext4 file system`, `a gpt partition table`.
    pub what: String,
    /// The UUID of its file system, label or partition table.
    pub uuid: Option<String>,
    /// Its name in the partition table of its disk.
    pub partition_name: Option<String>,
}

/// Whether a path is a block device.
pub fn is_device(path: &Path) -> bool {
    std::fs::metadata(path).is_ok_and(|found| found.file_type().is_block_device())
}

/// The most space that a new, empty file system needs, in bytes.
const EMPTY_BYTES_MAX: u64 = 16 << 20;

/// Makes a sparse loop file of this size.
pub fn make_image(path: &Path, size: ByteSize) -> Result<(), HostError> {
    let folder = path.parent().unwrap_or(Path::new("/"));
    make_directory(folder)?;
    let stat = rustix::fs::statvfs(folder).doing("measure", folder)?;
    // Without this check, the tools would report a broken disk.
    if stat.f_bavail * stat.f_frsize < size.0.min(EMPTY_BYTES_MAX) {
        return Err(disk_full(format!("make `{}`", path.display())));
    }
    let file = OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path).doing("make", path)?;
    file.set_len(size.0).and_then(|()| file.sync_all()).doing("make", path)?;
    sync_names(folder)
}

/// Enlarges a loop file, and its loop device when there is one.
pub async fn grow_image(site: &PoolContext<'_>, path: &Path, size: u64) -> Result<Option<String>, HostError> {
    let file = OpenOptions::new().write(true).open(path).doing("open", path)?;
    let now = file.metadata().doing("look at", path)?.len();
    if now < size {
        file.set_len(size).and_then(|()| file.sync_all()).doing("grow", path)?;
    }
    let device = loop_device(site, path).await?;
    if let Some(device) = &device {
        site.run("losetup", ["-c", device]).await?;
    }
    Ok(device)
}

/// Removes a loop file. It need not exist.
pub fn remove_image(path: &Path) -> Result<(), HostError> {
    remove_file(path)
}

/// The loop device of a file. The kernel finds it by inode, in every mount namespace.
pub async fn loop_device(site: &PoolContext<'_>, image: &Path) -> Result<Option<String>, HostError> {
    let image = image.to_string_lossy();
    let text = site.run("losetup", ["-j", &image, "-n", "-O", "NAME"]).await?;
    Ok(text.lines().map(str::trim).find(|line| !line.is_empty()).map(str::to_owned))
}

/// Sets up a loop device for a file, or returns the existing one.
pub async fn attach(site: &PoolContext<'_>, image: &Path) -> Result<String, HostError> {
    let image = image.to_string_lossy();
    let text = site.run("losetup", ["--find", "--show", "--nooverlap", &image]).await?;
    Ok(text.trim().to_owned())
}

/// Detaches the loop device of a file.
pub async fn detach(site: &PoolContext<'_>, image: &Path) -> Result<(), HostError> {
    match loop_device(site, image).await? {
        Some(device) => site.run("losetup", ["-d", &device]).await.map(|_| ()),
        None => Ok(()),
    }
}

/// The content of a device or file, by its signatures.
pub async fn probe(site: &PoolContext<'_>, path: &Path) -> Result<Option<Contents>, HostError> {
    let command = ToolCommand::new("blkid", ["-p", "-o", "export", &path.to_string_lossy()]);
    let doing = format!("{}: run `{command}`", site.doing("look at"));
    let output = site.machine.runner.run(command).await?;
    // Exit code 2: no signature was found.
    if output.code == Some(2) && output.stderr.trim().is_empty() {
        return Ok(None);
    }
    // Exit code 8: several signatures were found, so that it is not empty.
    if output.code == Some(8) {
        return Ok(Some(Contents {
            what: "several overlapping signatures".to_owned(),
            uuid: None,
            partition_name: None,
        }));
    }
    Ok(read_probe(&output.checked(&doing)?))
}

fn read_probe(text: &str) -> Option<Contents> {
    let value = |key: &str| text.lines().find_map(|line| line.strip_prefix(key)?.strip_prefix('='));
    let what = match (value("TYPE"), value("PTTYPE")) {
        (Some(kind), _) if value("USAGE") == Some("filesystem") => {
            let article = if kind.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
            format!("{article} {kind} file system")
        }
        (Some(kind), _) => format!("{kind} data"),
        (None, Some(table)) => format!("a {table} partition table"),
        (None, None) => return None,
    };
    let uuid = value("UUID").or_else(|| value("PTUUID")).map(str::to_owned);
    Some(Contents { what, uuid, partition_name: value("PART_ENTRY_NAME").map(str::to_owned) })
}

/// The content of a block device; `None` also when the path names none.
pub async fn probe_device(site: &PoolContext<'_>, path: &Path) -> Result<Option<Contents>, HostError> {
    if is_device(path) { probe(site, path).await } else { Ok(None) }
}

/// A device with the identity of its content; `None` when it has none.
pub async fn identify(site: &PoolContext<'_>, path: &Path) -> Result<Option<KnownDevice>, HostError> {
    let uuid = probe_device(site, path).await?.and_then(|found| found.uuid);
    Ok(uuid.map(|uuid| KnownDevice { path: path.to_owned(), uuid }))
}

/// Removes all signatures from those of the devices that still have the recorded content.
pub async fn wipe_known(site: &PoolContext<'_>, devices: &[KnownDevice]) -> Result<(), HostError> {
    for device in devices {
        if identify(site, &device.path).await?.as_ref() == Some(device) {
            wipe(site, &device.path).await?;
        }
    }
    Ok(())
}

/// Fails when a device is mounted, or used by another device or pool.
pub fn must_be_unused(site: &PoolContext<'_>, device: &Path) -> Result<(), HostError> {
    let flags = i32::try_from(rustix::fs::OFlags::EXCL.bits()).unwrap_or_default();
    match OpenOptions::new().read(true).custom_flags(flags).open(device) {
        Ok(_) => Ok(()),
        Err(cause) if cause.kind() == std::io::ErrorKind::ResourceBusy => {
            let cause = format!("the device `{}` is in use", device.display());
            Err(site.permanent("make", ReasonCode::SourceInUse, cause).hinting("unmount it, or choose another device"))
        }
        Err(cause) => Err(cause).doing("open", device),
    }
}

/// Makes sure that a device is empty. A device with data is wiped when `source.wipe` is set, and refused otherwise.
/// `token` is the UUID that an interrupted attempt may have written to it.
pub async fn must_be_empty(site: &PoolContext<'_>, device: &Path, token: Option<&str>) -> Result<(), HostError> {
    match must_be_free(site, device, token).await? {
        Free::Empty => Ok(()),
        Free::Deletable => wipe(site, device).await,
    }
}

/// A device that may be used.
pub enum Free {
    /// It is empty.
    Empty,
    /// Its data may be deleted.
    Deletable,
}

/// Fails when a device is in use, or holds data that may not be deleted. The check changes nothing.
pub async fn must_be_free(site: &PoolContext<'_>, device: &Path, token: Option<&str>) -> Result<Free, HostError> {
    must_be_unused(site, device)?;
    let Some(found) = probe(site, device).await? else { return Ok(Free::Empty) };
    let is_own = token.is_some() && found.uuid.as_deref() == token;
    match refused(site, device, &found).filter(|_| !is_own) {
        Some(medium) => medium.refuse(site.doing("make")).map(|()| Free::Deletable),
        None => Ok(Free::Deletable),
    }
}

/// The owner of the data on a device; `None` when `source.wipe` allows to delete it.
pub fn refused(site: &PoolContext<'_>, device: &Path, found: &Contents) -> Option<PoolMedium> {
    (!site.desired.flag("source.wipe", false)).then(|| PoolMedium::Foreign {
        what: format!("`{}` holds {}", device.display(), found.what),
        hint: "to delete what is on it, set source.wipe=true; or choose another device".to_owned(),
    })
}

/// Removes all signatures from a device.
async fn wipe(site: &PoolContext<'_>, device: &Path) -> Result<(), HostError> {
    site.run("wipefs", ["-a", "-q", &device.to_string_lossy()]).await.map(|_| ())
}

/// The error of a source that is neither a device nor anything else that the driver accepts.
pub fn no_source(site: &PoolContext<'_>, source: &str, wanted: &str) -> HostError {
    let exists = Path::new(source).exists();
    if exists {
        site.permanent("make", ReasonCode::InvalidSource, format!("the source `{source}` is not {wanted}"))
    } else {
        site.permanent("make", ReasonCode::MissingSource, format!("source path `{source}` doesn't exist"))
            .hinting("is the disk attached? The daemon retries by itself")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_content_of_a_device_has_a_description() {
        let cases = [
            ("DEVNAME=/dev/vdb\nUUID=53669cb2\nTYPE=ext4\nUSAGE=filesystem\n", Some("an ext4 file system")),
            ("DEVNAME=/dev/vdb\nPTUUID=1\nPTTYPE=gpt\n", Some("a gpt partition table")),
            ("DEVNAME=/dev/vdb\nTYPE=LVM2_member\nUSAGE=raid\n", Some("LVM2_member data")),
            ("DEVNAME=/dev/vdb\n", None),
        ];
        for (text, what) in cases {
            assert_eq!(read_probe(text).map(|found| found.what), what.map(str::to_owned));
        }
    }
}
