//! Members as the tests of faults form them and look at them.

use std::time::Duration;

use serde_json::{Value, json};

use crate::lab::{Lab, Node, wait_for, with};

pub const ADDRESSES: [&str; 5] = ["10.93.0.1", "10.93.0.2", "10.93.0.3", "10.93.0.4", "10.93.0.5"];
pub const TIMEOUT: Duration = Duration::from_secs(90);
pub const FAKE: &[&str] = &["--host", "fake"];

/// Runs `test` with a cluster of so many fake hosts, of which the first three vote.
pub fn with_members(count: usize, test: impl FnOnce(&mut Lab)) {
    with(&ADDRESSES[..count], |lab| {
        lab.start_imagined();
        form(lab, 3);
        test(lab);
    });
}

/// Forms a cluster of daemons that were started, and waits until so many of them vote.
pub fn form(lab: &Lab, voters: usize) {
    let names: Vec<&str> = lab.nodes.iter().map(|node| node.name.as_str()).collect();
    let file = lab.list(&names);
    for (number, node) in lab.nodes.iter().enumerate() {
        node.wait_ready();
        node.run_ok(&["init", "--preseed", &file]);
        if number == 2 {
            wait_role(node, "database", &names[..3]);
        }
    }
    lab.nodes[0].run_ok(&["config", "set", &format!("cluster.max_voters={voters}")]);
    for node in &lab.nodes {
        wait_role(node, "database", &names[..voters]);
        wait_all_heard(node, names.len());
    }
}

/// A member as `node` shows it.
pub fn shown(node: &Node, name: &str) -> Value {
    node.get(&format!("/1.0/cluster/members/{name}")).unwrap_or_default()
}

/// The members with this role, as `node` shows them.
pub fn with_role(node: &Node, role: &str) -> Vec<String> {
    let members = node.get("/1.0/cluster/members?recursion=1").unwrap_or_default();
    let has = |member: &&Value| member["roles"].as_array().is_some_and(|roles| roles.contains(&json!(role)));
    let found = members.as_array().into_iter().flatten().filter(has);
    found.filter_map(|member| member["server_name"].as_str().map(str::to_owned)).collect()
}

pub fn wait_role(node: &Node, role: &str, names: &[&str]) {
    wait_for(&format!("{names:?} to be {role} on {}", node.name), TIMEOUT, || with_role(node, role) == names);
}

/// The machine that says of itself that it leads, whatever its status is.
pub fn leader(lab: &Lab) -> usize {
    let mut found = None;
    wait_for("a leader", TIMEOUT, || {
        found = lab.nodes.iter().position(|node| with_role(node, "database-leader").contains(&node.name));
        found.is_some()
    });
    found.expect("waited until there was one")
}

/// Waits until this member is current, and so many members answer their leader.
pub fn wait_all_heard(node: &Node, count: usize) {
    wait_for(&format!("{} to hear of {count} members", node.name), TIMEOUT, || {
        let reply = node.get("/1.0/seedbed/objects?key=profile/default").unwrap_or_default();
        let heard = reply["liveness"].as_object().into_iter().flatten().filter(|(_, seen)| seen["reachable"] == true);
        reply.get("outdated").is_none() && heard.count() == count
    });
}

/// Waits until this member has everything that was acknowledged.
pub fn catch_up(node: &Node) {
    wait_for(&format!("{} to catch up", node.name), TIMEOUT, || is_current(node));
}

/// Whether it has: planning waits for that.
pub fn is_current(node: &Node) -> bool {
    node.request("POST", "/1.0/seedbed/plan", Some(&json!({ "desired": { "objects": [] } }))).0 == 200
}

/// Keeps a copy of the database of a member that does not run.
pub fn copy_database(node: &Node) {
    let dir = node.state_dir.display();
    assert_eq!(node.shell(&format!("cp -a {dir}/database {dir}.old")), "");
}

/// Puts that copy in the place of its database.
pub fn restore_database(node: &Node) {
    let dir = node.state_dir.display();
    assert_eq!(node.shell(&format!("rm -r {dir}/database && mv {dir}.old {dir}/database && sync -f {dir}")), "");
}
