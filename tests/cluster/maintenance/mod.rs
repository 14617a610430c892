//! Maintenance: evacuations, upgrades, and the windows of sources.

mod evacuation;
mod programs;
mod upgrades;
mod windows;

use std::process::Child;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;

use seedbed_fake::Faults;
use serde_json::{Value, json};

use crate::instances::FURNITURE;
use crate::lab::{Lab, Node, wait_for};

const TIMEOUT: Duration = Duration::from_secs(90);

/// Forms a cluster of three machines that have been started, with the instances of a manifest.
fn form(lab: &Lab, instances: &str) {
    let members = lab.list(&["node1", "node2", "node3"]);
    for node in &lab.nodes {
        node.run_ok(&["init", "--preseed", &members]);
    }
    wait_whole(lab);
    lab.nodes[0].run_ok(&["apply", &lab.write("site.yaml", &format!("{FURNITURE}{instances}"))]);
}

/// Waits until each member knows that all three answer and vote.
pub fn wait_whole(lab: &Lab) {
    let count =
        |list: &Value, holds: fn(&Value) -> bool| list.as_array().into_iter().flatten().filter(|it| holds(it)).count();
    for node in &lab.nodes {
        wait_for(&format!("three voters on {}", node.name), TIMEOUT, || {
            let members = node.get("/1.0/cluster/members?recursion=1").unwrap_or_default();
            count(&members, |it| it["roles"].to_string().contains("\"database\"")) == 3
                && count(&upgrade(node)["members"], |it| it["online"] == true) == 3
        });
    }
}

pub fn upgrade(node: &Node) -> Value {
    node.get("/1.0/seedbed/upgrade").unwrap_or_default()
}

/// Waits until the instances are so: `c1 Running node1, c2 Stopped node2`.
pub fn wait_instances(node: &Node, wanted: &str) {
    let mut last = String::new();
    wait_for(wanted, TIMEOUT, || {
        let all = node.get("/1.0/instances?recursion=1").unwrap_or_default();
        let line = |it: &Value| format!("{} {} {}", it["name"], it["status"], it["location"]).replace('"', "");
        let now = all.as_array().into_iter().flatten().map(line).collect::<Vec<_>>().join(", ");
        if now != last {
            println!("instances: {now}");
            last = now;
        }
        last == wanted
    });
}

/// Creates profiles through one member after the other until `stop` ends. Returns those that were acknowledged.
pub fn write_until(lab: &Lab, stop: &Receiver<()>) -> Vec<String> {
    let turns = lab.nodes.iter().cycle().enumerate();
    let turns = turns.take_while(|_| stop.recv_timeout(Duration::from_millis(40)) == Err(RecvTimeoutError::Timeout));
    let create = |(number, node): (usize, &Node)| {
        let (status, _) = node.request("POST", "/1.0/profiles", Some(&json!({"name": format!("p{number}")})));
        (status == 201).then(|| format!("/1.0/profiles/p{number}"))
    };
    turns.filter_map(create).collect()
}

fn wait_member(node: &Node, name: &str, status: &str, message: &str) {
    wait_for(&format!("{name} {status}: {message}"), TIMEOUT, || {
        let member = node.get(&format!("/1.0/cluster/members/{name}")).unwrap_or_default();
        member["status"] == status && member["message"] == message
    });
}

/// Makes an instance take for ever to arrive on a machine, and no other.
fn stall(node: &Node, instance: &str) {
    let pauses = json!({ format!("volumes.import {instance}"): 600_000 });
    std::fs::write(node.state_dir.join(Faults::SLOW_FILE), pauses.to_string()).expect("written");
}

#[track_caller]
fn refused(node: &Node, line: &str, code: i32, reason: &str) {
    let said = node.run_exit(&line.split(' ').collect::<Vec<_>>(), code);
    assert!(said.contains(reason), "{line}\n{said}");
}

#[track_caller]
fn assert_cancelled(command: Child) {
    let out = command.wait_with_output().expect("its end");
    assert!(!out.status.success() && String::from_utf8_lossy(&out.stderr).contains("was cancelled"), "{out:?}");
}
