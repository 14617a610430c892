//! What the fuzzer of image archives and the replay of its corpus do with bytes, and what must hold of any of them.

use std::io::{Cursor, Read as _, copy, sink};
use std::path::{Component, Path};

use seedbed_host::archive::{self, ArchiveEntry, EntryKind, PARTS_MAX};

/// So much is unpacked of a compressed input.
const UNPACKED_MAX: u64 = 1 << 20;

/// Reads the bytes as an image: never panics, no path leads out, and a file holds exactly its parts. Returns the number of
/// entries that were read.
pub fn read(bytes: &[u8]) -> usize {
    let bytes = with_checksums(bytes);
    let open = || archive::open(Cursor::new(bytes.clone())).map(|entries| entries.up_to(UNPACKED_MAX));
    if let Ok(metadata) = open().and_then(|mut entries| archive::read_metadata(&mut entries)) {
        assert!(!metadata.architecture.is_empty());
        for template in metadata.templates.values() {
            assert!(stays_below(Path::new(&template.template)) && !template.template.contains('/'), "{template:?}");
        }
    }
    let Ok(mut entries) = open() else { return 0 };
    let mut count = 0;
    while let Ok(Some(entry)) = entries.next_entry() {
        let expected = check_entry(&entry);
        // Every other entry is skipped unread.
        if count % 2 == 0 {
            let Ok(held) = copy(&mut entries.by_ref(), &mut sink()) else { break };
            assert!(expected.is_none_or(|expected| expected == held), "{held} bytes of {entry:?}");
        }
        count += 1;
    }
    count
}

/// Returns how many bytes a file must hold.
fn check_entry(entry: &ArchiveEntry) -> Option<u64> {
    assert!(stays_below(&entry.path), "{entry:?}");
    assert!(entry.attributes.iter().all(|(name, _)| archive::is_taken_along(name)), "{entry:?}");
    if let EntryKind::Hardlink(to) = &entry.kind {
        assert!(stays_below(to), "{entry:?}");
    }
    let EntryKind::File { size, parts } = &entry.kind else { return None };
    let bounds = parts.iter().flat_map(|(from, length)| [*from, from + length]).chain([*size]);
    assert!(bounds.is_sorted() && parts.len() <= PARTS_MAX, "{entry:?}");
    Some(parts.iter().map(|(_, length)| length).sum())
}

fn stays_below(path: &Path) -> bool {
    path.components().all(|step| matches!(step, Component::Normal(_)))
}

/// Corrects the checksum of each tar header. Otherwise hardly a mutation of one would get past it.
fn with_checksums(bytes: &[u8]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    for header in bytes.as_chunks_mut::<512>().0.iter_mut().filter(|block| block[257..].starts_with(b"ustar")) {
        header[148..156].fill(b' ');
        let sum: u32 = header.iter().map(|byte| u32::from(*byte)).sum();
        header[148..155].copy_from_slice(format!("{sum:06o}\0").as_bytes());
    }
    bytes
}
