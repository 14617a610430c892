//! Writes tar archives as GNU tar and [`Entries`](super::Entries) read them.

use std::io::{self, Read, Write};
use std::path::Path;

use bzip2::write::BzEncoder;
use flate2::write::GzEncoder;
use tar::{EntryType, GnuExtSparseHeader, GnuSparseHeader, Header};

use super::sparse::DataExtent;
use super::{ArchiveEntry, EntryKind};

const BLOCK: usize = 512;

/// How an archive is compressed when it is written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Compressor {
    /// Not at all.
    #[default]
    None,
    /// gzip.
    Gzip,
    /// bzip2.
    Bzip2,
}

impl Compressor {
    /// The compressor of this name. LXD runs the name as a command; here it is only compared.
    pub fn named(name: &str) -> Option<Self> {
        match name {
            "none" => Some(Self::None),
            "gzip" => Some(Self::Gzip),
            "bzip2" => Some(Self::Bzip2),
            _ => None,
        }
    }
}

enum Encoder<W: Write> {
    None(W),
    Gzip(GzEncoder<W>),
    Bzip2(BzEncoder<W>),
}

/// An archive that is being written. Without [`finish`](Self::finish) it has no end, and readers see that it is not whole.
pub struct Writer<W: Write>(Encoder<W>);

impl<W: Write> Writer<W> {
    /// An empty archive.
    pub fn new(into: W, compressor: Compressor) -> Self {
        Self(match compressor {
            Compressor::None => Encoder::None(into),
            Compressor::Gzip => Encoder::Gzip(GzEncoder::new(into, flate2::Compression::default())),
            Compressor::Bzip2 => Encoder::Bzip2(BzEncoder::new(into, bzip2::Compression::default())),
        })
    }

    /// Begins an entry. For a file, the [`content`](Self::content) of each of its parts follows. A device is written as a
    /// whiteout, which is the only one that a container can make.
    ///
    /// # Errors
    /// When it cannot be written, as for all methods.
    pub fn begin(&mut self, entry: &ArchiveEntry) -> io::Result<()> {
        let mut header = header_of(entry)?;
        let mut records = Vec::new();
        set_name(&mut header.as_old_mut().name, "path", &entry.path, &mut records);
        if let EntryKind::Symlink(to) | EntryKind::Hardlink(to) = &entry.kind {
            set_name(&mut header.as_old_mut().linkname, "linkpath", to, &mut records);
        }
        for (name, value) in &entry.attributes {
            records.extend(record(&format!("SCHILY.xattr.{name}"), value));
        }
        self.describe(&records)?;
        let more = match &entry.kind {
            EntryKind::File { size, parts } => set_parts(&mut header, *size, parts),
            _ => Vec::new(),
        };
        header.set_cksum();
        self.out().write_all(header.as_bytes())?;
        more.iter().try_for_each(|block| self.out().write_all(block.as_bytes()))
    }

    /// Writes one part of a file; all but the last are whole blocks. What has shrunk meanwhile is filled with zeros.
    #[expect(clippy::missing_errors_doc, reason = "see `begin`")]
    pub fn content(&mut self, from: impl Read, length: u64) -> io::Result<()> {
        let filled = from.take(length).chain(io::repeat(0));
        io::copy(&mut filled.take(length.next_multiple_of(BLOCK as u64)), self.out()).map(drop)
    }

    /// Adds a file of root with this text.
    #[expect(clippy::missing_errors_doc, reason = "see `begin`")]
    pub fn text(&mut self, path: &Path, text: &str) -> io::Result<()> {
        let size = text.len() as u64;
        self.begin(&ArchiveEntry::of_root(path, EntryKind::File { size, parts: vec![(0, size)] }, 0o644))?;
        self.content(text.as_bytes(), size)
    }

    /// Writes the end of the archive.
    #[expect(clippy::missing_errors_doc, reason = "see `begin`")]
    pub fn finish(mut self) -> io::Result<W> {
        self.out().write_all(&[0; 2 * BLOCK])?;
        let mut into = match self.0 {
            Encoder::None(into) => into,
            Encoder::Gzip(encoder) => encoder.finish()?,
            Encoder::Bzip2(encoder) => encoder.finish()?,
        };
        into.flush().map(|()| into)
    }

    fn describe(&mut self, records: &[u8]) -> io::Result<()> {
        if records.is_empty() {
            return Ok(());
        }
        let mut header = Header::new_ustar();
        header.set_path("PaxHeader")?;
        header.set_entry_type(EntryType::XHeader);
        header.set_size(records.len() as u64);
        header.set_cksum();
        self.out().write_all(header.as_bytes())?;
        self.content(records, records.len() as u64)
    }

    fn out(&mut self) -> &mut dyn Write {
        match &mut self.0 {
            Encoder::None(into) => into,
            Encoder::Gzip(encoder) => encoder,
            Encoder::Bzip2(encoder) => encoder,
        }
    }
}

impl ArchiveEntry {
    /// An entry that belongs to root and has no time.
    pub fn of_root(path: &Path, kind: EntryKind, mode: u32) -> Self {
        Self { path: path.to_owned(), kind, uid: 0, gid: 0, mode, modified: 0, attributes: Vec::new() }
    }
}

fn header_of(entry: &ArchiveEntry) -> io::Result<Header> {
    let kind = match &entry.kind {
        EntryKind::File { size, parts } if parts[..] == [(0, *size)] => EntryType::Regular,
        EntryKind::File { .. } => EntryType::GNUSparse,
        EntryKind::Directory => EntryType::Directory,
        EntryKind::Symlink(_) => EntryType::Symlink,
        EntryKind::Hardlink(_) => EntryType::Link,
        EntryKind::Fifo => EntryType::Fifo,
        EntryKind::Device => EntryType::Char,
    };
    let mut header = if kind == EntryType::GNUSparse { Header::new_gnu() } else { Header::new_ustar() };
    header.set_entry_type(kind);
    header.set_size(0);
    header.set_mode(entry.mode);
    header.set_uid(entry.uid.into());
    header.set_gid(entry.gid.into());
    header.set_mtime(entry.modified.try_into().unwrap_or(0));
    header.set_device_major(0)?;
    header.set_device_minor(0)?;
    Ok(header)
}

/// Puts a name into its field, and into a record where it does not fit.
fn set_name(field: &mut [u8], key: &str, name: &Path, records: &mut Vec<u8>) {
    let name = name.as_os_str().as_encoded_bytes();
    field.iter_mut().zip(name).for_each(|(to, from)| *to = *from);
    if name.len() > field.len() {
        records.extend(record(key, name));
    }
}

/// A record of pax(1). Its length counts its own digits.
fn record(key: &str, value: &[u8]) -> Vec<u8> {
    let rest = key.len() + value.len() + " =\n".len();
    let length = rest + (rest + rest.to_string().len()).to_string().len();
    [format!("{length} {key}=").as_bytes(), value, b"\n"].concat()
}

/// Lists the parts of a file in its header. Returns the blocks with those that do not fit.
fn set_parts(header: &mut Header, size: u64, parts: &[DataExtent]) -> Vec<GnuExtSparseHeader> {
    header.set_size(parts.iter().map(|(_, length)| length).sum());
    let Some(gnu) = header.as_gnu_mut() else { return Vec::new() };
    // GNU tar gives a file its size when it meets an empty part.
    let mut left = parts.iter().copied().chain([(size, 0)]).peekable();
    let mut fill = |slots: &mut [GnuSparseHeader]| {
        for (slot, (from, length)) in slots.iter_mut().zip(&mut left) {
            slot.set_offset(from);
            slot.set_length(length);
        }
        left.peek().is_some()
    };
    let mut has_more = fill(&mut gnu.sparse);
    gnu.set_is_extended(has_more);
    gnu.set_real_size(size);
    let mut blocks = Vec::new();
    while has_more {
        let mut block = GnuExtSparseHeader::new();
        has_more = fill(&mut block.sparse);
        block.set_is_extended(has_more);
        blocks.push(block);
    }
    blocks
}
