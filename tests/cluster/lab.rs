//! Drives Seedbed's daemons on the machines of `seedbed_test_support::lab`.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::wire;
pub use seedbed_test_support::lab::can_run;
use seedbed_test_support::lab::{Namespace, Network, Process, wait_within};

pub const PROGRAM: &str = env!("CARGO_BIN_EXE_seedbed");

/// Some machines on one network, each a namespace of its own.
pub struct Lab {
    pub nodes: Vec<Node>,
    pub network: Network,
    pub dir: TempDir,
}

/// One machine of the laboratory.
pub struct Node {
    pub name: String,
    pub address: String,
    pub state_dir: PathBuf,
    pub space: Namespace,
    /// The program of its daemon and of its commands.
    pub program: PathBuf,
    log: PathBuf,
    daemon: Option<Process>,
    /// Earlier daemons that nobody has waited for. A second start must not kill them.
    replaced: Vec<Process>,
}

/// Runs `test` in a laboratory with a machine for each address, all in one /24.
pub fn with(addresses: &[&str], test: impl FnOnce(&mut Lab)) {
    if can_run() {
        test(&mut Lab::new(addresses));
    }
}

/// One daemon on a simulated host, with the pool `data` and a root disk in the default profile.
pub fn with_simulated(test: impl FnOnce(&Lab)) {
    with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        let profile = "profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]";
        lab.sh(0, &format!("seedbed storage create data dir; echo '{profile}' | seedbed apply -"), &[]);
        test(lab);
    });
}

/// Three machines at 10.93.0.1 to .3, which is where `examples/three-members.yaml` puts them.
pub fn with_three(test: impl FnOnce(&mut Lab)) {
    with(&["10.93.0.1", "10.93.0.2", "10.93.0.3"], test);
}

impl Lab {
    fn new(addresses: &[&str]) -> Self {
        let dir = tempfile::Builder::new().prefix("seedbed-lab").tempdir().expect("a scratch directory");
        let mut lab = Self { nodes: Vec::new(), network: Network::create(), dir };
        for (index, address) in addresses.iter().enumerate() {
            lab.plug(index + 1, address);
        }
        lab
    }

    fn plug(&mut self, number: usize, address: &str) {
        let space = self.network.add_machine(number, address);
        let name = format!("node{number}");
        let state_dir = self.dir.path().join(&name);
        self.nodes.push(Node {
            log: self.dir.path().join(format!("{name}.log")),
            address: (*address).to_owned(),
            name,
            state_dir,
            space,
            program: PROGRAM.into(),
            daemon: None,
            replaced: Vec::new(),
        });
    }

    /// Starts every daemon and waits until each answers.
    pub fn start_all(&mut self) {
        for node in &mut self.nodes {
            node.start();
        }
        for node in &self.nodes {
            node.wait_ready();
        }
    }

    /// The same with daemons that imagine their storage and networks.
    pub fn start_imagined(&mut self) {
        for node in &mut self.nodes {
            node.start_with(&["--host", "fake"]);
        }
        for node in &self.nodes {
            node.wait_ready();
        }
    }

    /// Takes a machine's cable out or puts it back.
    pub fn cable(&self, number: usize, state: &str) {
        self.network.set_port(number, state);
    }

    /// Writes a file for the commands to read.
    pub fn write(&self, name: &str, text: &str) -> String {
        let path = self.dir.path().join(name);
        fs::write(&path, text).expect("write a file of the laboratory");
        path.to_string_lossy().into_owned()
    }

    /// Runs a script on the first machine, which must exit with `code` and print all `parts`. Returns both outputs.
    #[track_caller]
    pub fn sh(&self, code: i32, script: &str, parts: &[&str]) -> String {
        let out = self.nodes[0].type_in(self.dir.path(), &format!("set -e; exec 2>&1\n{script}"));
        let text = String::from_utf8_lossy(&out.stdout).into_owned();
        assert_eq!(out.status.code(), Some(code), "{script}\n{text}");
        for part in parts {
            assert!(text.contains(part), "{script}\n`{part}` is not in:\n{text}");
        }
        text
    }

    /// Runs a script on the first machine until it succeeds.
    pub fn until(&self, script: &str) {
        wait_for(script, Duration::from_secs(90), || self.nodes[0].type_in(self.dir.path(), script).status.success());
    }

    /// Forms a cluster of all machines from one manifest with `cluster.members`, which it returns.
    pub fn form(&mut self) -> String {
        let all = self.nodes.len();
        self.form_of(all)
    }

    /// Starts all machines and forms a cluster of the first ones; the manifest names them all.
    pub fn form_of(&mut self, count: usize) -> String {
        self.start_all();
        let names: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
        let file = self.list(&names);
        // Without the flag it would listen for an earlier cluster first.
        self.nodes[0].run_ok(&["init", "--preseed", "--new-cluster", &file]);
        for node in &self.nodes[1..count] {
            node.run_ok(&["init", "--preseed", &file]);
        }
        self.nodes[0].wait_members(count, "Online");
        file
    }

    /// Lets the password of the list admit anybody, at any time.
    pub fn trust_password(&self) {
        self.nodes[1].run_ok(&["config", "set", "core.trust_password=sekret"]);
    }

    /// Writes a manifest that lists these machines in this order.
    pub fn list(&self, names: &[&str]) -> String {
        let node = |name: &str| self.nodes.iter().find(|node| node.name == name).expect("a machine of the laboratory");
        let entry = |name: &&str| format!("    {name}: {{address: \"{}:8443\"}}\n", node(name).address);
        let members: String = names.iter().map(entry).collect();
        self.write(
            "form.yaml",
            &format!("cluster:\n  enabled: true\n  cluster_password: sekret\n  members:\n{members}"),
        )
    }

    /// The machine that leads, asked of any that answers.
    pub fn leader(&self) -> usize {
        let mut found = None;
        wait_for("a leader", Duration::from_secs(90), || {
            found = self.nodes.iter().filter(|node| node.is_running()).find_map(|node| {
                let members = node.get("/1.0/cluster/members?recursion=1")?;
                let leads = |member: &&Value| {
                    member["roles"].as_array().is_some_and(|roles| roles.iter().any(|role| role == "database-leader"))
                        && member["status"] == "Online"
                };
                let name = members.as_array()?.iter().find(leads)?["server_name"].as_str()?.to_owned();
                self.nodes.iter().position(|node| node.name == name && node.is_running())
            });
            found.is_some()
        });
        found.expect("waited until there was one")
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for node in &self.nodes {
                node.show_log();
            }
        }
        for node in &mut self.nodes {
            node.kill9();
            node.end_containers();
        }
    }
}

impl Node {
    /// Starts the daemon without waiting for it.
    pub fn start(&mut self) {
        self.start_with(&[]);
    }

    /// Starts the daemon so that it ends itself, as `kill -9` does, at this instant of a join.
    pub fn start_mortal(&mut self, instant: &str) {
        self.start_with(&["--crash-at", instant]);
    }

    /// Starts the daemon with a clock that is so far from everybody else's, as in `+2h`.
    pub fn start_skewed(&mut self, skew: &str) {
        self.start_as(&["faketime", "-f", skew], &[]);
    }

    /// Starts the daemon with further arguments.
    pub fn start_with(&mut self, arguments: &[&str]) {
        self.start_as(&[], arguments);
    }

    /// Starts the daemon through another program, with further arguments.
    pub fn start_as(&mut self, around: &[&str], arguments: &[&str]) {
        let mut command = self.space.command("env");
        command.args(around);
        command.arg(&self.program).args(["daemon", "--log", "info", "--state-dir"]);
        command.arg(&self.state_dir).args(arguments);
        self.replaced.extend(self.daemon.replace(Process::start(&mut command, &self.log)));
    }

    /// Waits until the daemon answers: what it shows may be old, when most others are away.
    pub fn wait_ready(&self) {
        let arguments = ["waitready", "--timeout", "90"];
        let out = self.run(&arguments);
        let code = if out.status.code() == Some(4) { 4 } else { 0 };
        self.must(&arguments, code, out);
    }

    /// `kill -9`, as a power cut of this process alone.
    pub fn kill9(&mut self) {
        self.daemon = None;
    }

    /// Ends the containers, which outlive their daemon.
    fn end_containers(&self) {
        let all = self.state_dir.join("containers");
        for name in fs::read_dir(&all).into_iter().flatten().flatten() {
            let mut command = self.space.command("lxc-stop");
            command.args(["--kill", "--lxcpath"]).arg(&all);
            let _ = command.arg("--name").arg(name.file_name()).output();
        }
    }

    /// Whether the daemon has ended by itself by now.
    pub fn has_died(&mut self) -> bool {
        let ended = self.daemon.as_mut().is_none_or(|daemon| daemon.0.try_wait().is_ok_and(|status| status.is_some()));
        if ended {
            self.daemon = None;
        }
        ended
    }

    /// The exit code of a daemon that has ended by itself by now; -1 where a signal ended it.
    pub fn ended(&mut self) -> Option<i32> {
        let status = self.daemon.as_mut()?.0.try_wait().expect("its status")?;
        self.daemon = None;
        Some(status.code().unwrap_or(-1))
    }

    /// What its daemons have said so far.
    pub fn log(&self) -> String {
        fs::read_to_string(&self.log).unwrap_or_default()
    }

    /// Sends the daemon a signal.
    pub fn signal(&self, name: &str) {
        let sent = Command::new("kill").args([format!("-{name}"), self.pid().to_string()]).status();
        assert!(sent.is_ok_and(|status| status.success()), "signal {name} to {}", self.name);
    }

    /// Stops the daemon as a service manager does, and waits for its end, which must be a good one.
    pub fn stop(&mut self) {
        self.signal("TERM");
        let (name, mut code) = (self.name.clone(), None);
        wait_for(&format!("the end of {name}"), Duration::from_secs(90), || {
            code = code.or_else(|| self.ended());
            code.is_some()
        });
        assert_eq!(code, Some(0), "{name} was stopped");
    }

    /// Waits for the end of a daemon that was started to die.
    pub fn wait_dead(&mut self) {
        let name = self.name.clone();
        wait_for(&format!("the end of {name}"), Duration::from_secs(90), || self.has_died());
    }

    pub fn is_running(&self) -> bool {
        self.daemon.is_some()
    }

    pub fn pid(&self) -> u32 {
        self.daemon.as_ref().expect("a running daemon").0.id()
    }

    /// Runs `seedbed` with this member's state directory, in this machine's network.
    pub fn run(&self, arguments: &[&str]) -> Output {
        self.run_with(arguments, "")
    }

    pub fn run_with(&self, arguments: &[&str], input: &str) -> Output {
        let mut child = self.spawn(arguments);
        child.stdin.take().expect("piped").write_all(input.as_bytes()).expect("feed the command");
        child.wait_with_output().expect("wait for the command")
    }

    /// Types a whole line in a directory, as it stands in the book: with quotes, comments and redirections.
    pub fn type_in(&self, dir: &Path, line: &str) -> Output {
        let programs = Path::new(PROGRAM).parent().expect("its directory").to_string_lossy();
        let line = format!("PATH='{programs}':$PATH\n{line}");
        self.space
            .command("sh")
            .args(["-c", &line])
            .current_dir(dir)
            .env("SEEDBED_DIR", &self.state_dir)
            .env("LXD_DIR", &self.state_dir)
            .env("LXD_CONF", self.state_dir.with_file_name("lxc"))
            .env("INCUS_DIR", &self.state_dir)
            .env("INCUS_CONF", self.state_dir.with_file_name("incus"))
            .env("SEEDBED_CONF", self.state_dir.with_file_name("client-conf"))
            .stdin(Stdio::null())
            .output()
            .expect("run a line")
    }

    pub fn spawn(&self, arguments: &[&str]) -> Child {
        let mut command = self.space.command(&self.program);
        command.args(arguments).env("SEEDBED_DIR", &self.state_dir);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.spawn().expect("start a command")
    }

    /// Runs `seedbed`, which must exit with 0, and returns its standard output.
    pub fn run_ok(&self, arguments: &[&str]) -> String {
        self.must(arguments, 0, self.run(arguments))
    }

    /// Runs `seedbed`, which must exit with `code`, and returns both its outputs in one.
    pub fn run_exit(&self, arguments: &[&str], code: i32) -> String {
        let out = self.run(arguments);
        let talk = String::from_utf8_lossy(&out.stderr).into_owned();
        self.must(arguments, code, out) + &talk
    }

    fn must(&self, arguments: &[&str], code: i32, out: Output) -> String {
        let (data, talk) = (String::from_utf8_lossy(&out.stdout), String::from_utf8_lossy(&out.stderr));
        // The cause comes first, because the summary of `tests/steps.sh` shows only the first lines.
        let (name, status) = (&self.name, out.status);
        assert_eq!(status.code(), Some(code), "{name}: seedbed {arguments:?}: {status}\n{talk}\n{data}");
        data.into_owned()
    }

    /// Starts any program in this machine's network, without waiting for it.
    pub fn spawn_program(&self, words: &[&str]) -> Child {
        let mut command = self.space.command(words[0]);
        command.args(&words[1..]);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        command.spawn().expect("start a program")
    }

    /// Runs any program in this machine's network.
    pub fn shell(&self, line: &str) -> String {
        let out = self.space.command("sh").args(["-c", line]).output().expect("run sh");
        String::from_utf8_lossy(&out.stdout).into_owned() + &String::from_utf8_lossy(&out.stderr)
    }

    /// One request to this member's unix socket: the status and the answer's metadata, or its error text.
    pub fn request(&self, method: &str, path: &str, body: Option<&Value>) -> (u16, Value) {
        wire::request(&self.state_dir.join("unix.socket"), method, path, body)
            .unwrap_or_else(|cause| (0, Value::String(cause.to_string())))
    }

    pub fn get(&self, path: &str) -> Option<Value> {
        match self.request("GET", path, None) {
            (200, value) => Some(value),
            _ => None,
        }
    }

    /// Waits until this member sees `count` members, all with this status.
    pub fn wait_members(&self, count: usize, status: &str) {
        wait_for(&format!("{count} members {status} on {}", self.name), Duration::from_secs(90), || {
            let members = self.get("/1.0/cluster/members?recursion=1");
            let all = members.as_ref().and_then(Value::as_array);
            all.is_some_and(|list| list.len() == count && list.iter().all(|member| member["status"] == status))
        });
    }

    /// Waits until an LXD path shows this status.
    pub fn wait_status(&self, path: &str, status: &str) {
        wait_for(&format!("{path} {status} on {}", self.name), Duration::from_secs(90), || {
            self.get(path).is_some_and(|object| object["status"] == status)
        });
    }

    /// How many entries this member's Raft log has had besides those that an election writes: one a term.
    pub fn entries(&self) -> i64 {
        let state = self.get("/1.0/seedbed/objects").expect("the stored objects");
        let (_, metrics) = self.request("GET", "/1.0/metrics", None);
        let metrics = metrics.as_str().expect("text, not JSON").to_owned();
        let term = metrics.lines().find_map(|line| line.strip_prefix("seedbed_raft_term ")?.parse::<f64>().ok());
        state["last_log_index"].as_i64().expect("a log index") - term.expect("a term") as i64
    }

    /// The same as soon as nothing is written any more for half a second.
    pub fn settled_entries(&self) -> i64 {
        let (mut entries, mut since) = (self.entries(), Instant::now());
        wait_for("the log to come to rest", Duration::from_secs(90), || {
            let now = self.entries();
            if now != entries {
                (entries, since) = (now, Instant::now());
            }
            since.elapsed() > Duration::from_millis(500)
        });
        entries
    }

    /// Fails when something besides elections was written since there were `before` entries.
    pub fn assert_not_written(&self, before: i64, what: &str) {
        let after = self.entries();
        assert!(after <= before, "{what}: {} entries were written", after - before);
    }

    pub fn certificate_doubled(&self) -> String {
        // A daemon that stands alone answers with its own.
        let shared = self.state_dir.join("cluster.crt");
        let path = if shared.exists() { shared } else { self.state_dir.join("server.crt") };
        fs::read_to_string(path).expect("the certificate that it answers with").replace('\n', "\n\n")
    }

    fn show_log(&self) {
        let text = fs::read_to_string(&self.log).unwrap_or_default();
        let tail: Vec<&str> = text.lines().rev().take(25).collect();
        println!("---- last lines of {}:", self.name);
        for line in tail.into_iter().rev() {
            println!("{line}");
        }
    }
}

/// Waits for a condition; fails the test when it does not come.
pub fn wait_for(what: &str, limit: Duration, holds: impl FnMut() -> bool) {
    wait_within(what, limit, Duration::from_millis(250), holds);
}

/// Whether a path below a member's state directory exists.
pub fn exists(node: &Node, below: &str) -> bool {
    Path::new(&node.state_dir).join(below).exists()
}
