//! Drives a real LXD or Incus, alone or as a cluster, on the machines of `seedbed_test_support::lab`.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::PathBuf;
use std::process::{Command, Stdio};

use seedbed_test_support::lab::{Namespace, Network, PATIENCE, Product};
pub use seedbed_test_support::lab::{Process, eventually};
use serde_json::Value;
use tempfile::TempDir;

pub struct Server {
    pub is_incus: bool,
    /// `lxd`, `incus`, `incus7` or `incus-newest`: the directory below `target` with its programs.
    pub product: String,
    daemons: Vec<Option<Process>>,
    machines: Vec<Namespace>,
    network: Network,
    dir: TempDir,
}

/// Runs a test on a new, empty server.
pub fn with(test: impl FnOnce(&mut Server)) {
    if let Some(mut server) = Server::start() {
        test(&mut server);
    }
}

/// Runs a test on so many standalone servers of the chosen product.
pub fn with_standalone(count: usize, test: impl FnOnce(&mut Server)) {
    let chosen = chosen();
    let Some(mut servers) = Server::start_as(&format!("{}-1", chosen.rsplit_once('-').expect("a product").0)) else {
        return;
    };
    (2..=count).for_each(|member| servers.add_member(member));
    test(&mut servers);
}

fn chosen() -> String {
    std::env::var_os("SEEDBED_REMOTE").unwrap_or_else(|| "lxd-1".into()).into_string().expect("PRODUCT-MEMBERS")
}

#[track_caller]
pub fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "`{part}` is not in:\n{text}");
    }
}

impl Server {
    pub fn start() -> Option<Self> {
        Self::start_as(&chosen())
    }

    /// Starts the server that this value of `SEEDBED_REMOTE` stands for, or reports the test as skipped.
    pub fn start_as(chosen: &str) -> Option<Self> {
        let (product, members) = chosen.rsplit_once('-').expect("PRODUCT-MEMBERS");
        let programs = Product(product);
        if !programs.can_run() {
            return None;
        }
        let dir = tempfile::Builder::new().prefix("seedbed-remote").tempdir().expect("a directory");
        let mut server = Self {
            is_incus: programs.is_incus(),
            product: product.to_owned(),
            machines: Vec::new(),
            network: Network::create(),
            daemons: Vec::new(),
            dir,
        };
        // The users of containers pass through it.
        fs::set_permissions(server.dir.path(), fs::Permissions::from_mode(0o711)).expect("permissions");
        for name in ["bin", "client"] {
            fs::create_dir(server.path(name)).expect("a directory");
        }
        symlink(env!("CARGO_BIN_EXE_seedbed"), server.path("bin/seedbed")).expect("a link");
        symlink(programs.client(), server.path("bin/lxc")).expect("a link");
        symlink(programs.daemon(), server.path("bin/daemon")).expect("a link");
        server.write("client/config.yml", "{}\n");
        (1..=members.parse().expect("a number")).for_each(|member| server.add_member(member));
        if server.is_clustered() {
            server.form_cluster();
        }
        Some(server)
    }

    pub fn members(&self) -> usize {
        self.machines.len()
    }

    pub fn is_clustered(&self) -> bool {
        self.members() > 1
    }

    /// Member N has the address 10.86.0.N, and the free interface `spare`.
    fn add_member(&mut self, member: usize) {
        self.machines.push(self.network.add_machine(member, &format!("10.86.0.{member}")));
        self.daemons.push(None);
        let script =
            "ip link add spare up type veth peer name spare-far; mkdir -p srv$MEMBER/bulk srv$MEMBER/bulk$MEMBER";
        self.sh_on(member, script);
        self.start_member(member);
    }

    pub fn start_member(&mut self, member: usize) {
        let (state_dir, setup) = (self.path(&format!("node{member}")), format!("mount --bind srv{member} /srv"));
        self.daemons[member - 1] = Some(Product(&self.product).start(&self.machines[member - 1], &state_dir, &setup));
    }

    pub fn kill_member(&mut self, member: usize) {
        self.daemons[member - 1] = None;
        let socket = self.path(&format!("node{member}/unix.socket"));
        eventually("the daemon ends", || std::os::unix::net::UnixStream::connect(&socket).is_err());
    }

    fn form_cluster(&self) {
        let init = if self.is_incus { "lxc admin init --preseed" } else { "daemon init --preseed" };
        self.sh(&format!("echo '{{config: {{core.https_address: \"10.86.0.1:8443\"}}, cluster: {{server_name: node1, enabled: true}}}}' | {init}"));
        for member in 2..=self.members() {
            let token = self.sh(&format!("lxc cluster add node{member} --quiet | tail -n 1"));
            let preseed = format!(
                "cluster: {{enabled: true, server_address: \"10.86.0.{member}:8443\", cluster_token: {}}}",
                token.trim()
            );
            self.sh_on(member, &format!("echo '{preseed}' | {init}"));
        }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).expect("a file");
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// A program in the network of a member. `lxc` is the client of the product, and the remote `local` is that member.
    fn command(&self, member: usize, program: &str) -> Command {
        let product = if self.is_incus { "INCUS" } else { "LXD" };
        let mut command = self.machines[member - 1].command_with_host_mounts(program);
        command.current_dir(self.dir.path()).stdin(Stdio::null()).env_clear();
        command.env("PATH", format!("{}:/usr/sbin:/usr/bin:/sbin:/bin", self.path("bin").display()));
        command.env("HOME", self.dir.path()).env("MEMBER", member.to_string());
        command.env(format!("{product}_DIR"), self.path(&format!("node{member}")));
        command.env(format!("{product}_CONF"), self.path("client"));
        command.env("LXD_GLOBAL_CONF", self.path("system")).env("INCUS_GLOBAL_CONF", self.path("system"));
        command
    }

    /// The exit code of a script, and all that it has printed.
    pub fn try_on(&self, member: usize, script: &str) -> (i32, String) {
        let output = self
            .command(member, "timeout")
            .args([&PATIENCE.as_secs().to_string(), "sh", "-ec", &format!("exec 2>&1\n{script}")])
            .output()
            .expect("a shell");
        (output.status.code().unwrap_or(-1), String::from_utf8_lossy(&output.stdout).into_owned())
    }

    #[track_caller]
    pub fn sh_on(&self, member: usize, script: &str) -> String {
        let (code, output) = self.try_on(member, script);
        assert_eq!(code, 0, "{script}\n{output}");
        output
    }

    #[track_caller]
    pub fn sh(&self, script: &str) -> String {
        self.sh_on(1, script)
    }

    /// Runs a script with the mounts of a member's daemon. What it leaves running ends with that daemon.
    #[track_caller]
    pub fn beside_daemon(&self, member: usize, script: &str) {
        let pid = self.daemons[member - 1].as_ref().expect("a daemon").0.id();
        self.write("beside.sh", script);
        let enter = format!("nsenter --mount=/proc/{pid}/ns/mnt --pid=/proc/{pid}/ns/pid_for_children");
        self.sh_on(member, &format!("{enter} sh -e {}", self.path("beside.sh").display()));
    }

    /// Runs `seedbed --remote local`, which must exit with this code.
    #[track_caller]
    pub fn seedbed(&self, code: i32, arguments: &str) -> String {
        let (found, output) = self.try_on(1, &format!("seedbed --remote local {arguments}"));
        assert_eq!(found, code, "seedbed {arguments}\n{output}");
        output
    }

    /// Starts the same in the background, with its output in a file.
    pub fn spawn(&self, log: &str, arguments: &str) -> Process {
        self.spawn_program(log, &format!("seedbed --remote local {arguments}"))
    }

    pub fn spawn_program(&self, log: &str, line: &str) -> Process {
        Process(self.command(1, "sh").args(["-c", &format!("exec {line} >{log} 2>&1")]).spawn().expect("a shell"))
    }

    /// Applies a manifest as `site.yaml`, and checks that a second plan is empty.
    #[track_caller]
    pub fn apply(&self, manifest: &str, options: &str) -> String {
        self.write("site.yaml", manifest);
        let output = self.seedbed(0, &format!("apply site.yaml {options}"));
        let plan = self.seedbed(0, &format!("plan site.yaml --format json {options} 2>/dev/null"));
        assert_eq!(serde_json::from_str::<Value>(&plan).expect("JSON")["changes"], serde_json::json!([]), "{plan}");
        output
    }

    /// The server's own answer.
    #[track_caller]
    pub fn get(&self, path: &str) -> Value {
        serde_json::from_str(&self.sh(&format!("lxc query '{path}'"))).expect("JSON")
    }

    /// The lines of a listing, without those of kept data.
    #[track_caller]
    pub fn live(&self, listing: &str) -> String {
        self.sh(listing).split_inclusive('\n').filter(|line| !line.contains("seedbed-kept-")).collect()
    }

    pub fn has(&self, path: &str) -> bool {
        self.try_on(1, &format!("lxc query '{path}'")).0 == 0
    }

    pub fn import_image(&self, alias: &str) {
        self.build_image(alias);
        self.sh(&format!("lxc image import {alias}.tar --alias {alias}"));
    }

    /// Builds a busybox image as `ALIAS.tar`. Its fingerprint depends only on the alias.
    pub fn build_image(&self, alias: &str) {
        let build = seedbed_test_support::repository_file("examples/busybox-image.sh");
        self.sh(&format!(
            "{} made.tar.gz; rm -rf image; mkdir image; tar -C image -xf made.tar.gz; echo {alias} > image/rootfs/etc/alias
            sed -i 's/^creation_date.*/creation_date: 1700000000/' image/metadata.yaml
            tar -C image --sort=name --mtime=@1700000000 -cf {alias}.tar metadata.yaml rootfs",
            build.display()
        ));
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("{}", self.try_on(1, "tail -n 30 *.log").1);
        }
        // A container that is killed with its daemon leaves its cgroups behind.
        for member in (1..=self.daemons.len()).filter(|member| self.daemons[member - 1].is_some()).take(1) {
            self.try_on(member, "timeout 60 lxc stop --all --force");
        }
        (1..=self.daemons.len()).for_each(|member| self.kill_member(member));
    }
}
