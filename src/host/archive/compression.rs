//! What a file is, by its first bytes: a name says nothing.

use std::io::{BufRead, BufReader, Read};

use bzip2::bufread::MultiBzDecoder;
use flate2::bufread::MultiGzDecoder;
use lzma_rust2::XzReader;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

use super::{ArchiveError, Entries};

/// What a file of an image is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FileFormat {
    /// A tar archive, packed in this way.
    Tar(Compression),
    /// A squashfs file system.
    Squashfs,
}

/// How an archive is packed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compression {
    /// Not at all.
    None,
    /// gzip.
    Gzip,
    /// bzip2.
    Bzip2,
    /// xz.
    Xz,
    /// Zstandard.
    Zstd,
}

/// So much memory an archive may ask for when it is unpacked: what `xz -9` and `zstd --ultra -22` need, and a little more.
const MEMORY_MAX: u64 = 128 << 20;

/// So many bytes are enough to tell what a file is.
const HEAD: usize = 512;

/// What a file is; `None` for what is no image.
///
/// # Errors
/// When it cannot be read.
pub fn form(file: &mut impl Read) -> std::io::Result<Option<FileFormat>> {
    let mut head = Vec::with_capacity(HEAD);
    file.take(HEAD as u64).read_to_end(&mut head)?;
    let begins: [(&[u8], FileFormat); 5] = [
        (&[0x1f, 0x8b], FileFormat::Tar(Compression::Gzip)),
        (b"BZh", FileFormat::Tar(Compression::Bzip2)),
        (&[0xfd, b'7', b'z', b'X', b'Z', 0], FileFormat::Tar(Compression::Xz)),
        (&[0x28, 0xb5, 0x2f, 0xfd], FileFormat::Tar(Compression::Zstd)),
        (b"hsqs", FileFormat::Squashfs),
    ];
    let is_tar = head.get(257..262) == Some(b"ustar");
    let known = begins.into_iter().find(|(begin, _)| head.starts_with(begin)).map(|(_, form)| form);
    Ok(known.or(is_tar.then_some(FileFormat::Tar(Compression::None))))
}

/// The entries of an archive that is read as it comes, however it is packed.
///
/// # Errors
/// When it is no tar archive.
pub fn open(mut archive: impl Read + 'static) -> Result<Entries<Box<dyn Read>>, ArchiveError> {
    let mut head = Vec::with_capacity(HEAD);
    archive.by_ref().take(HEAD as u64).read_to_end(&mut head)?;
    let form =
        form(&mut head.as_slice())?.ok_or_else(|| ArchiveError::refused("it is not an archive in a known format"))?;
    form.entries(std::io::Cursor::new(head).chain(archive))
}

impl Compression {
    /// The entries of an archive that is packed in this way.
    fn entries(self, archive: impl Read + 'static) -> Entries<Box<dyn Read>> {
        let archive = BufReader::with_capacity(1 << 17, archive);
        Entries::new(match self {
            Self::None => Box::new(archive) as Box<dyn Read>,
            Self::Gzip => Box::new(MultiGzDecoder::new(archive)),
            Self::Bzip2 => Box::new(MultiBzDecoder::new(archive)),
            Self::Xz => Box::new(XzReader::new_mem_limit(archive, true, u32::try_from(MEMORY_MAX >> 10).unwrap_or(0))),
            Self::Zstd => Box::new(ZstdReader::new(archive)),
        })
    }
}

/// All frames of a Zstandard file, one after the other: some programs write many.
struct ZstdReader<R> {
    packed: R,
    decoder: FrameDecoder,
    is_begun: bool,
}

impl<R: BufRead> ZstdReader<R> {
    fn new(packed: R) -> Self {
        let mut decoder = FrameDecoder::new();
        decoder.set_max_window_size(MEMORY_MAX);
        Self { packed, decoder, is_begun: false }
    }

    /// Goes on to the next frame; false at the end of the file.
    fn begin(&mut self) -> std::io::Result<bool> {
        while !self.packed.fill_buf()?.is_empty() {
            match self.decoder.reset(&mut self.packed) {
                Ok(()) => {
                    self.is_begun = true;
                    return Ok(true);
                }
                Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame { length, .. })) => {
                    std::io::copy(&mut (&mut self.packed).take(length.into()), &mut std::io::sink())?;
                }
                Err(cause) => return Err(std::io::Error::other(cause)),
            }
        }
        Ok(false)
    }
}

impl<R: BufRead> Read for ZstdReader<R> {
    fn read(&mut self, into: &mut [u8]) -> std::io::Result<usize> {
        while !self.is_begun || self.decoder.can_collect() == 0 {
            if self.is_begun && !self.decoder.is_finished() {
                let one = BlockDecodingStrategy::UptoBlocks(1);
                self.decoder.decode_blocks(&mut self.packed, one).map_err(std::io::Error::other)?;
            } else if !self.begin()? {
                return Ok(0);
            }
        }
        self.decoder.read(into)
    }
}

impl FileFormat {
    /// How the names of such files end.
    pub fn extension(self) -> &'static str {
        match self {
            Self::Tar(Compression::None) => ".tar",
            Self::Tar(Compression::Gzip) => ".tar.gz",
            Self::Tar(Compression::Bzip2) => ".tar.bz2",
            Self::Tar(Compression::Xz) => ".tar.xz",
            Self::Tar(Compression::Zstd) => ".tar.zst",
            Self::Squashfs => ".squashfs",
        }
    }

    /// The entries of a tar archive.
    ///
    /// # Errors
    /// For anything else.
    pub fn entries(self, archive: impl Read + 'static) -> Result<Entries<Box<dyn Read>>, ArchiveError> {
        match self {
            Self::Tar(compression) => Ok(compression.entries(archive)),
            Self::Squashfs => Err(ArchiveError::refused("it is a squashfs file system where a tar archive should be")),
        }
    }
}
