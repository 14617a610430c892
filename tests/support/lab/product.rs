//! The real LXD and Incus, which `make lxd incus incus7` unpack.

use std::fs;
use std::path::{Path, PathBuf};

use super::{Namespace, PATIENCE, Process, can_run};
use crate::{repository_file, skip};

const SUBIDS: &str = "echo root:1000000:1000000000 >/run/subids
mount --bind /run/subids /etc/subuid; mount --bind /run/subids /etc/subgid";

/// `lxd`, `incus`, `incus7` or `incus-newest`: the directory below `target` with the programs.
#[derive(Clone, Copy)]
pub struct Product<'a>(pub &'a str);

impl Product<'_> {
    /// Whether it is a version of Incus.
    pub fn is_incus(self) -> bool {
        self.0.starts_with("incus")
    }

    /// The path of `lxd` or `incusd`.
    pub fn daemon(self) -> PathBuf {
        self.file(if self.is_incus() { "usr/libexec/incus/incusd" } else { "usr/bin/lxd" })
    }

    /// The path of `lxc` or `incus`.
    pub fn client(self) -> PathBuf {
        if self.is_incus() { self.file("usr/bin/incus") } else { "/usr/bin/lxc".into() }
    }

    fn file(self, path: &str) -> PathBuf {
        repository_file(format!("target/{}/{path}", self.0))
    }

    /// Whether the daemon can be started here. If not, it reports the test as skipped.
    pub fn can_run(self) -> bool {
        let is_unpacked = self.daemon().exists();
        if !is_unpacked {
            skip(&format!("it needs the daemon that `make {}` unpacks", self.0));
        }
        is_unpacked && can_run()
    }

    /// Starts the daemon, and waits until it answers. Its log is `STATE_DIR.log`. The script `setup` runs first, in the
    /// parent of `state_dir`, and may add mounts.
    pub fn start(self, namespace: &Namespace, state_dir: &Path, setup: &str) -> Process {
        fs::create_dir_all(state_dir).expect("a state directory");
        let (home, log) = (state_dir.parent().expect("a parent directory"), state_dir.with_extension("log"));
        let variables = [("LXD_DIR", state_dir), ("INCUS_DIR", state_dir)];
        let mut daemon = namespace.isolated_command(home, &format!("{SUBIDS}\n{setup}"), self.daemon());
        let daemon = Process::start(daemon.args(["--group", "root"]).envs(variables), &log);
        let mut wait = namespace.isolated_command(home, "", self.daemon());
        wait.args(["waitready", "--timeout", &PATIENCE.as_secs().to_string()]).envs(variables);
        let answer = wait.output().expect("run waitready");
        assert!(answer.status.success(), "{}: {answer:?}\n{}", self.0, fs::read_to_string(log).unwrap_or_default());
        daemon
    }
}
