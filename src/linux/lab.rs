//! A state directory of a test with a pool, an image and containers on this very machine. All of it goes when the test ends,
//! however it ends.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tar::{Builder, EntryType, Header};
use tokio::io::AsyncReadExt;
use tokio::sync::OnceCell;

use super::{RunFuture, Runner, ToolCommand, Tools, host_with};
use seedbed_host::{
    ContainerStep, DesiredContainer, DesiredPool, DesiredVolume, ExecRequest, ExpectedImage, Fingerprint, Host,
    HostError, IdRange, ImagePart, Limits, PoolStep, StepContext, VolumeId, VolumeKind, VolumeSource, VolumeStep,
};
use seedbed_model::{Config, Revision};
use seedbed_test_support::{lab, skip};

/// The first program of the tests' containers: it ends when it is asked to, unless it is stubborn, and waits for nobody.
const INIT: &str = "#!/bin/sh
trap '[ -e /stubborn ] || exit 0' USR2 PWR
echo \"$GREETING has begun\"
while :; do sleep 1000 & wait $!; done
";

/// What the image has of busybox.
const PROGRAMS: [&str; 27] = [
    "sh", "sleep", "cat", "echo", "ls", "id", "env", "pwd", "ps", "mount", "umount", "true", "false", "ip", "stty",
    "dd", "head", "tail", "kill", "touch", "stat", "nproc", "reboot", "seq", "wc", "ln", "rm",
];

static ENGINE: Mutex<()> = Mutex::new(());

/// A machine for one test.
pub struct Lab {
    dir: tempfile::TempDir,
    /// The machine as a daemon uses it.
    pub host: Host,
    image: OnceCell<Fingerprint>,
    engine_turn: Option<MutexGuard<'static, ()>>,
}

impl Lab {
    /// `None`, with a printed reason, where the test cannot run.
    pub fn open(tools: &[&str]) -> Option<Self> {
        let is_there = |tool: &&&str| {
            ["/usr/sbin", "/usr/bin", "/sbin", "/bin"].iter().any(|dir| Path::new(dir).join(tool).exists())
        };
        let lacking = tools.iter().find(|tool| !is_there(tool));
        if !rustix::process::geteuid().is_root() || lacking.is_some() {
            skip(&lacking.map_or("it needs root".to_owned(), |tool| format!("it needs {tool}")));
            return None;
        }
        Some(Self::in_dir(tempfile::tempdir().expect("a directory")))
    }

    /// For tests that run containers, one test at a time. liblxc names control groups after containers, so one that stops
    /// can remove the group that its namesake in another lab has just made.
    pub fn with_engine() -> Option<Self> {
        let mut lab = Self::open(&["lxc-start", "busybox"])?;
        lab.engine_turn = Some(ENGINE.lock().unwrap_or_else(PoisonError::into_inner));
        Some(lab)
    }

    fn in_dir(dir: tempfile::TempDir) -> Self {
        std::fs::create_dir_all(dir.path().join("state")).expect("made");
        let host = host_with(&dir.path().join("state"), Arc::new(Tools));
        Self { dir, host, image: OnceCell::new(), engine_turn: None }
    }

    /// Its state directory.
    pub fn state(&self) -> PathBuf {
        self.dir.path().join("state")
    }

    /// A path beside the state directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// The machine as another daemon of the same directory sees it.
    pub fn restarted(&self) -> Host {
        self.crashing(usize::MAX)
    }

    /// The same, on which from the `left`-th program on everything fails, as when the daemon is killed.
    pub fn crashing(&self, left: usize) -> Host {
        host_with(&self.state(), Arc::new(Crashing { left: AtomicUsize::new(left) }))
    }

    /// Makes a storage pool.
    pub async fn pool(&self, name: &str, driver: &str) -> DesiredPool {
        let config = if driver == "btrfs" { Config::from([("size", "128MiB")]) } else { Config::default() };
        let pool = DesiredPool { name: name.to_owned(), uid: Revision(1), driver: driver.to_owned(), config };
        for step in [PoolStep::Make, PoolStep::Furnish] {
            self.host.storage.act(&pool, &step).await.expect("a pool");
        }
        pool
    }

    /// An image of busybox.
    pub async fn image(&self) -> Fingerprint {
        self.image.get_or_init(|| self.take_in()).await.clone()
    }

    async fn take_in(&self) -> Fingerprint {
        let mut upload = self.host.images.receive().await.expect("begun");
        upload.write(ImagePart::Metadata, &busybox()).await.expect("written");
        upload.finish(&ExpectedImage::default()).await.expect("an image").fingerprint
    }

    /// Makes a container of busybox in the pool `data`, and starts it.
    pub async fn launch(&self, name: &str) -> DesiredContainer {
        if self.host.storage.observe(&pool("data", "dir")).await.expect("looked").is_none() {
            self.pool("data", "dir").await;
        }
        let desired = desired(name);
        self.make(&desired).await;
        self.act(&desired, ContainerStep::Start).await;
        desired
    }

    /// Makes the root of a container, and configures it.
    pub async fn make(&self, desired: &DesiredContainer) {
        let make = VolumeStep::Make(VolumeSource::Image(self.image().await));
        self.host.volumes.act(&root(desired), &make, &StepContext::detached()).await.expect("a root");
        self.act(desired, ContainerStep::Configure).await;
    }

    /// Does a step that must succeed.
    pub async fn act(&self, desired: &DesiredContainer, step: ContainerStep) {
        let done = self.host.containers.act(desired, &step).await;
        if done.is_err() {
            let log = std::fs::read_to_string(self.state().join("containers").join(&desired.name).join("lxc.log"));
            println!("{}", log.unwrap_or_default());
        }
        done.unwrap_or_else(|error| panic!("{error}"));
    }

    /// Runs a script in a container: what it has written, and its exit code.
    pub async fn sh(&self, name: &str, script: &str) -> (String, i32) {
        let command = ["/bin/sh", "-c", script].map(str::to_owned).to_vec();
        self.exec(name, ExecRequest { command, ..ExecRequest::default() }).await
    }

    /// Runs a program in a container: what it has written, and its exit code.
    pub async fn exec(&self, name: &str, desired: ExecRequest) -> (String, i32) {
        let mut run = self.host.containers.exec(name, &desired).await.expect("it runs");
        let (mut text, mut errors) = (Vec::new(), Vec::new());
        let (output, complaints) = (run.output.read_to_end(&mut text), async {
            if let Some(stream) = &mut run.errors {
                stream.read_to_end(&mut errors).await.expect("read");
            }
        });
        let (read, ()) = tokio::join!(output, complaints);
        read.expect("read");
        let code = run.control.ended().await.expect("it ended");
        (String::from_utf8_lossy(&[text, errors].concat()).into_owned(), code)
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        let containers = self.state().canonicalize().unwrap_or_default().join("containers");
        for name in std::fs::read_dir(&containers).into_iter().flatten().flatten() {
            let name = name.file_name();
            let args = ["-P".as_ref(), containers.as_os_str(), "-n".as_ref(), &name, "-k".as_ref()];
            let _it_may_have_ended = std::process::Command::new("lxc-stop").args(args).output();
        }
        let table = std::fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
        let below = self.dir.path().to_string_lossy().into_owned();
        for at in table.lines().rev().filter_map(|line| line.split(' ').nth(4)).filter(|at| at.starts_with(&below)) {
            let _ = rustix::mount::unmount(at, rustix::mount::UnmountFlags::DETACH);
        }
    }
}

/// A network of a test's own, entered as `ip netns exec` does it: with a `/sys` that shows it. Only the thread of the test is there.
pub struct Namespace {
    _removed_on_drop: lab::Namespace,
}

impl Namespace {
    /// Enters a new one. Nothing of it is left when it is dropped.
    pub fn enter() -> Self {
        use rustix::mount::{MountFlags, MountPropagationFlags, UnmountFlags, mount, mount_change, unmount};
        use rustix::thread::{LinkNameSpaceType, UnshareFlags, move_into_link_name_space, unshare_unsafe};
        let namespace = lab::Namespace::create();
        let file = std::fs::File::open(namespace.path()).expect("it has a file");
        let network = Some(LinkNameSpaceType::Network);
        move_into_link_name_space(std::os::fd::AsFd::as_fd(&file), network).expect("root may enter it");
        #[expect(unsafe_code, reason = "a thread is prepared")]
        // SAFETY: no open files are taken from other threads.
        let alone = unsafe { unshare_unsafe(UnshareFlags::NEWNS) };
        alone.expect("a mount namespace");
        mount_change("/", MountPropagationFlags::DOWNSTREAM | MountPropagationFlags::REC).expect("nobody else sees it");
        unmount("/sys", UnmountFlags::DETACH).expect("unmounted");
        mount("sysfs", "/sys", "sysfs", MountFlags::empty(), None).expect("a new /sys");
        Self { _removed_on_drop: namespace }
    }
}

fn pool(name: &str, driver: &str) -> DesiredPool {
    DesiredPool { name: name.to_owned(), uid: Revision(1), driver: driver.to_owned(), config: Config::default() }
}

/// A container as most tests want it. Each has numbers of its own for its users, also beside other tests.
pub fn desired(name: &str) -> DesiredContainer {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let first = 1_000_000 + IdRange::COUNT * COUNT.fetch_add(1, Ordering::Relaxed);
    DesiredContainer {
        name: name.to_owned(),
        uid: Revision(7),
        hostname: format!("host-{name}"),
        architecture: std::env::consts::ARCH.to_owned(),
        root: VolumeId { pool: "data".to_owned(), kind: VolumeKind::Container, name: name.to_owned() },
        ids: IdRange { first, count: IdRange::COUNT },
        limits: Limits::default(),
        environment: BTreeMap::from([("GREETING".to_owned(), "it".to_owned())]),
        devices: BTreeMap::new(),
        nesting: false,
        settings: Default::default(),
    }
}

/// The volume of a container's root.
pub fn root(desired: &DesiredContainer) -> DesiredVolume {
    DesiredVolume { id: desired.root.clone(), uid: desired.uid, size: None }
}

/// An image of busybox, as LXD's unified tarballs are.
pub fn busybox() -> Vec<u8> {
    let mut image = Builder::new(Vec::new());
    let header = |kind: EntryType, mode: u32, size: usize| {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(mode);
        header.set_size(size as u64);
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(1_000_000_000);
        header
    };
    let program = std::fs::read("/bin/busybox").expect("busybox is installed");
    let metadata = format!("architecture: {}\nproperties: {{os: Busybox}}\n", std::env::consts::ARCH);
    let files: [(&str, u32, &[u8]); 5] = [
        ("metadata.yaml", 0o644, metadata.as_bytes()),
        ("rootfs/bin/busybox", 0o755, &program),
        ("rootfs/sbin/init", 0o755, INIT.as_bytes()),
        ("rootfs/etc/passwd", 0o644, b"root:x:0:0:root:/root:/bin/sh\n"),
        ("rootfs/etc/group", 0o644, b"root:x:0:\n"),
    ];
    for directory in ["dev", "proc", "sys", "tmp", "run", "root", "var", "mnt"] {
        let mut header = header(EntryType::Directory, 0o755, 0);
        image.append_data(&mut header, format!("rootfs/{directory}"), &b""[..]).expect("added");
    }
    for (path, mode, holds) in files {
        image.append_data(&mut header(EntryType::Regular, mode, holds.len()), path, holds).expect("added");
    }
    for program in PROGRAMS {
        image
            .append_link(&mut header(EntryType::Symlink, 0o777, 0), format!("rootfs/bin/{program}"), "busybox")
            .expect("added");
    }
    image.into_inner().expect("an image")
}

/// Lets everything from the `left`-th program on fail, as a crash would.
struct Crashing {
    left: AtomicUsize,
}

impl Runner for Crashing {
    fn run(&self, command: ToolCommand) -> RunFuture<'_> {
        let can = self.left.try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1)).is_ok();
        if can {
            return Tools.run(command);
        }
        Box::pin(std::future::ready(Err(HostError::passing(format!("run `{command}`"), "Crash", "the power is gone"))))
    }
}
