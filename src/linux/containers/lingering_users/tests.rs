//! Each way to hold on to a volume, tried by a real process.

use std::fs;
use std::io::Read as _;
use std::process::{Command, Stdio};

use super::WriteAccess::{DetachedMount, InTransit, Mount, OpenFile, Overlay, Program, Unknown};
use super::*;
use crate::lab::Lab;

/// Runs a case in a root of its own with the volume at `/srv` and another at `/other`, and then unmounts both as the daemon does.
const PROGRAM: &str = r#"import array, ctypes, os, socket, sys, threading
libc = ctypes.CDLL(None, use_errno=True)
def call(name, *args):
    result = getattr(libc, name)(*[it.encode() if isinstance(it, str) else it for it in args])
    assert result != -1, (name, os.strerror(ctypes.get_errno()))
    return result
FS, FILES, NEWNS = 0x200, 0x400, 0x20000
def bind(source, at): call('mount', source, at, None, 0x1000, None)
def detach(at): call('umount2', at, 2)
def overlay(): call('mount', 'none', '/mnt', 'overlay', 0, 'lowerdir=/other,upperdir=/srv/sub,workdir=/srv/work')
def directory(path): return os.open(path, os.O_RDONLY)
reader = directory
def writer(path): return os.open(path, os.O_RDWR)
def mapped(fd): call('mmap', None, ctypes.c_long(64), 1, 1, fd, ctypes.c_long(0)); os.close(fd)
pair = socket.socketpair()
def send(fd): socket.send_fds(pair[0], [b'.'], [fd]); os.close(fd)
def thread(flags, work):
    done = threading.Event()
    threading.Thread(target=lambda: (call('unshare', flags), work(), done.set(), threading.Event().wait()), daemon=True).start()
    assert done.wait(60)
def namespace():
    own = directory('/proc/self/ns/mnt'); call('unshare', NEWNS)
    new = directory('/proc/self/ns/mnt'); call('setns', own, NEWNS)
    return new
def pin(fd): open('/pin', 'w').close(); bind(f'/proc/self/fd/{fd}', '/pin'); os.close(fd)
def name(text): call('prctl', 15, text)
# Only a later namespace can be mounted, and some kernels number them on each processor.
os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
name('app'); call('unshare', NEWNS); call('mount', None, '/', None, 0x44000, None)
call('mount', 'none', 'root', 'tmpfs', 0, None)
for it in 'srv', 'other', 'mnt', 'proc', 'old': os.mkdir('root/' + it)
bind('files', 'root/srv'); bind('other', 'root/other'); bind('/proc', 'root/proc')
call('pivot_root', 'root', 'root/old'); os.chdir('/'); detach('/old')
exec(sys.argv[1])
libc.umount2(b'/srv', 2); detach('/other')
os.write(1, b'!'); sys.stdin.read(); os._exit(0)
"#;

/// What holds the move of the volume while the program runs.
fn found(lab: &Lab, case: &str, has_had_volume: bool) -> Option<WriteAccess> {
    for directory in ["root", "other/sub", "files/sub", "files/work"] {
        fs::create_dir_all(lab.path(directory)).expect("made");
    }
    let mut python = Command::new("python3");
    // Another test's child would inherit a file that this process writes.
    python.args(["-c", PROGRAM, &format!("open('/srv/sub/data', 'w').close(); {case}")]).current_dir(lab.path(""));
    let mut child = python.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it runs");
    child.stdout.take().expect("piped").read_exact(&mut [0]).expect(case);
    let identity = |name| lab.path(name).metadata().map(|it| (it.dev(), it.ino())).expect("there");
    let removed = if has_had_volume { vec![identity("files"), identity("other")] } else { Vec::new() };
    let searched = ProcessSearch::new(&lab.path("files"), removed).expect("opened").run(&[child.id().cast_signed()]);
    let found =
        searched.and_then(|held| open_files::refuse_any(&lab.path("files"), &held, &TaskContext::default())).err();
    child.wait().expect("it ends with its input");
    found
}

#[test]
fn every_way_to_write_holds_a_move() {
    let Some(lab) = Lab::open(&["python3"]) else { return };
    let (app, data) = (|| access::GuestProcess { name: "app".to_owned(), pid: None }, || OpenFile("./sub/data".into()));
    for (case, access) in [
        ("writer('/srv/sub/data')", Program(app())),
        ("reader('/srv/sub/data')", Program(app())),
        ("os.open('/srv/sub/data', os.O_PATH)", Program(app())),
        ("mapped(writer('/srv/sub/data'))", Program(app())),
        ("thread(FS, lambda: os.chdir('/srv/sub'))", Program(app())),
        ("thread(FILES, lambda: directory('/srv'))", Program(app())),
        ("thread(NEWNS, lambda: None)", Mount("/srv".into(), app())),
        ("namespace()", Mount("/srv".into(), app())),
        ("pin(namespace())", Mount("/srv".into(), app())),
        ("bind('/srv/sub', '/mnt')", Mount("/mnt".into(), app())),
        ("bind('/srv/sub', '/mnt'); os.chdir('/mnt'); detach('/mnt')", DetachedMount(app())),
        ("bind('/srv/sub', '/mnt'); writer('/mnt/data'); detach('/mnt')", data()),
        ("bind('/srv/sub', '/mnt'); reader('/mnt/data'); detach('/mnt')", data()),
        ("overlay()", Overlay("/mnt".into(), app())),
        ("overlay(); directory('/mnt'); detach('/mnt')", DetachedMount(app())),
        ("overlay(); writer('/mnt/data'); detach('/mnt')", DetachedMount(app())),
        ("send(directory('/srv'))", InTransit(app())),
        ("name('systemd'); send(writer('/srv/sub/data'))", data()),
    ] {
        assert_eq!(found(&lab, case, true), Some(access), "{case}");
    }
    let covered = found(&lab, "pin(namespace()); bind('/proc/uptime', '/pin')", true);
    assert!(matches!(covered, Some(Unknown(_))), "{covered:?}");
}

#[test]
fn those_that_cannot_write_hold_no_move() {
    let Some(lab) = Lab::open(&["python3"]) else { return };
    for case in [
        "mapped(reader('/srv/sub/data'))",
        "call('mount', None, '/srv', None, 0x1021, None); reader('/srv/sub/data')",
        "os.mkfifo('/srv/pipe'); os.symlink('/', '/srv/link'); os.memfd_create('memory')",
        "os.chdir('/other/sub'); log = open('log', 'w')",
        "detach('/srv'); pin(namespace()); directory('/proc/self/ns/net')",
        "name('(sd-pam)'); send(directory('/proc/self/ns/net'))",
        "name('systemd'); send(directory('/proc/self/ns/net'))",
    ] {
        assert_eq!(found(&lab, case, true), None, "{case}");
    }
    assert_eq!(found(&lab, "overlay(); send(directory('/'))", false), None);
}
