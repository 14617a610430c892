//! Files with holes: only what is not a hole stands in the archive, with a map of where it belongs.
//!
//! | format | written by | the map is |
//! |---|---|---|
//! | GNU | `tar --sparse` | in the header and in blocks after it |
//! | pax 0.0 and 0.1 | `tar --format=pax --sparse-version=…` | in the records before the header |
//! | pax 1.0 | `tar --format=pax --sparse`, `bsdtar` | decimal lines before the data |

use std::io::Read;

use tar::{GnuExtSparseHeader, GnuSparseHeader, Header};

use super::ArchiveError;

/// A part of a file that is not a hole: where it begins, and its length in bytes.
pub type DataExtent = (u64, u64);

/// Files have fewer parts; lists of parts would fill the memory.
pub const PARTS_MAX: usize = 100_000;

/// The digits of the largest number, and a line end.
const LINE_MAX: usize = 21;

/// The parts of a sparse file and its size. More of them may stand in blocks after the header, which are read here.
pub fn parts(header: &Header, archive: &mut impl Read) -> Result<(Vec<DataExtent>, u64), ArchiveError> {
    let gnu = header.as_gnu().ok_or_else(unknown_format)?;
    let (mut parts, size) = (Vec::new(), gnu.real_size()?);
    add_listed(&mut parts, &gnu.sparse, size)?;
    let mut more = gnu.is_extended();
    while more {
        let mut block = GnuExtSparseHeader::new();
        archive.read_exact(block.as_mut_bytes())?;
        add_listed(&mut parts, block.sparse(), size)?;
        more = block.is_extended();
    }
    Ok((parts, size))
}

/// The pax records `GNU.sparse.*` of one file.
#[derive(Debug, Default)]
pub struct SparseRecords {
    /// The file's path. That of its header is made up, for programs that know no holes.
    pub path: Option<Vec<u8>>,
    size: Option<u64>,
    /// The major and the minor version of the format. Only 1.0 names them.
    version: (u64, u64),
    /// Offsets and lengths in turn.
    map: Vec<u64>,
}

impl SparseRecords {
    /// Takes in the record `GNU.sparse.KEY`.
    pub fn take(&mut self, key: &str, value: &[u8]) -> Result<(), ArchiveError> {
        match key {
            "name" => self.path = Some(value.to_vec()),
            "size" | "realsize" => self.size = Some(decimal(value)?),
            "major" => self.version.0 = decimal(value)?,
            "minor" => self.version.1 = decimal(value)?,
            "offset" | "numbytes" | "map" if !value.is_empty() => {
                for number in value.split(|byte| *byte == b',') {
                    if self.map.len() == 2 * PARTS_MAX {
                        return Err(too_many_parts());
                    }
                    self.map.push(decimal(number)?);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// The parts of the file and its size. A map of format 1.0 is read from the start of the entry's `content`.
    pub fn parts(self, content: &mut impl Read) -> Result<(Vec<DataExtent>, u64), ArchiveError> {
        let map = match self.version {
            (0, 0 | 1) => self.map,
            (1, 0) => read_map(content)?,
            _ => return Err(unknown_format()),
        };
        let (Some(size), (pairs, [])) = (self.size, map.as_chunks::<2>()) else { return Err(misfit()) };
        let mut parts = Vec::new();
        for [from, length] in pairs {
            add(&mut parts, (*from, *length), size)?;
        }
        Ok((parts, size))
    }
}

/// Refuses parts that add up to more or less than the bytes that their entry holds.
pub fn check_length(parts: &[DataExtent], held: u64) -> Result<(), ArchiveError> {
    if parts.iter().map(|(_, length)| length).sum::<u64>() == held { Ok(()) } else { Err(misfit()) }
}

/// Reads the number of parts, then an offset and a length for each, and the zeros that fill the last block.
fn read_map(content: &mut impl Read) -> Result<Vec<u64>, ArchiveError> {
    let (mut count, mut map, mut line) = (None, Vec::new(), Vec::new());
    loop {
        let mut block = [0; 512];
        content.read_exact(&mut block)?;
        for byte in block {
            line.push(byte);
            let Some(digits) = line.strip_suffix(b"\n") else {
                if line.len() == LINE_MAX {
                    return Err(misfit());
                }
                continue;
            };
            match (count, decimal(digits)?) {
                (None, parts) if parts > PARTS_MAX as u64 => return Err(too_many_parts()),
                (None, parts) => count = Some(2 * parts),
                (Some(_), number) => map.push(number),
            }
            if count == Some(map.len() as u64) {
                return Ok(map);
            }
            line.clear();
        }
    }
}

fn add_listed(parts: &mut Vec<DataExtent>, listed: &[GnuSparseHeader], size: u64) -> Result<(), ArchiveError> {
    let mut used = listed.iter().filter(|part| !part.is_empty());
    used.try_for_each(|part| add(parts, (part.offset()?, part.length()?), size))
}

fn add(parts: &mut Vec<DataExtent>, (from, length): DataExtent, size: u64) -> Result<(), ArchiveError> {
    let earlier = parts.last().map_or(0, |(from, length)| from + length);
    if from < earlier || from.checked_add(length).is_none_or(|end| end > size) {
        return Err(misfit());
    }
    if parts.len() == PARTS_MAX {
        return Err(too_many_parts());
    }
    parts.push((from, length));
    Ok(())
}

fn decimal(digits: &[u8]) -> Result<u64, ArchiveError> {
    std::str::from_utf8(digits).ok().and_then(|digits| digits.parse().ok()).ok_or_else(misfit)
}

fn misfit() -> ArchiveError {
    ArchiveError::refused("it has a file whose parts do not fit together")
}

fn too_many_parts() -> ArchiveError {
    ArchiveError::refused(format!("it has a sparse file of more than {PARTS_MAX} parts"))
}

fn unknown_format() -> ArchiveError {
    ArchiveError::refused("it has a file with holes in an unknown form")
}
