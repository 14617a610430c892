//! The files that entries of `images` name. A plan compares the fingerprint, and only an apply sends the content.

use std::fs::File;
use std::io::{self, Read as _};
use std::path::PathBuf;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use seedbed_kinds::image_spec::{BY_FINGERPRINT, FILE, METADATA_FILE};
use seedbed_model::{Spec, printable};

/// The fields with paths, in the order in which their files make up the fingerprint.
pub(crate) const FIELDS: [&str; 2] = [METADATA_FILE, FILE];

const CHUNK_BYTES: usize = 256 << 10;

/// How files of gzip, bzip2, xz, lzma, zstd, lz4 and squashfs begin.
const ARCHIVE_MARKS: [&[u8]; 7] =
    [b"\x1f\x8b", b"BZ", b"\xfd7zXZ", b"\x5d\0\0", b"\x28\xb5\x2f\xfd", b"\x04\x22\x4d\x18", b"hsqs"];
const TAR_MARK: &[u8] = b"ustar";
const TAR_MARK_END: u64 = 262;

/// Gives an entry the fingerprint of its files as its `source`, and their absolute paths. Returns that fingerprint.
/// `open` returns a file with its real path.
pub(crate) fn identify(
    entry: &mut Spec,
    mut open: impl FnMut(&str) -> Result<(File, PathBuf), String>,
) -> Result<[u8; 32], String> {
    let mut hasher = Sha256::new();
    // A server opens only the file with the metadata.
    let archive_field = if entry.0.contains_key(METADATA_FILE) { METADATA_FILE } else { FILE };
    for field in FIELDS {
        let Some(path) = entry.0.get(field).and_then(|path| path.as_str()) else { continue };
        let unreadable = |why: String| format!("cannot read `{}`: {why}", printable(path));
        let (file, real) = open(path).map_err(unreadable)?;
        let head = hash(file, &mut hasher).map_err(|cause| unreadable(cause.to_string()))?;
        if field == archive_field && !is_archive(&head) {
            return Err(unreadable("it is no image: expected a tar archive, which may be compressed".to_owned()));
        }
        entry.0.insert(field.to_owned(), real.to_string_lossy().into());
    }
    let fingerprint = hasher.finalize();
    entry.0.insert("source".to_owned(), format!("{BY_FINGERPRINT}{}", HEXLOWER.encode(&fingerprint)).into());
    Ok(fingerprint.into())
}

fn is_archive(head: &[u8]) -> bool {
    ARCHIVE_MARKS.iter().any(|mark| head.starts_with(mark)) || head.ends_with(TAR_MARK)
}

/// Returns the first bytes.
fn hash(mut file: File, hasher: &mut Sha256) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    file.by_ref().take(TAR_MARK_END).read_to_end(&mut head)?;
    hasher.update(&head);
    let mut chunk = vec![0; CHUNK_BYTES];
    loop {
        let length = file.read(&mut chunk)?;
        if length == 0 {
            return Ok(head);
        }
        hasher.update(&chunk[..length]);
    }
}
