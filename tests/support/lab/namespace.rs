//! A network namespace without a route out, and the ways to run a program in it.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

/// `/sys` has to show the interfaces of the namespace, and still the cgroups of the machine.
const MOUNTS: &str = "mount -t tmpfs none /run; mkdir /run/cgroup; mount --rbind /sys/fs/cgroup /run/cgroup
mount -t sysfs sysfs /sys; mount --rbind /run/cgroup /sys/fs/cgroup; umount -l /run/cgroup";

/// Whether namespaces can be created here. If not, it reports the test as skipped.
pub fn can_run() -> bool {
    let is_root = Command::new("id").arg("-u").output().is_ok_and(|out| out.stdout == b"0\n");
    let has_ip = Command::new("ip").arg("-V").output().is_ok();
    if !(is_root && has_ip) {
        crate::skip("network namespaces need root and the package iproute2");
    }
    is_root && has_ip
}

/// A network namespace. Dropping it kills the processes in it.
pub struct Namespace(String);

impl Namespace {
    /// Creates a namespace that has only its loopback interface.
    pub fn create() -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!("sbt{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        ip(&format!("netns add {name}"));
        let namespace = Self(name);
        namespace.ip("link set lo up");
        namespace
    }

    /// The name for `ip netns`.
    pub fn name(&self) -> &str {
        &self.0
    }

    /// The file for `setns(2)`.
    pub fn path(&self) -> PathBuf {
        Path::new("/run/netns").join(&self.0)
    }

    pub(super) fn ip(&self, arguments: &str) {
        ip(&format!("-n {} {arguments}", self.0));
    }

    /// A program with mounts of its own, whose `/sys` shows these interfaces and no cgroups.
    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.0]).arg(program);
        command
    }

    /// A program that keeps the mounts of the machine.
    pub fn command_with_host_mounts(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new("nsenter");
        command.arg(format!("--net={}", self.path().display())).arg(program);
        command
    }

    /// A program with its own mounts, environment and processes, so that its containers end with it. The script `setup`
    /// runs first. Both run in `home`, and find the programs in `home/bin`.
    pub fn isolated_command(&self, home: &Path, setup: &str, program: impl AsRef<OsStr>) -> Command {
        let mut command = self.command_with_host_mounts("unshare");
        command.args(["--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-ec"]);
        command.arg(format!("{MOUNTS}\n{setup}\nexec \"$0\" \"$@\"")).arg(program);
        command.current_dir(home).env_clear().env("HOME", home);
        command.env("PATH", format!("{}/bin:/usr/sbin:/usr/bin:/sbin:/bin", home.display()));
        command
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        // Daemons leave helpers such as dnsmasq behind.
        let pids = Command::new("ip").args(["netns", "pids", &self.0]).output().map(|out| out.stdout);
        // A test may have entered the namespace itself.
        let own = std::process::id().to_string();
        for pid in String::from_utf8_lossy(&pids.unwrap_or_default()).split_whitespace().filter(|pid| *pid != own) {
            let _ = Command::new("kill").args(["-9", pid]).output();
        }
        let _ = Command::new("ip").args(["netns", "del", &self.0]).status();
    }
}

fn ip(arguments: &str) {
    let out = Command::new("ip").args(arguments.split(' ')).output().expect("run ip");
    assert!(out.status.success(), "ip {arguments}: {}", String::from_utf8_lossy(&out.stderr));
}
