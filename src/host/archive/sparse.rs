//! Files with holes, as GNU tar writes them: only what is not a hole stands in the archive.

use std::io::Read;

use tar::{GnuExtSparseHeader, GnuSparseHeader, Header};

use super::ArchiveError;

/// A part of a file that is not a hole: where it begins, and its length in bytes.
pub type DataExtent = (u64, u64);

/// Files have fewer parts; lists of parts would fill the memory.
pub const PARTS_MAX: usize = 100_000;

/// The parts of a sparse file and its size. More of them may stand in blocks after the header, which are read here.
pub fn parts(header: &Header, archive: &mut impl Read) -> Result<(Vec<DataExtent>, u64), ArchiveError> {
    let gnu = header.as_gnu().ok_or_else(|| ArchiveError::refused("it has a file with holes in an unknown form"))?;
    let (mut parts, size) = (Vec::new(), gnu.real_size()?);
    add(&mut parts, &gnu.sparse, size)?;
    let mut more = gnu.is_extended();
    while more {
        let mut block = GnuExtSparseHeader::new();
        archive.read_exact(block.as_mut_bytes())?;
        add(&mut parts, block.sparse(), size)?;
        more = block.is_extended();
    }
    Ok((parts, size))
}

fn add(parts: &mut Vec<DataExtent>, listed: &[GnuSparseHeader], size: u64) -> Result<(), ArchiveError> {
    for part in listed.iter().filter(|part| !part.is_empty()) {
        let (from, length) = (part.offset()?, part.length()?);
        let earlier = parts.last().map_or(0, |(from, length)| from + length);
        let fits = from >= earlier && from.checked_add(length).is_some_and(|end| end <= size);
        if !fits || parts.len() == PARTS_MAX {
            return Err(ArchiveError::refused("it has a file whose parts do not fit together"));
        }
        parts.push((from, length));
    }
    Ok(())
}
