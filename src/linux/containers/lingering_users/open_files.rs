//! Asks the kernel which files are open for writing: it grants no read lease on those. That includes the files of overlays, loop
//! devices and io_uring, and those in transit on a socket, which `/proc` does not show.

use std::ffi::OsStr;
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, Dir, FileType, Mode, OFlags, ResolveFlags, openat2, statat};

use super::access::WriteAccess;
use crate::background::TaskContext;

/// The command of fcntl(2), which `libc` lacks.
const F_SETSIG: libc::c_int = 10;

/// Fails at the first file below `top` that is open for writing, or among those that are `held` open.
pub fn refuse_any(top: &Path, held: &[(u64, u64)], task: &TaskContext) -> Result<(), WriteAccess> {
    let (top, flags) = (File::open(top)?, OFlags::NONBLOCK | OFlags::NOATIME | OFlags::NOCTTY | OFlags::CLOEXEC);
    let open =
        |path: &Path| openat2(&top, path, flags, Mode::empty(), ResolveFlags::IN_ROOT | ResolveFlags::NO_SYMLINKS);
    let mut pending = vec![PathBuf::from(".")];
    while let Some(directory) = pending.pop() {
        let mut entries = Dir::new(open(&directory)?)?;
        while let Some(entry) = entries.read().transpose()? {
            task.did(1).map_err(|error| WriteAccess::Unknown(error.cause))?;
            let name = entry.file_name();
            let path = directory.join(OsStr::from_bytes(name.to_bytes()));
            let found = statat(entries.fd()?, name, AtFlags::SYMLINK_NOFOLLOW)?;
            let is_held = held.contains(&(found.st_dev, found.st_ino));
            match FileType::from_raw_mode(found.st_mode) {
                FileType::Directory if name != c"." && name != c".." => pending.push(path),
                FileType::RegularFile if is_held || is_open_for_writing(open(&path)?)? => {
                    return Err(WriteAccess::OpenFile(path));
                }
                _ => {}
            }
        }
    }
    Ok(())
}

/// The lease ends with the descriptor. A writer that comes before that raises SIGURG, which is ignored: SIGIO would end the daemon.
#[expect(unsafe_code, reason = "no crate in use here knows leases")]
fn is_open_for_writing(file: OwnedFd) -> io::Result<bool> {
    // SAFETY: the descriptor is open, and both commands take a number.
    let is_granted = unsafe {
        libc::fcntl(file.as_raw_fd(), F_SETSIG, libc::SIGURG) == 0
            && libc::fcntl(file.as_raw_fd(), libc::F_SETLEASE, libc::F_RDLCK) == 0
    };
    match io::Error::last_os_error() {
        _ if is_granted => Ok(false),
        cause if cause.kind() == io::ErrorKind::WouldBlock => Ok(true),
        cause => Err(io::Error::other(format!("the pool's file system grants no leases: {cause}"))),
    }
}
