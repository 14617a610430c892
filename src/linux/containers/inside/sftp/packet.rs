//! The packets of SFTP version 3 (draft-ietf-secsh-filexfer-02). Pure.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use rustix::fs::{FileType, Stat};
use rustix::io::{Errno, Result};

use crate::containers::inside::unmounted_disks::{UNMOUNTED, UNMOUNTED_CAUSE};
use seedbed_host::FileAttributes;

/// The most data in one packet, and the largest packet.
pub const DATA_BYTES_MAX: usize = 255 << 10;
pub const PACKET_BYTES_MAX: usize = 256 << 10;

pub const INIT: u8 = 1;
const VERSION: u8 = 2;
pub const OPEN: u8 = 3;
pub const CLOSE: u8 = 4;
pub const READ: u8 = 5;
pub const WRITE: u8 = 6;
pub const LSTAT: u8 = 7;
pub const FSTAT: u8 = 8;
pub const SETSTAT: u8 = 9;
pub const FSETSTAT: u8 = 10;
pub const OPENDIR: u8 = 11;
pub const READDIR: u8 = 12;
pub const REMOVE: u8 = 13;
pub const MKDIR: u8 = 14;
pub const RMDIR: u8 = 15;
pub const REALPATH: u8 = 16;
pub const STAT: u8 = 17;
pub const RENAME: u8 = 18;
pub const READLINK: u8 = 19;
pub const SYMLINK: u8 = 20;
const STATUS: u8 = 101;
pub const HANDLE: u8 = 102;
pub const DATA: u8 = 103;
pub const NAME: u8 = 104;
pub const ATTRS: u8 = 105;
pub const EXTENDED: u8 = 200;
pub const EXTENDED_REPLY: u8 = 201;

/// The flags of the attributes that are present.
const HAS_SIZE: u32 = 1;
const HAS_OWNER: u32 = 2;
const HAS_MODE: u32 = 4;
const HAS_TIMES: u32 = 8;

/// The fields of a request that have not been read.
pub struct RequestFields<'a>(pub &'a [u8]);

/// The attributes that a request gives to a file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AttributeChanges {
    pub size: Option<u64>,
    /// The user and the group.
    pub owner: Option<(u32, u32)>,
    pub mode: Option<u32>,
    /// The last access and the last change, in seconds since 1970.
    pub times: Option<(u32, u32)>,
}

/// A reply that is being written.
pub struct SftpReply(Vec<u8>);

impl<'a> RequestFields<'a> {
    fn take(&mut self, count: usize) -> Result<&'a [u8]> {
        self.0.split_off(..count).ok_or(Errno::BADMSG)
    }

    pub fn number(&mut self) -> Result<u32> {
        self.take(4)?.try_into().map(u32::from_be_bytes).map_err(|_| Errno::BADMSG)
    }

    pub fn wide(&mut self) -> Result<u64> {
        Ok(u64::from(self.number()?) << 32 | u64::from(self.number()?))
    }

    pub fn bytes(&mut self) -> Result<&'a [u8]> {
        let count = self.number()?;
        self.take(count as usize)
    }

    /// A path, which need not be UTF-8.
    pub fn path(&mut self) -> Result<&'a Path> {
        self.bytes().map(|bytes| Path::new(OsStr::from_bytes(bytes)))
    }

    /// Attributes are the last field, so the extended ones at their end need not be read.
    pub fn changes(&mut self) -> Result<AttributeChanges> {
        let flags = self.number()?;
        let has = |flag: u32| flags & flag != 0;
        Ok(AttributeChanges {
            size: has(HAS_SIZE).then(|| self.wide()).transpose()?,
            owner: has(HAS_OWNER).then(|| self.pair()).transpose()?,
            mode: has(HAS_MODE).then(|| self.number()).transpose()?,
            times: has(HAS_TIMES).then(|| self.pair()).transpose()?,
        })
    }

    fn pair(&mut self) -> Result<(u32, u32)> {
        Ok((self.number()?, self.number()?))
    }
}

impl SftpReply {
    /// The reply of a type to the request with this number.
    pub fn new(kind: u8, id: u32) -> Self {
        Self(vec![0, 0, 0, 0, kind]).number(id)
    }

    /// The first reply, with extensions and their versions.
    pub fn version(extensions: &[(&[u8], &[u8])]) -> Self {
        extensions.iter().fold(Self::new(VERSION, 3), |reply, (name, version)| reply.bytes(name).bytes(version))
    }

    pub fn done(id: u32) -> Self {
        Self::status(id, 0, "done")
    }

    pub fn end_of_file(id: u32) -> Self {
        Self::status(id, 1, "end of file")
    }

    pub fn failure(id: u32, text: &str) -> Self {
        Self::status(id, 4, text)
    }

    pub fn error(id: u32, cause: Errno) -> Self {
        let code = match cause {
            Errno::NXIO => return Self::failure(id, "it is a device, a pipe, a socket or a file of the kernel"),
            UNMOUNTED => return Self::failure(id, UNMOUNTED_CAUSE),
            Errno::NOENT | Errno::NOTDIR => 2,
            Errno::ACCESS | Errno::PERM => 3,
            Errno::BADMSG => 5,
            Errno::NOTSUP => 8,
            _ => 4,
        };
        Self::status(id, code, &cause.to_string())
    }

    /// One name without attributes.
    pub fn name(id: u32, name: &[u8]) -> Self {
        Self::new(NAME, id).number(1).bytes(name).bytes(name).number(0)
    }

    fn status(id: u32, code: u32, text: &str) -> Self {
        Self::new(STATUS, id).number(code).bytes(text.as_bytes()).bytes(b"en")
    }

    pub fn number(mut self, number: u32) -> Self {
        self.0.extend(number.to_be_bytes());
        self
    }

    pub fn wide(mut self, number: u64) -> Self {
        self.0.extend(number.to_be_bytes());
        self
    }

    pub fn bytes(self, bytes: &[u8]) -> Self {
        let mut reply = self.number(clamped(bytes.len()));
        reply.0.extend(bytes);
        reply
    }

    /// The attributes of a file, whose owner is the one that the container sees.
    pub fn attributes(self, stat: &Stat, own: FileAttributes) -> Self {
        let reply = self.number(HAS_SIZE | HAS_OWNER | HAS_MODE | HAS_TIMES).wide(stat.st_size.unsigned_abs());
        let numbers = [own.uid, own.gid, stat.st_mode, clamped(stat.st_atime.max(0)), clamped(stat.st_mtime.max(0))];
        numbers.into_iter().fold(reply, Self::number)
    }

    /// An entry of a directory: its name, its line as `ls -l` has it, and its attributes.
    pub fn entry(self, name: &[u8], stat: &Stat, own: FileAttributes) -> Self {
        let FileAttributes { uid, gid, modified, .. } = own;
        let time = jiff::Timestamp::from_second(modified).unwrap_or_default().strftime("%b %e %Y");
        let line =
            format!("{} {:>4} {uid:<8} {gid:<8} {:>8} {time} ", mode_text(stat.st_mode), stat.st_nlink, stat.st_size);
        self.bytes(name).bytes(&[line.as_bytes(), name].concat()).attributes(stat, own)
    }

    /// The packet, with its length before it.
    pub fn finish(mut self) -> Vec<u8> {
        let length = clamped(self.0.len() - 4);
        self.0[..4].copy_from_slice(&length.to_be_bytes());
        self.0
    }
}

/// A number as a field has it.
pub fn clamped(number: impl TryInto<u32>) -> u32 {
    number.try_into().unwrap_or(u32::MAX)
}

fn mode_text(mode: u32) -> String {
    let kind = match FileType::from_raw_mode(mode) {
        FileType::Directory => 'd',
        FileType::Symlink => 'l',
        FileType::Fifo => 'p',
        FileType::Socket => 's',
        FileType::CharacterDevice => 'c',
        FileType::BlockDevice => 'b',
        FileType::RegularFile | FileType::Unknown => '-',
    };
    let mut text = String::from(kind);
    for (shift, special, letters) in [(6, 0o4000, ['S', 's']), (3, 0o2000, ['S', 's']), (0, 0o1000, ['T', 't'])] {
        let has = |bit: u32| usize::from(mode >> shift & bit != 0);
        let last = if mode & special == 0 { ['-', 'x'] } else { letters };
        text.extend([['-', 'r'][has(4)], ['-', 'w'][has(2)], last[has(1)]]);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn attributes_have_only_the_fields_that_their_flags_name_and_may_not_break_off() {
        let whole = [0, 0, 0, 6, 0, 0, 0, 7, 0, 0, 0, 8, 0, 0, 1, 0xa4];
        let expected = AttributeChanges { owner: Some((7, 8)), mode: Some(0o644), ..AttributeChanges::default() };
        assert_eq!(RequestFields(&whole).changes(), Ok(expected));
        for length in 0..whole.len() {
            assert_eq!(RequestFields(&whole[..length]).changes(), Err(Errno::BADMSG), "{length}");
        }
        assert_eq!(RequestFields(&[0xff; 9]).bytes(), Err(Errno::BADMSG));
    }

    #[test]
    fn modes_are_written_as_ls_writes_them() {
        assert_eq!([0o104_750, 0o041_777, 0o102_644].map(mode_text), ["-rwsr-x---", "drwxrwxrwt", "-rw-r-Sr--"]);
    }
}
