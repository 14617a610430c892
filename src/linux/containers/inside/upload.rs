//! Files that clients push. An upload goes to a file without a name, so one that fails leaves nothing behind, and the
//! file that it would have replaced stays as it is.

use std::fs::File;
use std::io::{self, Seek as _, SeekFrom};
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::path::Path;

use rustix::fs::{
    AtFlags, CWD, FallocateFlags, FileType, Mode, OFlags, ResolveFlags, fallocate, flistxattr_query, fstat, linkat,
    openat, openat2, renameat, unlinkat,
};
use rustix::io::Errno;
use tokio::io::AsyncWriteExt as _;

use super::{Belongings, Inside, again};
use crate::containers::record::Folder;
use crate::containers::volume_users::copies;
use crate::io_failure;
use seedbed_host::{ByteStream, HostError};
use seedbed_model::ReasonCode;

/// Where an upload goes.
#[derive(Clone)]
pub struct UploadTarget {
    /// The path in the container.
    pub path: std::path::PathBuf,
    /// Whether the upload is added to the end of the file.
    pub append: bool,
    /// The owner and the mode of the file.
    pub belongings: Belongings,
}

/// Receives a file. `open` is called before and after the transfer, during which the container may start or stop.
pub async fn receive(
    folder: &Folder,
    open: impl Fn() -> Result<Inside, HostError>,
    to: UploadTarget,
    mut bytes: ByteStream,
    doing: &str,
) -> Result<(), HostError> {
    let path = to.path.clone();
    let mut staged =
        tokio::fs::File::from_std(open()?.with(doing.to_owned(), move |inside| inside.stage(&path)).await?);
    let received = async {
        tokio::io::copy(&mut bytes, &mut staged).await?;
        staged.flush().await
    };
    received.await.map_err(|cause| failure(doing, &cause, "nothing was changed"))?;
    let staged = staged.into_std().await;
    copies::until_copied(folder).await;
    let stored = open()?.with(doing.to_owned(), move |inside| inside.store(staged, &to)).await?;
    stored.map_err(|cause| failure(doing, &cause, "the file may be incomplete: push it again"))
}

fn failure(doing: &str, cause: &io::Error, left: &str) -> HostError {
    let error = io_failure(doing, cause);
    match ReasonCode::parse(error.reason) {
        Some(ReasonCode::DiskFull) => {
            error.hinting(format!("{left}; free some space, or enlarge the disk of the instance"))
        }
        _ => error.hinting(left),
    }
}

impl Inside {
    /// A file without a name: in the directory of `path` if possible, otherwise in the root directory.
    fn stage(&self, path: &Path) -> rustix::io::Result<File> {
        self.refuse_hidden(path)?;
        if let Ok(found) = self.open(path, OFlags::PATH, Mode::empty()) {
            match FileType::from_raw_mode(fstat(&found)?.st_mode) {
                FileType::RegularFile => {}
                FileType::Directory => return Err(Errno::ISDIR),
                _ => return Err(Errno::NXIO),
            }
        }
        let flags = OFlags::TMPFILE | OFlags::RDWR | OFlags::CLOEXEC;
        let within = |directory: OwnedFd| openat(directory, ".", flags, Mode::RUSR | Mode::WUSR);
        let in_root = || self.open(Path::new("/"), OFlags::PATH | OFlags::DIRECTORY, Mode::empty()).and_then(within);
        within(self.parent(path)?.0).or_else(|cause| in_root().map_err(|_| cause)).map(File::from)
    }

    /// Puts a complete upload in its place. The outer error leaves the destination's content as it was; the inner one
    /// may not.
    fn store(&self, mut staged: File, to: &UploadTarget) -> rustix::io::Result<io::Result<()>> {
        self.refuse_hidden(&to.path)?;
        if !to.append
            && let Ok(parent) = self.replace(&staged, to)
        {
            return Ok(again(&parent, OFlags::RDONLY).map_or(Ok(()), |directory| directory.sync_all()));
        }
        let mut file = self.write(&to.path, to.belongings)?;
        let size_of = |file: &File| fstat(file).map(|stat| stat.st_size.unsigned_abs());
        let (before, size) = (size_of(&file)?, size_of(&staged)?);
        let start = if to.append { before } else { 0 };
        if let Err(cause @ (Errno::NOSPC | Errno::DQUOT)) = fallocate(&file, FallocateFlags::KEEP_SIZE, start, size) {
            // This frees the blocks that were allocated beyond the end.
            rustix::fs::ftruncate(&file, before)?;
            return Err(cause);
        }
        let mut copy = || {
            staged.rewind()?;
            if to.append {
                rustix::fs::fcntl_setfl(&file, OFlags::APPEND)?;
            }
            file.seek(SeekFrom::Start(start))?;
            io::copy(&mut staged, &mut file)?;
            if !to.append {
                file.set_len(size)?;
            }
            file.sync_all()
        };
        Ok(copy().inspect_err(|_| drop(file.set_len(before))))
    }

    /// Gives the upload its name in one step, and returns its directory. Fails for a destination that is more than a
    /// name for its content: a link, a mount point, a file of the machine, or one with other names or extended attributes.
    fn replace(&self, staged: &File, to: &UploadTarget) -> rustix::io::Result<OwnedFd> {
        let (parent, name) = self.parent(&to.path)?;
        let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let belongings = match openat2(&parent, name, flags, Mode::empty(), ResolveFlags::NO_XDEV) {
            Err(Errno::NOENT) => to.belongings.or_usual(0o644, true),
            found => self.inherited(&found?, to.belongings)?,
        };
        let staged = OwnedFd::from(staged.try_clone().map_err(|_| Errno::MFILE)?);
        if self.has_mounts {
            self.take_rights_over(&staged)?;
        }
        self.give(&staged, belongings)?;
        rustix::fs::fsync(&staged)?;
        if self.has_mounts {
            self.take_rights_over(&parent)?;
        }
        let beside = format!(".{}.upload", uuid::Uuid::new_v4());
        linkat(CWD, format!("/proc/self/fd/{}", staged.as_raw_fd()), &parent, &beside, AtFlags::SYMLINK_FOLLOW)?;
        if let Err(cause) = renameat(&parent, &beside, &parent, name) {
            unlinkat(&parent, &beside, AtFlags::empty())?;
            return Err(cause);
        }
        Ok(parent)
    }

    /// The owner and the mode for the replacement of a file, if it can be replaced.
    fn inherited(&self, old: &OwnedFd, given: Belongings) -> rustix::io::Result<Belongings> {
        let stat = fstat(old)?;
        let is_plain = FileType::from_raw_mode(stat.st_mode) == FileType::RegularFile && stat.st_nlink == 1;
        if !is_plain || (self.has_mounts && !self.take_rights_over(old)?) {
            return Err(Errno::NOTSUP);
        }
        if flistxattr_query(again(old, OFlags::RDONLY)?).is_ok_and(|bytes| bytes > 0) {
            return Err(Errno::NOTSUP);
        }
        let old = self.attributes(&stat);
        Ok(Belongings {
            uid: given.uid.or(Some(old.uid)),
            gid: given.gid.or(Some(old.gid)),
            mode: given.mode.or(Some(old.mode)),
        })
    }
}
