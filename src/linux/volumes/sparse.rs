//! Turns runs of zeros in restored files into holes, for versions of restic that do not.

use std::fs::{File, FileTimes};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use rustix::fs::{FallocateFlags, XattrFlags, fallocate, fgetxattr, fsetxattr};
use rustix::io::Errno;

use crate::Doing;
use crate::background::TaskContext;
use crate::volumes::ownership::CAPABILITY;
use seedbed_host::HostError;

/// The smallest hole.
const BLOCK_BYTES: usize = 64 << 10;
static ZEROS: [u8; BLOCK_BYTES] = [0; BLOCK_BYTES];

/// Does so for all files below a directory that nobody else uses.
pub fn punch_holes(tree: &Path, task: &TaskContext) -> Result<(), HostError> {
    let mut open = vec![tree.to_owned()];
    while let Some(directory) = open.pop() {
        for entry in std::fs::read_dir(&directory).doing("list", &directory)? {
            let entry = entry.doing("list", &directory)?;
            let (path, found) = (entry.path(), entry.metadata().doing("list", &directory)?);
            task.did(1)?;
            if found.is_dir() {
                open.push(path);
            } else if found.is_file() && found.len() >= BLOCK_BYTES as u64 {
                punch(&path).doing("restore the holes of", &path)?;
            }
        }
    }
    Ok(())
}

fn punch(path: &Path) -> io::Result<()> {
    let file = File::options().read(true).write(true).open(path)?;
    let (before, mut rights) = (file.metadata()?, vec![0; 64]);
    let length = fgetxattr(&file, CAPABILITY, &mut *rights).unwrap_or(0);
    let (size, mut block, mut start) = (BLOCK_BYTES as u64, vec![0; BLOCK_BYTES], 0);
    let end = before.len() / size * size;
    for at in (0..=end).step_by(BLOCK_BYTES) {
        if at < end && file.read_exact_at(&mut block, at).map(|()| block == ZEROS)? {
            continue;
        }
        if start < at {
            match fallocate(&file, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, start, at - start) {
                Err(Errno::OPNOTSUPP) => break,
                punched => punched?,
            }
        }
        start = at + size;
    }
    // The kernel takes a hole for a write, which removes the capabilities and sets the time.
    if length > 0 {
        fsetxattr(&file, CAPABILITY, &rights[..length], XattrFlags::empty())?;
    }
    file.set_times(FileTimes::new().set_modified(before.modified()?))
}
