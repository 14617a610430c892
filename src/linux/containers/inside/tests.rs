//! Links that a container has made to have files of the machine read or written.

use std::io::{Read, Write};
use std::os::unix::fs::{MetadataExt, symlink};

use super::*;
use seedbed_test_support::skip;

struct Lab {
    dir: tempfile::TempDir,
}

impl Lab {
    /// A root beside a directory that is not to be reached.
    fn new() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        std::fs::create_dir_all(dir.path().join("root/etc")).expect("made");
        std::fs::create_dir(dir.path().join("secret")).expect("made");
        std::fs::write(dir.path().join("secret/key"), "secret").expect("written");
        Self { dir }
    }

    fn inside(&self, ids: Option<IdRange>) -> Inside {
        Inside::new(&self.dir.path().join("root"), ids).expect("a root")
    }

    fn link(&self, at: &str, to: &Path) {
        symlink(to, self.dir.path().join("root").join(at)).expect("linked");
    }
}

/// lxd#789, CVE-2026-48749, CVE-2026-48752: a link in the container had files of the host read and written.
#[test]
fn no_link_leads_out_of_the_container() {
    let lab = Lab::new();
    let secret = lab.dir.path().join("secret");
    lab.link("absolute", &secret);
    lab.link(
        "upwards",
        Path::new("../../../../../../../../").join(secret.strip_prefix("/").expect("absolute")).as_path(),
    );
    lab.link("key", &secret.join("key"));
    lab.link("machine", Path::new("/proc/self/root"));
    let inside = lab.inside(None);
    for path in ["/absolute/key", "/upwards/key", "/../secret/key", "../secret/key", "/machine/etc/passwd"] {
        assert!(matches!(inside.read(Path::new(path)), Err(Errno::NOENT)), "{path}");
        assert!(inside.write(Path::new(path), Belongings::default()).is_err(), "{path}");
        assert!(
            inside.remove(Path::new(path)).is_err()
                && inside.link(Path::new(path), "x", Belongings::default()).is_err()
        );
    }
    let (_, found) = inside.read(Path::new("/key")).expect("a link");
    assert!(matches!(found, Found::Symlink(to) if Path::new(&to) == secret.join("key")), "it is told, not followed");
    assert!(matches!(inside.write(Path::new("/key"), Belongings::default()), Err(Errno::NOENT)));
    inside.link(Path::new("/key"), "etc", Belongings::default()).expect("replaced");
    assert_eq!(std::fs::read_to_string(secret.join("key")).expect("there"), "secret");
}

#[test]
fn files_directories_and_links_are_made_read_and_removed() {
    let lab = Lab::new();
    let inside = lab.inside(None);
    lab.link("config", Path::new("/etc"));
    let mut file = inside.write(Path::new("/config/a"), Belongings { mode: Some(0o600), ..Belongings::default() });
    file.as_mut().expect("made").write_all(b"one").expect("written");
    let more = inside.write(Path::new("etc/a"), Belongings::default());
    more.expect("opened").write_all(b"one two").expect("written");
    let (attributes, found) = inside.read(Path::new("/etc/a")).expect("there");
    let Found::File(mut file, size) = found else { panic!("no file") };
    let mut text = String::new();
    file.read_to_string(&mut text).expect("read");
    assert_eq!((text.as_str(), size, attributes.mode), ("one two", 7, 0o600), "what is there keeps its mode");
    inside.make_directory(Path::new("/etc/d"), Belongings::default()).expect("made");
    inside.make_directory(Path::new("/etc/d"), Belongings::default()).expect("it stays");
    assert!(matches!(inside.read(Path::new("/etc")).expect("there").1, Found::Directory(names) if names == ["a", "d"]));
    inside.write(Path::new("/etc/d/x"), Belongings::default()).expect("made");
    assert!(matches!(inside.remove(Path::new("/etc/d")), Err(Errno::NOTEMPTY)));
    for path in ["/etc/d/x", "/etc/d", "/etc/a", "/config"] {
        inside.remove(Path::new(path)).expect(path);
    }
    assert!(matches!(inside.remove(Path::new("/")), Err(Errno::INVAL)));
}

#[tokio::test]
async fn a_pushed_file_keeps_the_extended_attributes_of_the_old_one() {
    let lab = Lab::new();
    let file = lab.dir.path().join("root/etc/a");
    std::fs::write(&file, "the old content").expect("written");
    rustix::fs::setxattr(&file, "user.note", b"kept", rustix::fs::XattrFlags::empty()).expect("set");
    let to = upload::UploadTarget { path: "/etc/a".into(), append: false, belongings: Belongings::default() };
    let folder = crate::containers::record::Folder::of(lab.dir.path(), "c1").expect("a name");
    upload::receive(&folder, || Ok(lab.inside(None)), to, Box::pin(&b"new"[..]), "push").await.expect("pushed");
    assert_eq!(std::fs::read_to_string(&file).expect("there"), "new");
    let mut note = [0; 4];
    rustix::fs::getxattr(&file, "user.note", &mut note).expect("it is still there");
    assert_eq!(&note, b"kept");
}

/// lxd#11016: links that lead to each other; and a pipe that nobody writes to.
#[test]
fn what_would_never_end_is_refused() {
    let lab = Lab::new();
    lab.link("a", Path::new("b"));
    lab.link("b", Path::new("a"));
    let inside = lab.inside(None);
    assert!(matches!(inside.read(Path::new("/a/x")), Err(Errno::LOOP)));
    let pipe = lab.dir.path().join("root/pipe");
    rustix::fs::mknodat(CWD, &pipe, FileType::Fifo, Mode::RWXU, 0).expect("a pipe");
    assert!(matches!(inside.read(Path::new("/pipe")), Err(Errno::NXIO)));
    assert!(matches!(inside.write(Path::new("/pipe"), Belongings::default()), Err(Errno::NXIO)));
}

#[tokio::test]
async fn owners_are_those_of_the_container() {
    if !rustix::process::geteuid().is_root() {
        return skip("it needs root");
    }
    let lab = Lab::new();
    let ids = IdRange { first: 1_000_000, count: 65_536 };
    let belongings = Belongings { uid: Some(33), ..Belongings::default() };
    let made = lab.inside(Some(ids)).with("write".to_owned(), move |inside| {
        inside.write(Path::new("/etc/a"), belongings)?;
        inside.make_directory(Path::new("/etc/d"), Belongings::default())?;
        inside.read(Path::new("/etc/a")).map(|(attributes, _)| attributes)
    });
    let attributes = made.await.expect("made");
    assert_eq!((attributes.uid, attributes.gid, attributes.mode), (33, 0, 0o644));
    let found = std::fs::metadata(lab.dir.path().join("root/etc/a")).expect("there");
    assert_eq!((found.uid(), found.gid()), (1_000_033, 1_000_000));
    let big = Belongings { uid: Some(70_000), ..Belongings::default() };
    let refused = lab.inside(Some(ids)).with("write".to_owned(), move |inside| inside.write(Path::new("/b"), big));
    assert_eq!(refused.await.expect_err("refused").reason, "InvalidPath");
}

/// A link to `/proc/sysrq-trigger` would have the machine restarted by whoever pushes a file.
#[test]
fn nothing_is_written_to_the_kernel() {
    let inside = Inside::new(Path::new("/"), None).expect("a root");
    let refused = inside.write(Path::new("/proc/self/comm"), Belongings::default());
    assert_eq!(refused.err(), Some(Errno::NXIO));
}
