//! The requests of one SFTP session, and the files that it has open.

use std::collections::BTreeMap;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Component, Path, PathBuf};

use rustix::fs::{AtFlags, Dir, OFlags, fstat, fstatvfs, fsync, readlinkat, statat};
use rustix::io::{Errno, Result, pread, pwrite};
use tokio::sync::{Semaphore, SemaphorePermit};

use super::packet::{self, DATA_BYTES_MAX, RequestFields, SftpReply, clamped};
use crate::containers::inside::Inside;

const RENAME: &[u8] = b"posix-rename@openssh.com";
const HARD_LINK: &[u8] = b"hardlink@openssh.com";
const FILE_SYSTEM: &[u8] = b"statvfs@openssh.com";
const SYNC: &[u8] = b"fsync@openssh.com";

/// The extensions with their versions.
pub const EXTENSIONS: [(&[u8], &[u8]); 4] = [(RENAME, b"1"), (HARD_LINK, b"1"), (FILE_SYSTEM, b"2"), (SYNC, b"1")];

/// The most open files of one session, and of all. They take descriptors of the daemon.
const SESSION_FILES_MAX: usize = 256;
const MEMBER_FILES_MAX: usize = 2048;
static FREE_FILES: Semaphore = Semaphore::const_new(MEMBER_FILES_MAX);

/// The most entries of a directory in one reply.
const ENTRIES_MAX: usize = 128;

/// The open files by their handles.
#[derive(Default)]
pub struct OpenFiles {
    by_handle: BTreeMap<Vec<u8>, OpenFile>,
    opened: u64,
}

struct OpenFile {
    file: OwnedFd,
    /// The files of the container when it was opened. Their owners are others once it has started or stopped.
    inside: Inside,
    /// Of a directory, what is left to read.
    entries: Option<Dir>,
    _counted: SemaphorePermit<'static>,
}

impl OpenFiles {
    /// For a request about an open file, the files among which that was opened.
    pub fn opened_in(&self, request: &[u8]) -> Option<std::io::Result<Inside>> {
        Some(self.by_handle.get(handle_of(request)?.0)?.inside.duplicate())
    }

    /// Does a request of this type and number.
    pub fn answer(&mut self, inside: &Inside, (kind, id): (u8, u32), request: &[u8]) -> Result<SftpReply> {
        if let Some((handle, fields)) = handle_of(request) {
            return match kind {
                packet::CLOSE => self.by_handle.remove(handle).map(|_| SftpReply::done(id)).ok_or(Errno::BADF),
                _ => self.by_handle.get_mut(handle).ok_or(Errno::BADF)?.answer((kind, id), fields),
            };
        }
        let mut fields = RequestFields(&request[5..]);
        match kind {
            packet::OPEN | packet::OPENDIR => self.open(inside, (kind, id), fields),
            packet::EXTENDED => extended(inside, id, fields.bytes()?, fields),
            _ => by_path(inside, (kind, id), fields),
        }
    }

    fn open(&mut self, inside: &Inside, (kind, id): (u8, u32), mut fields: RequestFields<'_>) -> Result<SftpReply> {
        let Some(counted) = FREE_FILES.try_acquire().ok().filter(|_| self.by_handle.len() < SESSION_FILES_MAX) else {
            let limits = format!("{SESSION_FILES_MAX} in a session, and {MEMBER_FILES_MAX} on a member");
            return Ok(SftpReply::failure(id, &format!("too many open files: the limit is {limits}")));
        };
        let path = fields.path()?;
        let file = match kind {
            packet::OPEN => inside.open_file(path, open_flags(fields.number()?), fields.changes()?.mode)?,
            _ => inside.open_directory(path)?,
        };
        let entries = (kind == packet::OPENDIR).then(|| Dir::read_from(&file)).transpose()?;
        let inside = inside.duplicate().map_err(|_| Errno::MFILE)?;
        self.opened += 1;
        let handle = self.opened.to_string().into_bytes();
        self.by_handle.insert(handle.clone(), OpenFile { file, inside, entries, _counted: counted });
        Ok(SftpReply::new(packet::HANDLE, id).bytes(&handle))
    }
}

impl OpenFile {
    fn answer(&mut self, (kind, id): (u8, u32), mut fields: RequestFields<'_>) -> Result<SftpReply> {
        let Self { file, inside, entries, .. } = self;
        inside.take_rights_over_all(&[file])?;
        match kind {
            packet::READ => {
                let offset = fields.wide()?;
                let mut data = vec![0; DATA_BYTES_MAX.min(fields.number()? as usize)];
                return Ok(match pread(file, &mut data[..], offset)? {
                    0 => SftpReply::end_of_file(id),
                    count => SftpReply::new(packet::DATA, id).bytes(&data[..count]),
                });
            }
            packet::WRITE => {
                let (mut offset, mut data) = (fields.wide()?, fields.bytes()?);
                while !data.is_empty() {
                    let count = Some(pwrite(&*file, data, offset)?).filter(|count| *count > 0).ok_or(Errno::IO)?;
                    (offset, data) = (offset + count as u64, &data[count..]);
                }
            }
            packet::FSTAT => return attributes(inside, id, file),
            packet::FSETSTAT => inside.change(file, fields.changes()?)?,
            packet::READDIR => return list(inside, id, file, entries.as_mut().ok_or(Errno::NOTDIR)?),
            _ => fsync(file)?,
        }
        Ok(SftpReply::done(id))
    }
}

/// The handle of a request about an open file, and the fields after it.
fn handle_of(request: &[u8]) -> Option<(&[u8], RequestFields<'_>)> {
    let mut fields = RequestFields(&request[5..]);
    let has_handle = match request[0] {
        packet::CLOSE | packet::READ | packet::WRITE | packet::FSTAT | packet::FSETSTAT | packet::READDIR => true,
        packet::EXTENDED => fields.bytes() == Ok(SYNC),
        _ => false,
    };
    Some((has_handle.then(|| fields.bytes())?.ok()?, fields))
}

fn by_path(inside: &Inside, (kind, id): (u8, u32), mut fields: RequestFields<'_>) -> Result<SftpReply> {
    match kind {
        packet::STAT => return attributes(inside, id, &inside.locate(fields.path()?, OFlags::empty())?),
        packet::LSTAT => return attributes(inside, id, &inside.locate(fields.path()?, OFlags::NOFOLLOW)?),
        packet::REALPATH => return Ok(SftpReply::name(id, absolute(fields.path()?).as_os_str().as_bytes())),
        packet::READLINK => {
            let target = readlinkat(inside.locate(fields.path()?, OFlags::NOFOLLOW)?, "", Vec::new())?;
            return Ok(SftpReply::name(id, target.as_bytes()));
        }
        packet::SETSTAT => {
            let path = fields.path()?;
            inside.refuse_hidden(path)?;
            inside.change(&inside.locate(path, OFlags::empty())?, fields.changes()?)?;
        }
        packet::REMOVE => inside.remove(fields.path()?)?,
        packet::MKDIR => inside.new_directory(fields.path()?, fields.changes()?.mode)?,
        packet::RMDIR => inside.remove_directory(fields.path()?)?,
        packet::RENAME => inside.rename(fields.path()?, fields.path()?)?,
        // All clients follow OpenSSH, which has the two paths the other way round than the draft.
        packet::SYMLINK => inside.new_symlink(fields.path()?, fields.path()?)?,
        _ => return Err(Errno::NOTSUP),
    }
    Ok(SftpReply::done(id))
}

fn extended(inside: &Inside, id: u32, name: &[u8], mut fields: RequestFields<'_>) -> Result<SftpReply> {
    match name {
        RENAME => inside.rename(fields.path()?, fields.path()?).map(|()| SftpReply::done(id)),
        HARD_LINK => inside.new_hard_link(fields.path()?, fields.path()?).map(|()| SftpReply::done(id)),
        FILE_SYSTEM => {
            let it = fstatvfs(inside.locate(fields.path()?, OFlags::empty())?)?;
            let blocks = [it.f_bsize, it.f_frsize, it.f_blocks, it.f_bfree, it.f_bavail];
            // The protocol has the flags for read-only and for nosuid.
            let others = [it.f_files, it.f_ffree, it.f_favail, it.f_fsid, it.f_flag.bits() & 3, it.f_namemax];
            Ok(blocks.into_iter().chain(others).fold(SftpReply::new(packet::EXTENDED_REPLY, id), SftpReply::wide))
        }
        _ => Err(Errno::NOTSUP),
    }
}

fn attributes(inside: &Inside, id: u32, file: &OwnedFd) -> Result<SftpReply> {
    let stat = fstat(file)?;
    Ok(SftpReply::new(packet::ATTRS, id).attributes(&stat, inside.attributes(&stat)))
}

/// The next entries of a directory. `..` is left out: that of the root is not the container's.
fn list(inside: &Inside, id: u32, directory: &OwnedFd, entries: &mut Dir) -> Result<SftpReply> {
    let mut found = Vec::new();
    while found.len() < ENTRIES_MAX
        && let Some(entry) = entries.next().transpose()?
    {
        let name = entry.file_name();
        match (name != c"." && name != c"..").then(|| statat(directory, name, AtFlags::SYMLINK_NOFOLLOW)) {
            None | Some(Err(Errno::NOENT)) => {}
            Some(stat) => found.push((name.to_owned(), stat?)),
        }
    }
    if found.is_empty() {
        return Ok(SftpReply::end_of_file(id));
    }
    let reply = SftpReply::new(packet::NAME, id).number(clamped(found.len()));
    Ok(found.iter().fold(reply, |reply, (name, stat)| reply.entry(name.as_bytes(), stat, inside.attributes(stat))))
}

fn open_flags(requested: u32) -> OFlags {
    let access = [OFlags::RDONLY, OFlags::RDONLY, OFlags::WRONLY, OFlags::RDWR][requested as usize & 3];
    let others = [(4, OFlags::APPEND), (8, OFlags::CREATE), (16, OFlags::TRUNC), (32, OFlags::EXCL)];
    others.into_iter().filter(|(bit, _)| requested & bit != 0).fold(access, |all, (_, flag)| all | flag)
}

/// A path from the root, without `.` and `..`. As in LXD, links stay in it.
fn absolute(path: &Path) -> PathBuf {
    let mut absolute = PathBuf::from("/");
    for part in path.components() {
        match part {
            Component::Normal(name) => absolute.push(name),
            Component::ParentDir => drop(absolute.pop()),
            Component::RootDir | Component::CurDir | Component::Prefix(_) => {}
        }
    }
    absolute
}
