//! Backups of the database, lost quorums, new addresses and new certificates.

mod backups;
mod certificate;
mod quorum;
mod renumbering;
mod restores;

use std::time::Duration;

use serde_json::json;

use crate::health::members::catch_up;
use crate::lab::{Lab, Node, wait_for, with_three};

const TIMEOUT: Duration = Duration::from_secs(60);

/// Runs a test with three voters on imagined hosts.
fn with_cluster(test: impl FnOnce(&mut Lab)) {
    with_three(|lab| {
        form(lab);
        test(lab);
    });
}

/// Forms a cluster of the first three machines, which all have the profile `before`.
fn form(lab: &mut Lab) {
    lab.start_imagined();
    let file = lab.list(&["node1", "node2", "node3"]);
    for node in &lab.nodes[..3] {
        node.run_ok(&["init", "--preseed", &file]);
    }
    wait_whole(&lab.nodes[..3], "before");
}

fn start(nodes: &mut [Node]) {
    nodes.iter_mut().for_each(|node| node.start_with(&["--host", "fake"]));
    nodes.iter().for_each(|node| wait_for("a daemon", TIMEOUT, || node.get("/1.0").is_some()));
}

/// Restarts a daemon as one that dies at this failpoint.
fn restart_to_crash(node: &mut Node, failpoint: &str) {
    node.kill9();
    node.start_with(&["--host", "fake", "--crash-at", failpoint]);
    catch_up(node);
}

/// Waits until three members vote and are online, and a new profile has reached them.
fn wait_whole(nodes: &[Node], profile: &str) {
    for node in nodes {
        wait_for("three voters", TIMEOUT, || {
            let members = node.get("/1.0/cluster/members?recursion=1").unwrap_or_default();
            let online = members.as_array().into_iter().flatten().filter(|member| member["status"] == "Online");
            online.filter(|member| member["roles"].to_string().contains("\"database\"")).count() == 3
        });
    }
    create(&nodes[2], profile);
    wait_for("the profile everywhere", TIMEOUT, || nodes.iter().all(|node| has(node, profile)));
}

/// Creates a profile as soon as the member takes writes.
fn create(node: &Node, profile: &str) {
    wait_for(&format!("a write through {}", node.name), TIMEOUT, || {
        node.request("POST", "/1.0/profiles", Some(&json!({ "name": profile })));
        has(node, profile)
    });
}

fn has(node: &Node, profile: &str) -> bool {
    node.get(&format!("/1.0/profiles/{profile}")).is_some()
}

fn lacks(node: &Node, profile: &str) -> bool {
    node.request("GET", &format!("/1.0/profiles/{profile}"), None).0 == 404
}

/// Types a line in the laboratory's directory. It must end with this code, and say this.
#[track_caller]
fn says(node: &Node, line: &str, code: i32, words: &str) {
    let out = node.type_in(node.state_dir.parent().expect("the laboratory's directory"), line);
    let said = format!("{}{}", String::from_utf8_lossy(&out.stdout), String::from_utf8_lossy(&out.stderr));
    assert!(out.status.code() == Some(code) && said.contains(words), "{}: {line}\n{}\n{said}", node.name, out.status);
}

#[track_caller]
fn ok(node: &Node, line: &str) {
    says(node, line, 0, "");
}

/// The same for a line that may meet an election, and is safe to repeat. Returns its standard output.
fn soon_says(node: &Node, line: &str, code: i32, words: &str) -> String {
    let mut data = String::new();
    wait_for(&format!("`{line}` to say `{words}`"), TIMEOUT, || {
        let out = node.type_in(node.state_dir.parent().expect("the laboratory's directory"), line);
        data = String::from_utf8_lossy(&out.stdout).into_owned();
        let talk = String::from_utf8_lossy(&out.stderr);
        print!("{talk}");
        out.status.code() == Some(code) && talk.contains(words)
    });
    data
}
