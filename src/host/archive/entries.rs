//! The entries of a tar archive, one after the other. Headers are decoded by the crate `tar`; how much of them there may be,
//! and what of it counts, is decided here.

use std::io::Read;
use std::path::{Component, Path, PathBuf};

use tar::Header;

use super::pax::About;
use super::sparse::{self, DataExtent, SparseRecords};
use super::{ArchiveError, shown};

const BLOCK: u64 = 512;

/// Names and attributes of one entry are shorter: a header of gigabytes would fill the memory.
const HEADER_MAX: u64 = 1 << 20;

/// So many headers may describe one entry.
const HEADERS_MAX: usize = 16;

/// An archive, read entry by entry. What an entry holds is read from here, before the next one.
pub struct Entries<R> {
    archive: R,
    /// What is left of the present entry's bytes, and of what fills its last block.
    left: u64,
    fill: u64,
    is_whiteout: bool,
}

/// An entry of an archive.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchiveEntry {
    /// Its path: relative, and without steps upwards. Empty for the root itself.
    pub path: PathBuf,
    /// What it is.
    pub kind: EntryKind,
    /// The number of its owner.
    pub uid: u32,
    /// The number of its group.
    pub gid: u32,
    /// The lower 12 bits of its mode.
    pub mode: u32,
    /// When it was changed, in seconds since 1970.
    pub modified: i64,
    /// Its extended attributes.
    pub attributes: Vec<(String, Vec<u8>)>,
}

/// What an entry is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// A file of this size, in bytes. Where it has holes, only these parts of it stand in the archive.
    File {
        /// The size.
        size: u64,
        /// What is not a hole.
        parts: Vec<DataExtent>,
    },
    /// A directory.
    Directory,
    /// A link to this path, whatever stands there.
    Symlink(PathBuf),
    /// Another name of the file at this path of the archive.
    Hardlink(PathBuf),
    /// A named pipe.
    Fifo,
    /// A device.
    Device,
}

impl<R: Read> Entries<R> {
    /// The entries of an archive that is not packed.
    pub fn new(archive: R) -> Self {
        Self { archive, left: 0, fill: 0, is_whiteout: false }
    }

    /// The same archive, of which no more than so many bytes are unpacked: what is skipped takes time, too.
    pub fn up_to(self, bytes: u64) -> Entries<std::io::Take<R>> {
        Entries { archive: self.archive.take(bytes), left: self.left, fill: self.fill, is_whiteout: self.is_whiteout }
    }

    /// The next entry; `None` at the end.
    ///
    /// # Errors
    /// When the archive cannot be read, and when it has what no image has to have: paths that lead out, endless headers.
    pub fn next_entry(&mut self) -> Result<Option<ArchiveEntry>, ArchiveError> {
        let mut about = About::default();
        for turn in 0..HEADERS_MAX {
            self.skip()?;
            let Some(header) = self.header()? else {
                return if turn == 0 {
                    Ok(None)
                } else {
                    Err(ArchiveError::refused("it ends in the middle of an entry"))
                };
            };
            match header.entry_type().as_byte() {
                b'L' => about.path = Some(self.text(&header)?),
                b'K' => about.link = Some(self.text(&header)?),
                b'x' => about.read(&self.bytes(&header)?)?,
                b'g' => drop(self.bytes(&header)?),
                _ => return self.entry(&header, about).map(Some),
            }
        }
        Err(ArchiveError::refused(format!("more than {HEADERS_MAX} headers describe one file")))
    }

    /// Whether the present entry is the device 0:0, with which overlay file systems mark what was deleted.
    pub fn is_whiteout(&self) -> bool {
        self.is_whiteout
    }

    /// Reads what follows the last entry: the mark of the end, and the checksum of the compression.
    ///
    /// # Errors
    /// When the archive was cut off between two entries, or is damaged.
    pub fn finish(mut self) -> Result<(), ArchiveError> {
        match std::io::copy(&mut self.archive, &mut std::io::sink())? {
            BLOCK.. => Ok(()),
            _ => Err(ArchiveError::refused("its end is missing")),
        }
    }

    fn skip(&mut self) -> Result<(), ArchiveError> {
        let rest = self.left.saturating_add(self.fill);
        let skipped = std::io::copy(&mut (&mut self.archive).take(rest), &mut std::io::sink())?;
        (self.left, self.fill) = (0, 0);
        if skipped == rest { Ok(()) } else { Err(std::io::Error::from(std::io::ErrorKind::UnexpectedEof).into()) }
    }

    fn header(&mut self) -> Result<Option<Header>, ArchiveError> {
        let mut header = Header::new_old();
        let mut head = Vec::with_capacity(BLOCK as usize);
        (&mut self.archive).take(BLOCK).read_to_end(&mut head)?;
        if head.iter().all(|byte| *byte == 0) {
            return Ok(None);
        }
        let whole = head.try_into().map_err(|_| ArchiveError::refused("it ends in the middle of a header"))?;
        *header.as_mut_bytes() = whole;
        if has_its_sum(&header)? {
            Ok(Some(header))
        } else {
            Err(ArchiveError::refused("a header has a wrong checksum"))
        }
    }

    /// The bytes of an entry that describes another one.
    fn bytes(&mut self, header: &Header) -> Result<Vec<u8>, ArchiveError> {
        let size = header.entry_size()?;
        if size > HEADER_MAX {
            return Err(ArchiveError::refused(format!("it has a header of {size} bytes")));
        }
        self.begin(size);
        let mut bytes = vec![0; usize::try_from(size).unwrap_or(0)];
        self.read_exact(&mut bytes)?;
        Ok(bytes)
    }

    fn text(&mut self, header: &Header) -> Result<Vec<u8>, ArchiveError> {
        let mut text = self.bytes(header)?;
        text.truncate(text.iter().position(|byte| *byte == 0).unwrap_or(text.len()));
        Ok(text)
    }

    fn begin(&mut self, size: u64) {
        (self.left, self.fill) = (size, (BLOCK - size % BLOCK) % BLOCK);
    }

    fn entry(&mut self, header: &Header, mut about: About) -> Result<ArchiveEntry, ArchiveError> {
        let real_path = about.sparse.as_mut().and_then(|sparse| sparse.path.take());
        let path = real_path.or(about.path).unwrap_or_else(|| header.path_bytes().into_owned());
        let size = match about.size {
            Some(size) => size,
            None => header.entry_size()?,
        };
        // What is another name of a file has nothing of its own, whatever its header says.
        self.begin(if header.entry_type().is_hard_link() { 0 } else { size });
        let kind = match header.entry_type().as_byte() {
            // Before 1988, directories were files whose names end in a slash.
            b'0' | 0 | b'7' if path.ends_with(b"/") => EntryKind::Directory,
            b'0' | 0 | b'7' | b'S' => self.file(header, about.sparse)?,
            b'1' => EntryKind::Hardlink(inner(&link(header, about.link))?),
            b'2' => EntryKind::Symlink(path_of(&link(header, about.link))),
            b'3' | b'4' => EntryKind::Device,
            b'5' => EntryKind::Directory,
            b'6' => EntryKind::Fifo,
            other => {
                let what = char::from(other).escape_debug();
                return Err(ArchiveError::refused(format!("`{}` is of the unknown type `{what}`", shown(&path))));
            }
        };
        self.is_whiteout = header.entry_type().is_character_special()
            && matches!((header.device_major(), header.device_minor()), (Ok(Some(0)), Ok(Some(0))));
        let number = |id: u64| u32::try_from(id).map_err(|_| ArchiveError::refused(format!("a user has the ID {id}")));
        Ok(ArchiveEntry {
            path: inner(&path)?,
            kind,
            uid: number(about.uid.map_or_else(|| header.uid(), Ok)?)?,
            gid: number(about.gid.map_or_else(|| header.gid(), Ok)?)?,
            mode: header.mode()? & 0o7777,
            modified: about.modified.map_or_else(|| header.mtime().map(|time| time.try_into().unwrap_or(0)), Ok)?,
            attributes: about.attributes,
        })
    }

    /// The file that the present entry is. After its map of holes, only its data is left to read.
    fn file(&mut self, header: &Header, records: Option<SparseRecords>) -> Result<EntryKind, ArchiveError> {
        let (parts, size) = match records {
            _ if header.entry_type().is_gnu_sparse() => sparse::parts(header, &mut self.archive)?,
            Some(records) => records.parts(self)?,
            None => (vec![(0, self.left)], self.left),
        };
        sparse::check_length(&parts, self.left)?;
        Ok(EntryKind::File { size, parts })
    }
}

/// Reads what the present entry holds.
impl<R: Read> Read for Entries<R> {
    fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
        let count = (&mut self.archive).take(self.left).read(into)?;
        if count == 0 && self.left > 0 && !into.is_empty() {
            return Err(std::io::ErrorKind::UnexpectedEof.into());
        }
        self.left -= count as u64;
        Ok(count)
    }
}

// Some old programs took bytes for signed numbers when they summed them up.
fn has_its_sum(header: &Header) -> Result<bool, ArchiveError> {
    let wanted = i64::from(header.cksum()?);
    let bytes = header.as_bytes().iter().enumerate();
    let counted = bytes.map(|(at, byte)| if (148..156).contains(&at) { b' ' } else { *byte });
    let (plain, signed) =
        counted.fold((0, 0), |(plain, signed), byte| (plain + i64::from(byte), signed + i64::from(byte.cast_signed())));
    Ok(wanted == plain || wanted == signed)
}

fn link(header: &Header, long: Option<Vec<u8>>) -> Vec<u8> {
    long.unwrap_or_else(|| header.link_name_bytes().unwrap_or_default().into_owned())
}

/// A path of the archive, which must not lead out of it. As for `tar`, a leading slash is the top of the archive.
fn inner(path: &[u8]) -> Result<PathBuf, ArchiveError> {
    let mut inner = PathBuf::new();
    for part in path_of(path).components() {
        match part {
            Component::Normal(name) => inner.push(name),
            Component::RootDir | Component::CurDir => {}
            Component::ParentDir | Component::Prefix(_) => {
                return Err(ArchiveError::refused(format!("the path `{}` leads out of it", shown(path))));
            }
        }
    }
    if path.contains(&0) { Err(ArchiveError::refused("a path contains a NUL byte")) } else { Ok(inner) }
}

fn path_of(bytes: &[u8]) -> PathBuf {
    use std::os::unix::ffi::OsStrExt;
    Path::new(std::ffi::OsStr::from_bytes(bytes)).to_owned()
}

#[cfg(test)]
mod tests;
