//! The context of an operation on one pool: the desired state, its paths, and how to run tools for it.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::files::{make_directory, remove_empty, sync_names};
use super::mark::is_marked;
use super::record::{Backing, Marker, PoolRecord};
use crate::background::in_background;
use crate::mounts::{self, mount_points};
use crate::{Doing, Runner, ToolCommand};
use seedbed_host::{DesiredPool, Fingerprint, HostError, PoolMedium, PoolUsage, StepContext, is_default_source_of_lxd};
use seedbed_model::{ByteSize, ReasonCode, suggest};

/// LXD's subdirectories of a pool, which have the volumes.
pub const SUBDIRECTORIES: [&str; 7] = [
    "containers",
    "containers-snapshots",
    "custom",
    "custom-snapshots",
    "images",
    "virtual-machines",
    "virtual-machines-snapshots",
];

/// The one whose volumes the daemon makes by itself.
const IMAGES: &str = "images";

/// The directory that every new ext4 file system has in its root. It does not count as data.
const LOST_AND_FOUND: &str = "lost+found";

/// The time limit of a tool. It takes long to make a file system on a large disk.
const TOOL_LIMIT: Duration = Duration::from_secs(600);

/// The context of an operation on one pool.
#[derive(Clone, Copy)]
pub struct PoolContext<'a> {
    /// The desired state.
    pub desired: &'a DesiredPool,
    /// The state directory.
    pub state: &'a Path,
    /// The machine that it is on.
    pub machine: StorageTools<'a>,
}

/// The tools and the kernel of the machine.
#[derive(Clone, Copy)]
pub struct StorageTools<'a> {
    /// The runner for tools.
    pub runner: &'a dyn Runner,
    /// The root directory, with `/proc` and `/sys` below it.
    pub root: &'a Path,
}

impl StorageTools<'_> {
    /// The content of a file of the kernel; empty when it does not exist.
    pub fn read(&self, path: &str) -> String {
        std::fs::read_to_string(self.root.join(path)).unwrap_or_default()
    }
}

impl<'a> PoolContext<'a> {
    /// The pool's name.
    pub fn name(&self) -> &'a str {
        &self.desired.name
    }

    /// The source in the pool's settings. LXD's default place stands for this daemon's, if nothing was there when the pool was made.
    pub fn given(&self) -> Option<&'a str> {
        let means_default = |path: &Path| match self.record() {
            Ok(Some(record)) if record.made => matches!(record.form, Backing::Own | Backing::Loop),
            _ => path.symlink_metadata().is_err_and(|cause| cause.kind() == io::ErrorKind::NotFound),
        };
        self.desired.config.value("source").filter(|_| !self.source_of_lxd().is_some_and(means_default))
    }

    /// The source, if it is a default place of LXD or Incus.
    fn source_of_lxd(&self) -> Option<&'a Path> {
        let source = self.desired.config.value("source").filter(|source| is_default_source_of_lxd(source));
        source.map(Path::new).filter(|path| !path.starts_with(self.state))
    }

    /// The pool of LXD or Incus at the source, even one without volumes.
    pub fn pool_of_lxd(&self) -> Result<Option<PoolMedium>, HostError> {
        let Some(path) = self.source_of_lxd().filter(|path| Marker::read(path).is_none()) else { return Ok(None) };
        let is_taken =
            if path.is_dir() { names_in(path)?.iter().any(|it| it != LOST_AND_FOUND) } else { path.is_file() };
        Ok(is_taken.then(|| PoolMedium::Foreign {
            what: format!("`{}` holds a storage pool of LXD or Incus", path.display()),
            hint: format!("leave `source` out, and copy the instances with {}", suggest!("migrate")),
        }))
    }

    /// Where the pool is mounted: `DIR/storage-pools/NAME`.
    pub fn mount_point(&self) -> PathBuf {
        pool_mount_point(self.state, self.name())
    }

    /// Its loop file: `DIR/disks/NAME.img`.
    pub fn image(&self) -> PathBuf {
        self.state.join("disks").join(format!("{}.img", self.name()))
    }

    /// The description of an operation, for errors: `` make storage pool `data` ``.
    pub fn doing(&self, verb: &str) -> String {
        format!("{verb} storage pool `{}`", self.name())
    }

    /// An error that needs an operator.
    pub fn permanent(&self, verb: &str, reason: ReasonCode, cause: impl std::fmt::Display) -> HostError {
        HostError::permanent(self.doing(verb), reason, cause)
    }

    /// The record of the pool on this member.
    pub fn record(&self) -> Result<Option<PoolRecord>, HostError> {
        PoolRecord::read(self.state, self.name())
    }

    /// Runs a tool that must succeed.
    pub async fn run<S: Into<String>>(
        &self,
        program: &'static str,
        args: impl IntoIterator<Item = S>,
    ) -> Result<String, HostError> {
        let command = ToolCommand::new(program, args).within(TOOL_LIMIT);
        let doing = format!("{}: run `{command}`", self.doing("work on"));
        self.machine.runner.run(command).await?.checked(&doing)
    }

    /// Makes the mount point.
    pub fn make_mount_point(&self) -> Result<(), HostError> {
        make_directory(&self.mount_point())
    }

    /// Whether anything is mounted on the mount point.
    pub fn is_mount_point(&self) -> bool {
        self.mount_point().canonicalize().is_ok_and(|at| mount_points().contains(&at))
    }

    /// Removes the mount point, which must be empty.
    pub fn remove_mount_point(&self) -> Result<(), HostError> {
        remove_empty(&self.mount_point())
    }

    /// LXD's subdirectories that do not exist below the mount point, and the marker when a power failure has damaged
    /// it.
    pub fn missing(&self) -> Vec<String> {
        let at = self.mount_point();
        let torn = Marker::is_damaged(&at).then_some(Marker::FILE);
        let absent = SUBDIRECTORIES.into_iter().filter(|name| !at.join(name).is_dir());
        absent.chain(torn).map(str::to_owned).collect()
    }

    /// Makes what is [missing](Self::missing) below the mount point.
    pub fn furnish(&self, record: &PoolRecord) -> Result<(), HostError> {
        let at = self.mount_point();
        if Marker::is_damaged(&at) {
            Marker::of(record, self.name(), self.state).claim(&at, &self.doing("repair the marker of"))?;
        }
        SUBDIRECTORIES.iter().try_for_each(|name| make_directory(&at.join(name)))?;
        sync_names(&at)
    }

    /// Fails when the pool holds volumes.
    pub fn must_be_empty(&self, verb: &str) -> Result<(), HostError> {
        let volumes = contents(&self.mount_point())?;
        if volumes.is_empty() {
            return Ok(());
        }
        Err(in_use(self, verb, &volumes))
    }

    /// Removes the subdirectories and the marker of an empty pool, and the images that were unpacked in it. Fails on whatever
    /// else is not empty.
    pub fn clear(&self, root: &Path) -> Result<(), HostError> {
        let images = root.join(IMAGES);
        for name in names_in(&images)?.iter().filter(|name| is_unpacked(&images, name)).map(|name| images.join(name)) {
            std::fs::remove_dir_all(&name).doing("remove", &name)?;
        }
        for name in SUBDIRECTORIES {
            remove_empty(&root.join(name))?;
        }
        Marker::remove(root)?;
        if root.is_dir() { sync_names(root) } else { Ok(()) }
    }

    /// Unmounts the images of an empty `zfs` or `lvm` pool, and removes the mount points that volumes have left.
    pub async fn release_mounts(&self) -> Result<(), HostError> {
        let root = self.mount_point();
        let release = move |_: &_| {
            for folder in SUBDIRECTORIES.map(|name| root.join(name)) {
                names_in(&folder)?.iter().try_for_each(|name| mounts::release(&folder.join(name)))?;
            }
            Ok(())
        };
        in_background(&StepContext::detached(), "unmounting the images", release).await
    }

    /// The size of a new loop file: the one asked for, or a part of the free space.
    pub fn loop_size(&self) -> Result<ByteSize, HostError> {
        match self.desired.config.value("size") {
            Some(text) => text.parse().map_err(|cause| self.permanent("make", ReasonCode::InvalidSize, cause)),
            None => {
                let disk = usage(self.state)?;
                Ok(DesiredPool::default_size(disk.total.saturating_sub(disk.used)))
            }
        }
    }
}

/// Where a pool is mounted: `DIR/storage-pools/NAME`.
pub fn pool_mount_point(state: &Path, pool: &str) -> PathBuf {
    state.join("storage-pools").join(pool)
}

/// The error of removing or taking over a pool that is in use.
pub fn in_use(site: &PoolContext<'_>, verb: &str, volumes: &[String]) -> HostError {
    let first: Vec<&str> = volumes.iter().take(3).map(String::as_str).collect();
    let more = if volumes.len() > 3 { " and more" } else { "" };
    site.permanent(verb, ReasonCode::PoolInUse, format!("it still holds `{}`{more}", first.join("`, `")))
        .hinting("remove or move what is in it first")
}

/// What is in a pool's root beyond what we put there: volumes, and whatever else somebody left. Images that were unpacked here
/// can be unpacked again.
pub fn contents(root: &Path) -> Result<Vec<String>, HostError> {
    let mut found = Vec::new();
    for name in names_in(root)? {
        if SUBDIRECTORIES.contains(&name.as_str()) {
            let is_users = |volume: &String| name != IMAGES || !is_unpacked(&root.join(IMAGES), volume);
            let volumes = names_in(&root.join(&name))?.into_iter().filter(is_users);
            found.extend(volumes.map(|volume| format!("{name}/{volume}")));
        } else if name != Marker::FILE && name != LOST_AND_FOUND {
            found.push(name);
        }
    }
    Ok(found)
}

/// Whether the daemon has unpacked an image here, or has begun to: `.FINGERPRINT.new`.
fn is_unpacked(images: &Path, name: &str) -> bool {
    let begun = name.strip_prefix('.').and_then(|name| name.strip_suffix(".new"));
    begun.is_some_and(|name| name.parse::<Fingerprint>().is_ok()) || is_marked(&images.join(name))
}

/// Whether a data set or logical volume of this name, without its folder, is an image or is becoming one.
pub fn is_image(name: &str) -> bool {
    name.split([':', '+']).next().is_some_and(|name| name.parse::<Fingerprint>().is_ok())
}

/// The sorted names in a directory; none when it does not exist.
pub fn names_in(path: &Path) -> Result<Vec<String>, HostError> {
    let entries = match std::fs::read_dir(path) {
        Err(cause) if cause.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        other => other.doing("list", path)?,
    };
    let mut names = Vec::new();
    for entry in entries {
        names.push(entry.doing("list", path)?.file_name().to_string_lossy().into_owned());
    }
    names.sort();
    Ok(names)
}

/// Whether both paths are the same directory: a bind mount has the inode of its source.
pub fn is_same(one: &Path, other: &Path) -> bool {
    match (std::fs::metadata(one), std::fs::metadata(other)) {
        (Ok(one), Ok(other)) => (one.dev(), one.ino()) == (other.dev(), other.ino()),
        _ => false,
    }
}

/// The disk usage of the file system at a path.
pub fn usage(path: &Path) -> Result<PoolUsage, HostError> {
    let stat = rustix::fs::statvfs(path).doing("measure", path)?;
    Ok(PoolUsage {
        used: stat.f_blocks.saturating_sub(stat.f_bfree) * stat.f_frsize,
        total: stat.f_blocks * stat.f_frsize,
        inodes_used: stat.f_files.saturating_sub(stat.f_ffree),
        inodes_total: stat.f_files,
    })
}
