//! Makes restored and replicated files fit their volume again. restic and `btrfs send` write zeros where holes were.

use std::fs::{File, FileTimes, FileType};
use std::io;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, Mode, OFlags, XattrFlags, fallocate, fgetxattr, fsetxattr};
use rustix::io::Errno;
use seedbed_host::{HostError, StepContext};

use super::VolumeContext;
use crate::Doing;
use crate::background::{TaskContext, in_background};
use crate::volumes::ownership::CAPABILITY;

/// The smallest hole.
const BLOCK_BYTES: usize = 64 << 10;
/// The block of the file systems.
const PAGE_BYTES: usize = 4096;
/// The room that a volume gets beyond its files, if those exceed its size.
const OVERFULL_MARGIN: u64 = 256 << 10;
static ZEROS: [u8; BLOCK_BYTES] = [0; BLOCK_BYTES];

/// Visits all that is below a directory which nobody else uses.
pub fn each_entry(
    tree: &Path,
    task: &TaskContext,
    visit: &mut dyn FnMut(&Path, FileType) -> io::Result<()>,
) -> Result<(), HostError> {
    let mut open = vec![tree.to_owned()];
    while let Some(directory) = open.pop() {
        for entry in std::fs::read_dir(&directory).doing("list", &directory)? {
            let entry = entry.doing("list", &directory)?;
            let (path, kind) = (entry.path(), entry.file_type().doing("list", &directory)?);
            task.did(1)?;
            visit(&path, kind).doing("restore the holes of", &path)?;
            open.extend(kind.is_dir().then_some(path));
        }
    }
    Ok(())
}

/// Turns the zeros in the staging slot into holes: all of them if the files exceed the volume's size, and otherwise the long
/// runs, unless the files `have_holes`.
pub async fn restore_holes(site: &VolumeContext<'_>, have_holes: bool, context: &StepContext) -> Result<(), HostError> {
    let change = match excess(site).await? {
        Some(_) => rewrite,
        None if have_holes => return Ok(()),
        None => punch::<BLOCK_BYTES>,
    };
    edit_staged_files(site, change, context).await
}

/// Turns every page of zeros in a staged logical volume into a hole.
pub async fn punch_pages(site: &VolumeContext<'_>, context: &StepContext) -> Result<(), HostError> {
    edit_staged_files(site, punch::<PAGE_BYTES>, context).await
}

async fn edit_staged_files(
    site: &VolumeContext<'_>,
    change: fn(&File, &Path) -> io::Result<()>,
    context: &StepContext,
) -> Result<(), HostError> {
    let (tree, held) = (site.place.staging().path, site.guard.held.clone());
    let work = move |task: &_| {
        let _until_it_is_done = held;
        each_entry(&tree, task, &mut |path, kind| if kind.is_file() { edit(path, change) } else { Ok(()) })
    };
    in_background(context, "restoring the holes of files", work).await
}

/// Whether a volume can be filled first, and limited afterwards. A logical volume needs its size from the start.
pub fn is_limited_later(site: &VolumeContext<'_>) -> bool {
    site.driver.is_btrfs() || site.driver.zfs().is_some()
}

/// Gives the staging slot its quota. That comes after the mark, which a full volume would not take.
pub async fn limit(site: &VolumeContext<'_>) -> Result<(), HostError> {
    let Some(size) = site.desired.size.filter(|_| is_limited_later(site)) else { return Ok(()) };
    let quota = excess(site).await?.unwrap_or(size);
    site.driver.resize(&site.place.staging(), Some(quota)).await.map(drop)
}

/// The quota that the staging slot needs, if that is more than the volume's size.
async fn excess(site: &VolumeContext<'_>) -> Result<Option<u64>, HostError> {
    let Some(size) = site.desired.size.filter(|_| is_limited_later(site)) else { return Ok(None) };
    let staging = site.place.staging();
    site.driver.sync(&staging, site.guard.context).await?;
    if let Some(pool) = site.driver.zfs() {
        pool.commit().await?;
    }
    let add_up = |tree: PathBuf| {
        move |task: &_| {
            let mut bytes = 0;
            each_entry(&tree, task, &mut |path, _| {
                path.symlink_metadata().map(|it| bytes += it.blocks() * 512 / it.nlink().max(1))
            })?;
            Ok(bytes)
        }
    };
    // btrfs counts nothing before its first quota, and starts at zero then.
    let used = match site.driver.usage(&staging).await?.filter(|used| *used > OVERFULL_MARGIN) {
        Some(used) => used,
        None => in_background(site.guard.context, "measuring the files", add_up(staging.path)).await?,
    };
    Ok(Some(used + OVERFULL_MARGIN).filter(|needed| *needed > size))
}

/// The kernel takes a hole for a write, which removes the capabilities and sets the time. This puts both back.
fn edit(path: &Path, change: fn(&File, &Path) -> io::Result<()>) -> io::Result<()> {
    let (before, mut rights) = (path.symlink_metadata()?, vec![0; 64]);
    if before.len() < BLOCK_BYTES as u64 {
        return Ok(());
    }
    let file = File::options().read(true).write(true).open(path)?;
    let length = fgetxattr(&file, CAPABILITY, &mut *rights).unwrap_or(0);
    change(&file, path)?;
    if length > 0 {
        fsetxattr(&file, CAPABILITY, &rights[..length], XattrFlags::empty())?;
    }
    file.set_times(FileTimes::new().set_modified(before.modified()?))
}

/// Writes a file anew without its zeros, into the same inode. btrfs frees no extent that a hole covers only in part.
fn rewrite(file: &File, path: &Path) -> io::Result<()> {
    let (before, mut needed) = (file.metadata()?, 0);
    each_page(file, &mut |_, _| {
        needed += PAGE_BYTES as u64;
        Ok(())
    })?;
    if before.blocks() * 512 <= needed {
        return Ok(());
    }
    let flags = OFlags::TMPFILE | OFlags::RDWR | OFlags::CLOEXEC;
    let copy = File::from(rustix::fs::open(path.parent().unwrap_or(path), flags, Mode::empty())?);
    for (from, to) in [(file, &copy), (&copy, file)] {
        to.set_len(0).and_then(|()| to.set_len(before.len()))?;
        each_page(from, &mut |page, at| to.write_all_at(page, at))?;
    }
    Ok(())
}

/// Visits the pages of a file that are not all zeros.
fn each_page(file: &File, visit: &mut dyn FnMut(&[u8], u64) -> io::Result<()>) -> io::Result<()> {
    let (mut block, mut at) = (vec![0; BLOCK_BYTES], 0);
    loop {
        at = match rustix::fs::seek(file, rustix::fs::SeekFrom::Data(at)) {
            Err(Errno::NXIO) => return Ok(()),
            found => found?,
        };
        let count = file.read_at(&mut block, at)?;
        if count == 0 {
            return Ok(());
        }
        for page in block[..count].chunks(PAGE_BYTES) {
            if *page != ZEROS[..page.len()] {
                visit(page, at)?;
            }
            at += page.len() as u64;
        }
    }
}

fn punch<const BYTES: usize>(file: &File, _: &Path) -> io::Result<()> {
    let (size, mut block, mut start) = (BYTES as u64, vec![0; BYTES], 0);
    let end = file.metadata()?.len() / size * size;
    for at in (0..=end).step_by(BYTES) {
        if at < end && file.read_exact_at(&mut block, at).map(|()| block == ZEROS[..BYTES])? {
            continue;
        }
        if start < at {
            match fallocate(file, FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, start, at - start) {
                Err(Errno::OPNOTSUPP) => break,
                punched => punched?,
            }
        }
        start = at + size;
    }
    Ok(())
}
