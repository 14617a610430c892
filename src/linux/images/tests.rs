//! Images as they come in and are unpacked: honest ones with all that belongs to their files, and hostile ones.

use std::os::unix::fs::{MetadataExt, PermissionsExt};

use tar::{Builder, EntryType, Header};
use tokio::io::AsyncReadExt;

use super::*;
use crate::{Runner, Tools};
use seedbed_host::ExpectedImage;
use seedbed_host::Locks;
use seedbed_test_support::skip;

const METADATA: &str = "architecture: x86_64\nproperties: {os: Test}\n";

fn entry(kind: EntryType, path: &str, link: &str, holds: &[u8]) -> Vec<u8> {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
    header.as_old_mut().linkname[..link.len()].copy_from_slice(link.as_bytes());
    header.set_size(holds.len() as u64);
    header.set_mode(0o4755);
    header.set_uid(7);
    header.set_gid(8);
    header.set_mtime(1_000_000_000);
    header.set_device_major(8).expect("a number");
    header.set_device_minor(0).expect("a number");
    header.set_cksum();
    let mut bytes = [header.as_bytes(), holds].concat();
    bytes.resize(bytes.len().next_multiple_of(512), 0);
    bytes
}

fn file(path: &str, holds: &str) -> Vec<u8> {
    entry(EntryType::Regular, path, "", holds.as_bytes())
}

fn unified(entries: &[Vec<u8>]) -> Vec<u8> {
    [file("metadata.yaml", METADATA), entries.concat(), vec![0; 1024]].concat()
}

struct Lab {
    dir: tempfile::TempDir,
}

impl Lab {
    fn new() -> Self {
        Self { dir: tempfile::tempdir().expect("a directory") }
    }

    fn images(&self) -> LinuxImages {
        LinuxImages::new(&self.dir.path().join("state"))
    }

    async fn take_in(&self, metadata: &[u8], root: Option<&[u8]>) -> Result<ImageFiles, HostError> {
        self.take_in_expecting(metadata, root, &ExpectedImage::default()).await
    }

    async fn take_in_expecting(
        &self,
        metadata: &[u8],
        root: Option<&[u8]>,
        expected: &ExpectedImage,
    ) -> Result<ImageFiles, HostError> {
        let mut upload = self.images().receive().await?;
        for block in metadata.chunks(1000) {
            upload.write(ImagePart::Metadata, block).await?;
        }
        for block in root.iter().flat_map(|root| root.chunks(1000)) {
            upload.write(ImagePart::Root, block).await?;
        }
        upload.finish(expected).await
    }

    /// Unpacks an image into a new directory, as volumes do.
    async fn unpack(&self, metadata: &[u8], root: Option<&[u8]>) -> Result<PathBuf, HostError> {
        let image = self.take_in(metadata, root).await?;
        let into = self.dir.path().join("volume");
        let _left = std::fs::remove_dir_all(&into);
        std::fs::create_dir(&into).expect("a directory");
        let held = Locks::default().hold("volume").await;
        let image = Unpack::of(&self.dir.path().join("state"), &image.fingerprint, into.clone(), held);
        unpack(&Tools, image, &StepContext::detached()).await?;
        Ok(into.join("rootfs"))
    }

    async fn refusal(&self, entries: &[Vec<u8>]) -> String {
        let error = self.unpack(&unified(entries), None).await.expect_err("refused");
        assert_eq!(error.reason, "BadImage", "{error}");
        error.cause
    }
}

fn names(dir: &Path) -> Vec<String> {
    let mut names: Vec<String> = std::fs::read_dir(dir)
        .expect("a directory")
        .map(|entry| entry.expect("an entry").file_name().to_string_lossy().into_owned())
        .collect();
    names.sort();
    names
}

fn digest(bytes: &[u8]) -> Fingerprint {
    use sha2::{Digest, Sha256};
    Fingerprint::of_digest(&Sha256::digest(bytes))
}

#[tokio::test]
async fn an_image_is_called_by_the_digest_of_its_files_and_comes_out_as_it_went_in() {
    let lab = Lab::new();
    let (metadata, root) = (unified(&[]), vec![7_u8; 5000]);
    let both = lab.take_in(&metadata, Some(&root)).await.expect("taken in");
    assert_eq!(both.fingerprint, digest(&[metadata.clone(), root.clone()].concat()));
    assert_eq!((both.size(), both.metadata.sha256.clone()), (metadata.len() as u64 + 5000, digest(&metadata)));
    let one = lab.take_in(&metadata, None).await.expect("taken in");
    assert_eq!(one.fingerprint, digest(&metadata));
    let images = lab.images();
    let mut listed = vec![both.clone(), one.clone()];
    listed.sort_by(|one, other| one.fingerprint.cmp(&other.fingerprint));
    assert_eq!(images.list().await.expect("listed"), listed);
    assert_eq!(images.metadata(&one.fingerprint).await.expect("read").properties["os"], "Test");
    let mut rest = Vec::new();
    let mut stream = images.read(&both.fingerprint, ImagePart::Root, 4990).await.expect("opened");
    stream.read_to_end(&mut rest).await.expect("read");
    assert_eq!(rest, [7; 10], "from where another member has stopped");
    images.remove(&both.fingerprint).await.expect("removed");
    images.remove(&both.fingerprint).await.expect("removed before");
    assert_eq!(images.observe(&both.fingerprint).await.expect("looked"), None);
    assert_eq!(
        names(&lab.dir.path().join("state/images")),
        [one.fingerprint.to_string(), format!("{}.json", one.fingerprint)]
    );
}

/// CVE-2026-48769: only the client compared the digest. CVE-2026-33542: the same bytes, cut elsewhere, are another image.
#[tokio::test]
async fn an_image_that_is_not_what_was_expected_leaves_nothing() {
    let lab = Lab::new();
    let metadata = unified(&[]);
    let expected = ExpectedImage { fingerprint: Some(digest(b"another")), ..ExpectedImage::default() };
    let error = lab.take_in_expecting(&metadata, None, &expected).await.expect_err("refused");
    assert_eq!(error.reason, "WrongFingerprint");
    let error = lab.take_in(b"MZ no image", None).await.expect_err("refused");
    assert_eq!((error.reason, error.doing.as_str()), ("BadImage", "import the image"));
    drop(lab.images().receive().await.expect("begun"));
    assert!(names(&lab.dir.path().join("state/images")).is_empty());

    let more = [metadata.clone(), vec![0; 1024]].concat();
    lab.take_in(&metadata, Some(&[0; 1024])).await.expect("taken in");
    let error = lab.take_in(&more, None).await.expect_err("refused");
    assert_eq!(error.reason, "FingerprintTaken");
    let mut upload = lab.images().receive().await.expect("begun");
    upload.write(ImagePart::Root, b"x").await.expect("written");
    assert_eq!(upload.write(ImagePart::Metadata, b"x").await.expect_err("refused").reason, "OutOfOrder");
}

#[tokio::test]
async fn files_are_unpacked_with_all_that_belongs_to_them() {
    if !rustix::process::geteuid().is_root() {
        return skip("it needs root");
    }
    let lab = Lab::new();
    let mut pax = Builder::new(Vec::new());
    let rights = b"\x01\0\0\x02\0\x20\0\0\0\0\0\0\0\0\0\0\0\0\0\0".as_slice();
    pax.append_pax_extensions([("SCHILY.xattr.security.capability", rights)]).expect("added");
    let mut pax = pax.into_inner().expect("an archive");
    pax.truncate(pax.len() - 1024);
    let root = lab
        .unpack(
            &unified(&[
                entry(EntryType::Directory, "rootfs/etc", "", b""),
                pax,
                file("rootfs/etc/ping", "program"),
                entry(EntryType::Link, "rootfs/same", "rootfs/etc/ping", b""),
                entry(EntryType::Symlink, "rootfs/link", "/etc/shadow", b""),
                entry(EntryType::Char, "rootfs/dev/sda", "", b""),
                entry(EntryType::Block, "rootfs/disk", "", b""),
                entry(EntryType::Fifo, "rootfs/pipe", "", b""),
                file("templates/a.tpl", "template"),
                file("other", "ignored"),
                entry(EntryType::Directory, "rootfs/etc", "", b""),
            ]),
            None,
        )
        .await
        .expect("unpacked");
    let found = std::fs::metadata(root.join("etc/ping")).expect("there");
    assert_eq!((found.uid(), found.gid(), found.mode() & 0o7777, found.mtime()), (7, 8, 0o4755, 1_000_000_000));
    assert_eq!(found.ino(), std::fs::metadata(root.join("same")).expect("there").ino());
    let mut value = [0; 20];
    rustix::fs::getxattr(root.join("etc/ping"), "security.capability", &mut value).expect("it has rights");
    assert_eq!(value, rights);
    assert_eq!(std::fs::metadata(root.join("etc")).expect("there").mtime(), 1_000_000_000);
    assert_eq!(std::fs::read_link(root.join("link")).expect("a link"), Path::new("/etc/shadow"));
    assert_eq!(names(&root), ["etc", "link", "pipe", "same"]);
    assert_eq!(names(root.parent().expect("the volume")), ["metadata.yaml", "rootfs", "templates"]);
}

#[tokio::test]
async fn hostile_archives_are_refused_before_anything_is_written_outside() {
    if !rustix::process::geteuid().is_root() {
        return skip("it needs root");
    }
    let lab = Lab::new();
    let outside = lab.dir.path().join("outside");
    std::fs::create_dir(&outside).expect("a directory");
    let away = outside.to_string_lossy().into_owned();
    let link = |path: &str| entry(EntryType::Symlink, path, &away, b"");
    let cases: [(&str, Vec<Vec<u8>>); 9] = [
        ("leads through something", vec![link("rootfs/a"), file("rootfs/a/x", "x")]),
        ("leads through something", vec![link("rootfs/a"), entry(EntryType::Directory, "rootfs/a/b", "", b"")]),
        ("two entries called `rootfs/a`", vec![link("rootfs/a"), file("rootfs/a", "x")]),
        ("two entries called `rootfs/a`", vec![file("rootfs/a", "x"), file("rootfs/a", "y")]),
        ("two entries called `rootfs/a`", vec![link("rootfs/a"), entry(EntryType::Directory, "rootfs/a", "", b"")]),
        ("leads out", vec![file("rootfs/../../outside/x", "x")]),
        ("leads through something", vec![link("rootfs/a"), entry(EntryType::Link, "rootfs/b", "rootfs/a/x", b"")]),
        ("leads out", vec![entry(EntryType::Link, "rootfs/b", "metadata.yaml", b"")]),
        ("neither a file nor a directory", vec![link("templates")]),
    ];
    for (why, entries) in cases {
        let refused = lab.refusal(&entries).await;
        assert!(refused.contains(why), "{refused}, not {why}");
    }
    // CVE-2026-48749: the root itself as a link.
    assert!(lab.refusal(&[link("rootfs")]).await.contains("leads out of itself"));
    assert!(names(&outside).is_empty());
}

#[tokio::test]
async fn an_archive_that_fills_the_disk_is_stopped() {
    if !rustix::process::geteuid().is_root() {
        return skip("it needs root");
    }
    let lab = Lab::new();
    let mut header = Header::new_gnu();
    header.set_path("rootfs/zeros").expect("a path");
    header.set_size(2 << 30);
    header.set_mode(0o644);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(0);
    header.set_cksum();
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    use std::io::Write;
    packed.write_all(&file("metadata.yaml", METADATA)).expect("packed");
    packed.write_all(header.as_bytes()).expect("packed");
    let bomb = packed.finish().expect("packed");
    let error = lab.unpack(&bomb, None).await.expect_err("refused");
    assert!(error.cause.contains("could fill the disk"), "{error}");
}

#[tokio::test]
async fn a_squashfs_root_is_unpacked_without_its_devices() {
    let has_tools = Path::new("/usr/bin/mksquashfs").exists();
    if !rustix::process::geteuid().is_root() || !has_tools {
        return skip(if has_tools { "it needs root" } else { "it needs mksquashfs" });
    }
    let lab = Lab::new();
    let source = lab.dir.path().join("source");
    std::fs::create_dir_all(source.join("dev")).expect("a directory");
    std::fs::write(source.join("a b"), "x").expect("written");
    std::fs::set_permissions(source.join("a b"), PermissionsExt::from_mode(0o4711)).expect("set");
    let packed = lab.dir.path().join("root.squashfs");
    let pack = async |pseudo: &str| {
        let _earlier = std::fs::remove_file(&packed);
        let (source, packed) = (source.to_string_lossy(), packed.to_string_lossy());
        let args = [&*source, &*packed, "-quiet", "-no-progress", "-comp", "gzip", "-p", pseudo];
        let command = crate::ToolCommand::new("mksquashfs", args);
        Tools.run(command).await.expect("it runs").checked("pack it").expect("packed");
        std::fs::read(&*packed).expect("packed")
    };
    let honest = pack("dev/null c 666 0 0 1 3").await;
    let root = lab.unpack(&unified(&[]), Some(&honest)).await.expect("unpacked");
    assert_eq!((names(&root), names(&root.join("dev")).len()), (vec!["a b".to_owned(), "dev".to_owned()], 0));
    assert_eq!(std::fs::metadata(root.join("a b")).expect("there").mode() & 0o7777, 0o4711);
    // The target of this link looks like a line of the list, with a device far outside.
    let victim = lab.dir.path().join("victim");
    std::fs::write(&victim, "x").expect("written");
    let up = format!("{}{}", "../".repeat(12), victim.strip_prefix("/").expect("absolute").display());
    let forged = format!("x\ncrw-rw-rw- 0/0 1, 3 2026-01-01 00:00 squashfs-root/dev/{up}");
    std::os::unix::fs::symlink(forged, source.join("link")).expect("linked");
    let forging = pack("dev/null c 666 0 0 1 3").await;
    let _refused_or_harmless = lab.unpack(&unified(&[]), Some(&forging)).await;
    assert!(victim.exists(), "an image has removed a file of the machine");
}

/// What a shell command prints. It runs in `dir`.
fn sh(dir: &Path, script: &str) -> Vec<u8> {
    let output = std::process::Command::new("sh").args(["-ec", script]).current_dir(dir).output().expect("sh runs");
    assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

const SQUASH: &str = "mksquashfs . ../packed -noappend -quiet -no-progress -processors 1 >&2; cat ../packed";

#[tokio::test]
async fn devices_are_left_out_wherever_they_are_and_whatever_their_numbers() {
    if !rustix::process::geteuid().is_root() {
        return skip("it needs root");
    }
    let lab = Lab::new();
    let make = "mkdir -p source/dev/mapper source/var/spool/postfix/dev; cd source
        mknod dev/null c 1 3; mknod dev/mapper/control c 10 236; mknod dev/nvme b 259 1048575
        mknod var/spool/postfix/dev/urandom c 1 9; mknod disk b 8 0; ln disk same-disk
        echo x > 'two\nlines'";
    sh(lab.dir.path(), make);
    for pack in [SQUASH, "tar -cf - .", "tar --format=pax -cf - ."] {
        let packed = sh(&lab.dir.path().join("source"), pack);
        let root = lab.unpack(&unified(&[]), Some(&packed)).await.expect(pack);
        assert_eq!(sh(&root, "find . ! -type d"), b"./two\nlines\n", "{pack}");
        assert!(root.join("var/spool/postfix/dev").is_dir(), "{pack}");
    }
}

#[tokio::test]
async fn a_squashfs_root_that_fills_the_disk_is_refused() {
    let lab = Lab::new();
    let make = "mkdir source; cd source; truncate -s 100M 0; for name in $(seq 10); do ln 0 $name; done";
    let packed = sh(lab.dir.path(), &format!("{make}; {SQUASH}"));
    let error = lab.unpack(&unified(&[]), Some(&packed)).await.expect_err("refused");
    assert!(error.cause.contains("could fill the disk"), "{error}");
}
