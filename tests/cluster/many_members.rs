//! A cluster with so many non-voters that they are paced, and poll in turns.

use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::json;

use crate::lab::{Node, wait_for, with};

const MEMBERS: usize = 10;
const TIMEOUT: Duration = Duration::from_secs(90);

/// The connections that a frozen member has not accepted.
fn backlog(node: &Node) -> u64 {
    let listener = node.shell("ss -Hltn sport = :8443");
    listener.split_whitespace().nth(1).and_then(|count| count.parse().ok()).expect("a listening socket")
}

#[test]
fn a_frozen_non_voter_is_not_flooded_and_learns_of_its_removal() {
    let addresses: Vec<String> = (1..=MEMBERS).map(|number| format!("10.93.0.{number}")).collect();
    with(&addresses.iter().map(String::as_str).collect::<Vec<_>>(), |lab| {
        lab.start_imagined();
        let names: Vec<&str> = lab.nodes.iter().map(|node| node.name.as_str()).collect();
        let (file, first, last) = (lab.list(&names), &lab.nodes[0], &lab.nodes[MEMBERS - 1]);
        first.run_ok(&["init", "--preseed", "--new-cluster", &file]);
        lab.nodes[1..].iter().for_each(|node| drop(node.run_ok(&["init", "--preseed", &file])));
        first.wait_members(MEMBERS, "Online");
        for command in [&["doctor"][..], &["audit", "verify"]] {
            wait_for(&format!("node9 before node10 in {command:?}"), TIMEOUT, || {
                let shown = String::from_utf8_lossy(&first.run(command).stdout).into_owned();
                shown.find("node9").zip(shown.find("node10")).is_some_and(|(ninth, tenth)| ninth < tenth)
            });
        }

        let begun = Instant::now();
        last.signal("STOP");
        sleep(Duration::from_secs(10));
        let (connections, seconds) = (backlog(last), begun.elapsed().as_secs());
        last.signal("CONT");
        // A connection for each heartbeat would be four a second, beside the polls of the other members.
        assert!(connections < 4 * seconds, "{connections} connections in {seconds} s");
        let write = || last.request("PATCH", "/1.0/profiles/default", Some(&json!({"description": "back"}))).0;
        wait_for("a write through the member that was frozen", TIMEOUT, || write() == 200);

        lab.cable(MEMBERS, "down");
        first.run_ok(&["cluster", "remove", &last.name, "--force", "--yes"]);
        lab.cable(MEMBERS, "up");
        wait_for("the removed member to leave", TIMEOUT, || {
            last.get("/1.0/cluster").is_some_and(|cluster| cluster["enabled"] == false)
        });
    });
}
