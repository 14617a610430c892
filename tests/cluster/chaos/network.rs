//! Links that lose packets, or delay them. Each fault ends with its value.

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use super::disk::can_run;
use crate::health::members::{catch_up, leader, with_members};
use crate::lab::{Lab, Node, wait_for};
use seedbed_test_support::lab::Namespace;

/// A rule of nftables that drops packets which arrive at a machine.
pub struct Filter<'a>(&'a Node);

impl<'a> Filter<'a> {
    /// Its own requests are answered, but none of the others reaches it.
    pub fn no_requests(node: &'a Node) -> Self {
        Self::dropping(node, "tcp dport 8443")
    }

    /// It answers the others, but gets no answers itself.
    pub fn no_answers(node: &'a Node) -> Self {
        Self::dropping(node, "tcp sport 8443")
    }

    /// One packet of ten is lost.
    pub fn lossy(node: &'a Node) -> Self {
        Self::dropping(node, "numgen random mod 10 0")
    }

    fn dropping(node: &'a Node, packets: &str) -> Self {
        let chain = "add table ip chaos; add chain ip chaos input { type filter hook input priority 0; }";
        shell(&node.space, &format!("nft '{chain}; add rule ip chaos input {packets} drop'"));
        Self(node)
    }
}

impl Drop for Filter<'_> {
    fn drop(&mut self) {
        self.0.shell("nft delete table ip chaos");
    }
}

/// The link of one machine, led through `wirefilter`, since not every kernel has netem: 50 to 60 ms each way.
pub struct Delay<'a> {
    lab: &'a Lab,
    port: usize,
    programs: Vec<Child>,
}

impl<'a> Delay<'a> {
    pub fn of(lab: &'a Lab, number: usize) -> Self {
        let port = number + 1;
        let mut delay = Self { lab, port, programs: Vec::new() };
        let taps = format!(
            "ip link add slow{port} up type bridge; ip tuntap add near{port} mode tap; ip tuntap add far{port} mode tap
             ip link set near{port} master slow{port} up; ip link set far{port} master lab up"
        );
        shell(&lab.network.hub, &taps);
        let dir = tempfile::tempdir_in(lab.dir.path()).expect("a directory").keep().join("switch");
        delay.spawn(&format!("exec vde_switch --hub --tap near{port} --sock {}", dir.display()));
        wait_for("vde_switch", Duration::from_secs(60), || {
            shell(&lab.network.hub, "ss -xl").contains(&*dir.to_string_lossy())
        });
        delay.spawn(&format!("exec wirefilter -v {}:tap://far{port} -d 55+5", dir.display()));
        wait_for("wirefilter", Duration::from_secs(60), || {
            shell(&lab.network.hub, &format!("ip link show far{port}")).contains("LOWER_UP")
        });
        shell(&lab.network.hub, &format!("ip link set v{port} master slow{port}"));
        delay
    }

    /// Both programs end with their standard input.
    fn spawn(&mut self, line: &str) {
        let child = command(&self.lab.network.hub, line)
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
        self.programs.push(child.expect("a program"));
    }
}

impl Drop for Delay<'_> {
    fn drop(&mut self) {
        for program in &mut self.programs {
            let _ = program.kill();
            let _ = program.wait();
        }
        let port = self.port;
        let line =
            format!("ip link set v{port} master lab; for it in far near slow; do ip link del ${{it}}{port}; done");
        let _ = command(&self.lab.network.hub, &line).status();
    }
}

fn command(space: &Namespace, line: &str) -> Command {
    let mut command = space.command("sh");
    command.args(["-ec", line]);
    command
}

fn shell(space: &Namespace, line: &str) -> String {
    let out = command(space, line).output().expect("run sh");
    assert!(out.status.success(), "{line}: {}", String::from_utf8_lossy(&out.stderr));
    String::from_utf8_lossy(&out.stdout).into_owned()
}

/// A new connection takes three round trips, which is longer than a candidate waits for a vote.
#[test]
fn a_leader_is_elected_over_a_slow_link() {
    if !can_run() {
        return;
    }
    with_members(3, |lab| {
        let old = leader(lab);
        let _delay = Delay::of(lab, (old + 1) % 3);
        lab.nodes[old].signal("KILL");
        catch_up(&lab.nodes[(old + 2) % 3]);
    });
}
