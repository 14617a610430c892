//! A member that is offline, and one whose log does not fit.

use std::time::{Duration, Instant};

use serde_json::json;

use super::members::{
    FAKE, TIMEOUT, catch_up, copy_database, restore_database, shown, wait_all_heard, wait_role, with_members,
};
use crate::book::Page;
use crate::lab::{Lab, Node, wait_for};

#[test]
fn a_silent_member_is_offline_on_all_others_loses_its_vote_and_catches_up_before_it_serves() {
    with_members(4, |lab| {
        let mut page = Page::section("docs/operating/health.md", "A member is offline");
        page.run(&lab.nodes[0], "seedbed config set");
        // It does not refuse connections, so a call that tried it would hang.
        lab.nodes[2].signal("STOP");
        wait_for("node3 to be offline", TIMEOUT, || shown(&lab.nodes[0], "node3")["status"] == "Offline");
        let since = shown(&lab.nodes[0], "node3")["offline_since"].clone();
        assert!(since.is_string(), "{since}");
        for node in [0, 1, 3].map(|number| &lab.nodes[number]) {
            wait_for("the same time everywhere", TIMEOUT, || shown(node, "node3")["offline_since"] == since);
            wait_role(node, "database", &["node1", "node2", "node4"]);
            wait_all_heard(node, 3);
            assert_refuses_what_needs_node3(node);
            wait_for("the advice to remove it", TIMEOUT, || {
                String::from_utf8_lossy(&node.run(&["status"]).stdout).contains("seedbed cluster remove node3 --force")
            });
        }
        page.run_rest(lab);

        lab.nodes[0].kill9();
        wait_all_heard(&lab.nodes[1], 2);
        wait_for("the next leader to keep the time", TIMEOUT, || {
            shown(&lab.nodes[1], "node3")["offline_since"] == since
        });

        assert!((0..5).any(|attempt| first_answer_is_current(lab, attempt)), "it never waits for what it has missed");
        wait_for("node3 to be online", TIMEOUT, || shown(&lab.nodes[1], "node3")["status"] == "Online");
    });
}

/// Restarts node3 around a write. On a busy machine it may hear no leader for two seconds, and only then answers without.
fn first_answer_is_current(lab: &mut Lab, attempt: usize) -> bool {
    lab.nodes[2].kill9();
    let name = format!("missed-{attempt}");
    assert_eq!(lab.nodes[1].request("POST", "/1.0/profiles", Some(&json!({ "name": name }))).0 / 100, 2);
    let (started, mut status) = (Instant::now(), 0);
    lab.nodes[2].start_with(FAKE);
    wait_for("the first answer", TIMEOUT, || {
        status = lab.nodes[2].request("GET", &format!("/1.0/profiles/{name}"), None).0;
        status != 0
    });
    assert!(status == 200 || started.elapsed() >= Duration::from_secs(2), "it served what it had before: {status}");
    status == 200
}

fn assert_refuses_what_needs_node3(node: &Node) {
    let pool = json!({"name": "data", "driver": "dir"});
    for (method, path, body) in [
        ("GET", "/1.0/resources?target=node3", None),
        ("GET", "/1.0/cluster/members/node3/state", None),
        ("POST", "/1.0/storage-pools?everywhere=1", Some(&pool)),
    ] {
        let (status, text) = node.request(method, path, body);
        assert!(
            status == 503 && ["node3", "seedbed cluster remove"].iter().all(|part| text.to_string().contains(*part)),
            "{path}: {status} {text}"
        );
    }
}

/// A restored member and one that lagged elect a leader that lacks a write. Only the third has it.
#[test]
fn a_diverged_log_is_kept_named_and_healed_by_one_command() {
    with_members(3, |lab| {
        lab.nodes[2].kill9();
        lab.nodes[1].kill9();
        copy_database(&lab.nodes[1]);
        lab.nodes[1].start_with(FAKE);
        catch_up(&lab.nodes[1]);
        lab.nodes[0].run_ok(&["profile", "create", "forgotten"]);
        lab.nodes[1].kill9();
        lab.nodes[0].kill9();
        assert!(lab.nodes[0].run_exit(&["cluster", "resync", "--yes"], 5).contains("start the others first"));
        restore_database(&lab.nodes[1]);
        lab.nodes[1].start_with(FAKE);
        lab.nodes[2].start_with(FAKE);
        catch_up(&lab.nodes[1]);
        lab.nodes[1].run_ok(&["profile", "create", "instead"]);

        lab.nodes[0].start_with(FAKE);
        lab.nodes[0].wait_dead();
        assert!(lab.nodes[0].log().contains("seedbed cluster resync"));
        let node = &lab.nodes[2];
        wait_for("the condition", TIMEOUT, || shown(node, "node1")["conditions"][0]["reason"] == "LogMismatch");
        Page::section("docs/operating/health.md", "Log mismatch").run_rest(lab);

        lab.nodes[0].start_with(FAKE);
        catch_up(&lab.nodes[0]);
        lab.nodes[2].wait_members(3, "Online");
        let node = &lab.nodes[0];
        assert!(node.get("/1.0/profiles/instead").is_some());
        assert_eq!(node.request("GET", "/1.0/profiles/forgotten", None).0, 404);
        wait_for("equal audit logs", TIMEOUT, || node.run(&["audit", "verify"]).status.success());
        let kept = node.type_in(&node.state_dir, "grep -q forgotten database-backups/replaced-*.tar");
        assert!(kept.status.success(), "the backup has what only node1 knew");
        // Its vote counts again.
        lab.nodes[1].kill9();
        catch_up(&lab.nodes[2]);
    });
}
