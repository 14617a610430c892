//! Archives as programs write them, and as nobody's program does.

use std::io::{Seek, Write};

use tar::{Builder, EntryType};

use super::*;
use crate::host::archive::{FileFormat, form, read_metadata};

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
    for path in ["/etc/passwd", "../x", "rootfs/../../x", "rootfs/.."] {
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
    assert!(refusal(&archive(EntryType::new(b'V'), "x", "", b"")).contains("unknown kind `V`"));
}

#[test]
fn a_file_with_holes_has_only_its_parts() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut file = std::fs::File::create(dir.path().join("x")).expect("a file");
    file.write_all(&[1; 4096]).expect("written");
    file.seek(std::io::SeekFrom::Start(1 << 20)).expect("sought");
    file.write_all(&[2; 4096]).expect("written");
    drop(file);
    let packed = |format: &str| {
        let args = ["--sparse", &format!("--format={format}"), "-cf", "-", "x"];
        let output = std::process::Command::new("tar").args(args).current_dir(dir.path()).output().expect("tar runs");
        output.stdout
    };
    let found = entries(&packed("gnu")).expect("an archive");
    let EntryKind::File { size, parts } = &found[0].kind else { panic!("{found:?}") };
    assert_eq!((*size, parts[0], parts[1]), ((1 << 20) + 4096, (0, 4096), (1 << 20, 4096)));
    assert!(refusal(&packed("pax")).contains("without `--sparse`"));
}

/// CVE-2026-48750: `metadata.yaml` as a link had a file of the host shown.
#[test]
fn metadata_is_a_file_and_never_a_link() {
    let link = archive(EntryType::Symlink, "metadata.yaml", "/etc/shadow", b"");
    let refused = read_metadata(&mut Entries::new(&link[..])).expect_err("refused");
    assert_eq!(refused.to_string(), "its `metadata.yaml` is no file");
    let other = archive(EntryType::Regular, "x", "", b"");
    assert!(read_metadata(&mut Entries::new(&other[..])).expect_err("refused").to_string().contains("it is no image"));
}
