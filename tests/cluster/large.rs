//! A manifest that is larger than an entry of the log.

use std::fmt::Write as _;
use std::time::Duration;

use crate::lab::{wait_for, with_three};

#[test]
fn a_manifest_of_32_mib_is_applied_in_parts() {
    with_three(|lab| {
        lab.start_imagined();
        let members = lab.list(&["node1", "node2", "node3"]);
        lab.nodes.iter().for_each(|node| drop(node.run_ok(&["init", "--preseed", &members])));
        lab.nodes[0].wait_members(3, "Online");
        let mut text = "storage_pools: [{name: data, driver: dir}]\nprofiles:\n".to_owned();
        for number in 0..128 {
            let (root, note) = ("root: {type: disk, path: /, pool: data}", "x".repeat(256 << 10));
            writeln!(text, "- {{name: p{number}, devices: {{{root}}}, config: {{user.note: {note}}}}}").expect("text");
        }
        assert!(text.len() > 32 << 20);
        let (node, file) = (&lab.nodes[lab.leader()], lab.write("large.yaml", &text));
        assert!(node.run_ok(&["apply", &file, "--timeout", "5m"]).contains("parts, because one log entry holds 8 MiB"));
        // A read waits half a second for a member to catch up, and the last part may take longer.
        wait_for("the last profile on node3", Duration::from_secs(90), || {
            let last = lab.nodes[2].get("/1.0/profiles/p99");
            last.is_some_and(|last| last["config"]["user.note"].as_str().map(str::len) == Some(256 << 10))
        });
        let half = "x".repeat(5 << 19);
        let two = format!("profiles: [{{name: a, description: {half}}}, {{name: b, description: {half}}}]");
        assert!(node.run_exit(&["plan", &lab.write("two.yaml", &two), "--rollback"], 1).contains("SB082"));
        let one = format!("profiles: [{{name: big, description: {}}}]", "x".repeat(5 << 20));
        assert!(node.run_exit(&["plan", &lab.write("one.yaml", &one)], 1).contains("SB082"));
    });
}
