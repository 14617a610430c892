//! How machines come into a cluster, change their names and leave it.

mod disks;
mod init;
mod join;
mod leave;
mod rename;
mod second_cluster;
mod terminal;

use std::time::Duration;

use serde_json::Value;

use crate::book::Page;
use crate::instances::{equip, lacking};
use crate::lab::{Lab, Node, wait_for, with};
use seedbed_test_support::skip;

const TIMEOUT: Duration = Duration::from_secs(60);
const FIRST: &str = "config: {core.https_address: '10.93.0.1:8443'}\ncluster: {server_name: node1, enabled: true}\n";

/// Runs a test with so many machines, whose daemons are not started yet.
fn with_machines(count: usize, test: impl FnOnce(&mut Lab)) {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc and busybox-static)"));
    }
    with(&["10.93.0.1", "10.93.0.2", "10.93.0.3", "10.93.0.4"][..count], |lab| {
        // The DHCP server is not root, and a scratch directory is closed to others.
        lab.nodes[0].shell(&format!("chmod 711 {}", lab.dir.path().display()));
        test(lab);
    });
}

/// Forms a cluster of the first machines.
fn form(lab: &Lab, count: usize) {
    lab.nodes[0].run_ok(&["init", "--preseed", "--new-cluster", &lab.write("first.yaml", FIRST)]);
    for node in &lab.nodes[1..count] {
        node.run_ok(&["cluster", "join", &token(lab, &node.name)]);
    }
    if count == 3 {
        let votes =
            |member: &&Value| member["roles"].as_array().is_some_and(|roles| roles.contains(&"database".into()));
        wait_for("three voters", TIMEOUT, || {
            let members = get(&lab.nodes[0], "cluster/members?recursion=1");
            members.as_array().into_iter().flatten().filter(votes).count() == 3
        });
    }
}

/// Gives the first machine and its cluster a pool, a bridge and the image `busybox`.
fn furnish(lab: &Lab) {
    run(&lab.nodes[0], &format!("image import {} --alias busybox", equip(lab)));
}

fn token(lab: &Lab, arguments: &str) -> String {
    run(&lab.nodes[0], &format!("cluster add {arguments}"))
}

/// Types the command of a page that prints a token, and puts that into the following ones.
fn take_token(page: &mut Page, lab: &Lab, start: &str) {
    page.run_until(lab, start);
    let token = page.run(&lab.nodes[0], start);
    page.replace("TOKEN", token.trim());
}

/// The output of a command that must succeed.
fn run(node: &Node, line: &str) -> String {
    node.run_ok(&line.split(' ').collect::<Vec<_>>()).trim().to_owned()
}

/// A command must end with this code, and say this.
#[track_caller]
fn says(node: &Node, line: &str, code: i32, expected: &str) {
    let said = node.run_exit(&line.split(' ').collect::<Vec<_>>(), code);
    assert!(said.contains(expected), "seedbed {line}\n{said}");
}

/// What the API has below `/1.0`, or null.
fn get(node: &Node, path: &str) -> Value {
    node.get(&format!("/1.0/{path}")).unwrap_or_default()
}

fn wait_alone(node: &Node) {
    wait_for("a server that stands alone", TIMEOUT, || get(node, "cluster")["enabled"] == false);
}

/// Waits until a command says this.
fn wait_said(node: &Node, line: &str, expected: &str) {
    wait_for(expected, TIMEOUT, || {
        let out = node.run(&line.split(' ').collect::<Vec<_>>());
        String::from_utf8_lossy(&[out.stdout, out.stderr].concat()).contains(expected)
    });
}
