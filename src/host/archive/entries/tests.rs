//! Archives as programs write them, and as nobody's program does.

use std::collections::BTreeMap;
use std::io::{Seek, Write};
use std::os::unix::fs::FileExt as _;

use tar::{Builder, EntryType};

use super::*;
use crate::archive::{FileFormat, form, read_metadata};

const METADATA: &str = "architecture: x86_64\n";

fn header(kind: EntryType, size: usize) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_size(size as u64);
    header.set_mode(0o644);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(7);
    header
}

/// An archive with one entry whose path is written as it stands, which the builder refuses.
fn archive(kind: EntryType, path: &str, link: &str, holds: &[u8]) -> Vec<u8> {
    let mut header = header(kind, holds.len());
    header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
    header.as_old_mut().linkname[..link.len()].copy_from_slice(link.as_bytes());
    header.set_cksum();
    let mut bytes = header.as_bytes().to_vec();
    bytes.extend_from_slice(holds);
    bytes.resize(bytes.len().next_multiple_of(512) + 1024, 0);
    bytes
}

fn entries(bytes: &[u8]) -> Result<Vec<ArchiveEntry>, ArchiveError> {
    let mut archive = Entries::new(bytes);
    let mut found = Vec::new();
    while let Some(entry) = archive.next_entry()? {
        found.push(entry);
    }
    Ok(found)
}

fn refusal(bytes: &[u8]) -> String {
    entries(bytes).expect_err("refused").to_string()
}

fn image() -> Vec<u8> {
    let mut builder = Builder::new(Vec::new());
    let long = format!("rootfs/{}/file", "directory/".repeat(30));
    for (path, text) in [("metadata.yaml", METADATA), (&long, "long"), ("rootfs/last", "last")] {
        builder.append_data(&mut header(EntryType::Regular, text.len()), path, text.as_bytes()).expect("added");
    }
    builder.into_inner().expect("an archive")
}

#[test]
fn every_compression_is_told_by_its_first_bytes_and_read() {
    let plain = image();
    let gzip = {
        let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        packed.write_all(&plain).expect("packed");
        packed.finish().expect("packed")
    };
    let bzip2 = {
        let mut packed = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
        packed.write_all(&plain).expect("packed");
        packed.finish().expect("packed")
    };
    let xz = {
        let mut packed = lzma_rust2::XzWriter::new(Vec::new(), lzma_rust2::XzOptions::with_preset(0)).expect("xz");
        packed.write_all(&plain).expect("packed");
        packed.finish().expect("packed")
    };
    let zstd = |plain: &[u8]| ruzstd::encoding::compress_to_vec(plain, ruzstd::encoding::CompressionLevel::Fastest);
    let (first, second) = plain.split_at(700);
    let skipped = [0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, b'x', b'x'];
    let frames = [zstd(first), skipped.to_vec(), zstd(second)].concat();
    for (name, packed) in [("tar", plain.clone()), ("gzip", gzip), ("bzip2", bzip2), ("xz", xz), ("zstd", frames)] {
        let mut file = tempfile::tempfile().expect("a file");
        file.write_all(&packed).expect("written");
        file.rewind().expect("at its start");
        let form = form(&mut file).expect("readable").expect(name);
        file.rewind().expect("at its start");
        let mut archive = form.entries(file).expect("an archive");
        assert_eq!(read_metadata(&mut archive).expect(name).architecture, "x86_64");
        let long = archive.next_entry().expect("readable").expect("the long one");
        assert_eq!((long.path.components().count(), long.modified), (32, 7), "{name}");
        let last = archive.next_entry().expect("readable").expect("the last one");
        let mut text = String::new();
        archive.read_to_string(&mut text).expect("read");
        assert_eq!((last.path.as_path(), text.as_str()), (Path::new("rootfs/last"), "last"), "{name}");
        assert!(archive.next_entry().expect("the end").is_none(), "{name}");
    }
    assert_eq!(form(&mut &b"hsqs"[..]).expect("readable"), Some(FileFormat::Squashfs));
    assert!(FileFormat::Squashfs.entries(tempfile::tempfile().expect("a file")).is_err());
    assert_eq!(form(&mut &b"MZ"[..]).expect("readable"), None);
}

#[test]
fn paths_that_lead_out_are_refused() {
    for path in ["/../etc/passwd", "../x", "rootfs/../../x", "rootfs/.."] {
        assert!(refusal(&archive(EntryType::Regular, path, "", b"x")).contains("leads out"), "{path}");
        assert!(refusal(&archive(EntryType::Link, "rootfs/x", path, b"")).contains("leads out"), "{path}");
    }
    let inside = entries(&archive(EntryType::Symlink, "./rootfs/./mtab", "/proc/mounts", b"")).expect("an entry");
    assert_eq!(inside[0].path, Path::new("rootfs/mtab"));
    assert_eq!(inside[0].kind, EntryKind::Symlink("/proc/mounts".into()), "where it leads is the container's business");
}

#[test]
fn headers_without_end_are_refused_before_they_fill_the_memory() {
    for kind in [EntryType::GNULongName, EntryType::GNULongLink, EntryType::XHeader, EntryType::XGlobalHeader] {
        let mut header = header(kind, 8 << 30);
        header.set_cksum();
        assert!(refusal(header.as_bytes()).contains("a header of 8589934592 bytes"), "{kind:?}");
    }
    let name = &archive(EntryType::GNULongName, "x", "", b"y")[..1024];
    assert!(refusal(&name.repeat(HEADERS_MAX)).contains("headers describe one file"));
    assert!(refusal(name).contains("in the middle of an entry"));
}

#[test]
fn what_is_damaged_is_told() {
    let mut torn = archive(EntryType::Regular, "rootfs/x", "", &[1; 600]);
    torn[3] = b'y';
    assert!(refusal(&torn).contains("checksum"));
    torn[3] = b't';
    assert!(refusal(&torn[..800]).contains("damaged") && refusal(&torn[..300]).contains("middle of a header"));
    assert!(refusal(&archive(EntryType::new(b'V'), "x", "", b"")).contains("unknown type `V`"));
}

/// The archive that a command line of `tar` or `bsdtar` writes of the directory.
fn packed(dir: &Path, line: &str) -> Vec<u8> {
    let output = std::process::Command::new("sh").args(["-c", line]).current_dir(dir).output().expect("sh runs");
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

/// The files of an archive, with zeros in their holes.
fn contents(bytes: &[u8]) -> BTreeMap<PathBuf, Vec<u8>> {
    let (mut archive, mut files) = (Entries::new(bytes), BTreeMap::new());
    while let Some(entry) = archive.next_entry().expect("an entry") {
        let EntryKind::File { size, parts } = entry.kind else { continue };
        let mut content = vec![0; size as usize];
        for (from, length) in parts {
            archive.read_exact(&mut content[from as usize..][..length as usize]).expect("a part");
        }
        files.insert(entry.path, content);
    }
    archive.finish().expect("its end");
    files
}

#[test]
fn files_with_holes_come_out_of_every_format_as_they_went_in() {
    let dir = tempfile::tempdir().expect("a directory");
    // The map of the last one takes several blocks, and its name does not fit into a header.
    let long = "long".repeat(40);
    let layouts = [
        ("hole", vec![], 1 << 20),
        ("no-hole", vec![0], 100),
        ("hole-first", vec![1 << 20], (1 << 20) + 100),
        ("hole-last", vec![0], 1 << 20),
        (&long, (0..80).map(|part| part << 16).collect(), 81 << 16),
    ];
    let mut written = BTreeMap::new();
    for (name, offsets, size) in layouts {
        let file = std::fs::File::create(dir.path().join(name)).expect("a file");
        for (offset, byte) in offsets.into_iter().zip(1..) {
            file.write_all_at(&[byte; 100], offset).expect("written");
        }
        file.set_len(size).expect("sized");
        written.insert(PathBuf::from(name), std::fs::read(dir.path().join(name)).expect("read"));
    }
    for program in [
        "tar --sparse --format=gnu",
        "tar --sparse --format=oldgnu",
        "tar --sparse --xattrs",
        "tar --format=pax --sparse-version=0.0",
        "tar --format=pax --sparse-version=0.1",
        "tar --format=pax --sparse-version=1.0",
        "bsdtar",
        "bsdtar --format=pax",
    ] {
        let archive = packed(dir.path(), &format!("{program} -cf - ."));
        assert!(archive.len() < 1 << 20, "{program} has written the holes");
        assert!(contents(&archive) == written, "{program}");
    }
}

#[test]
fn a_map_of_holes_that_does_not_fit_its_file_is_refused() {
    let sparse = |records: &[(&str, &str)], content: &[u8]| {
        let mut builder = Builder::new(Vec::new());
        let keys: Vec<String> = records.iter().map(|(key, _)| format!("GNU.sparse.{key}")).collect();
        let records = keys.iter().zip(records).map(|(key, (_, value))| (key.as_str(), value.as_bytes()));
        builder.append_pax_extensions(records).expect("added");
        builder.append_data(&mut header(EntryType::Regular, content.len()), "x", content).expect("added");
        builder.into_inner().expect("an archive")
    };
    assert_eq!(contents(&sparse(&[("size", "4"), ("map", "1,2")], b"ab"))[Path::new("x")], b"\0ab\0");
    for map in ["3,2", "1,1", "1,3", "1", "2,1,0,1", "1,x", "18446744073709551615,2"] {
        assert!(refusal(&sparse(&[("size", "4"), ("map", map)], b"ab")).contains("do not fit together"), "{map}");
    }
    let leading = |map: &str| sparse(&[("major", "1"), ("realsize", "4")], format!("{map:\0<512}").as_bytes());
    assert!(refusal(&leading("100001\n")).contains("more than 100000 parts"));
    assert!(refusal(&leading("2\n0\n0\n")).contains("do not fit together"));
    assert!(refusal(&sparse(&[("major", "2"), ("realsize", "4")], b"")).contains("unknown form"));
    assert!(refusal(&sparse(&[("size", "0"), ("name", "../x")], b"")).contains("leads out"));
}

#[test]
fn a_leading_slash_is_the_top_of_the_archive() {
    let dir = tempfile::tempdir().expect("a directory");
    std::fs::write(dir.path().join("a"), "x").expect("written");
    std::fs::hard_link(dir.path().join("a"), dir.path().join("b")).expect("linked");
    let top = dir.path().strip_prefix("/").expect("absolute");
    for program in ["tar", "tar --format=pax", "bsdtar"] {
        let found = entries(&packed(dir.path(), &format!("{program} -Pcf - {0}/a {0}/b", dir.path().display())));
        let found = found.expect(program);
        assert_eq!((&found[0].path, &found[1].path), (&top.join("a"), &top.join("b")), "{program}");
        assert_eq!(found[1].kind, EntryKind::Hardlink(top.join("a")), "{program}");
    }
}

/// CVE-2026-48750: `metadata.yaml` as a link had a file of the host shown.
#[test]
fn metadata_is_a_file_and_never_a_link() {
    let link = archive(EntryType::Symlink, "metadata.yaml", "/etc/shadow", b"");
    let refused = read_metadata(&mut Entries::new(&link[..])).expect_err("refused");
    assert_eq!(refused.to_string(), "its `metadata.yaml` is not a file");
    let other = archive(EntryType::Regular, "x", "", b"");
    assert!(
        read_metadata(&mut Entries::new(&other[..])).expect_err("refused").to_string().contains("it is not an image")
    );
}
