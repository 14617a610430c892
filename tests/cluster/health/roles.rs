//! Votes follow the limits, the failure domains and the roles, and are handed over at a stop.

use super::members::{FAKE, TIMEOUT, leader, shown, wait_all_heard, wait_role, with_members, with_role};
use crate::book::Page;
use crate::lab::wait_for;

#[test]
fn votes_follow_limits_domains_and_roles() {
    with_members(5, |lab| {
        let mut page = Page::section("docs/operating/roles.md", "Choosing who votes");
        let node = &lab.nodes[1];
        let last_two_vote =
            || matches!(&with_role(node, "database")[..], [_, four, five] if four == "node4" && five == "node5");
        wait_role(node, "database-standby", &["node4", "node5"]);
        page.run(node, "seedbed config set cluster.max_standby=1");
        wait_role(node, "database-standby", &["node4"]);
        assert_eq!(shown(node, "node5")["database"], false);

        page.run(node, "seedbed cluster set node5 failure_domain");
        wait_for("a vote in the second rack", TIMEOUT, || {
            let voters = with_role(node, "database");
            voters.len() == 3 && voters[2] == "node5"
        });
        page.run(node, "seedbed cluster role add node4 control-plane");
        wait_for("the promotion", TIMEOUT, last_two_vote);
        page.run(node, "seedbed cluster role add node1 database-client");
        wait_for("the first leader to have no vote", TIMEOUT, || {
            shown(node, "node1")["roles"] == serde_json::json!(["database-client"])
        });

        lab.nodes.iter().for_each(|node| wait_all_heard(node, 5));
        page.run_rest(lab);
        wait_role(node, "database", &["node1", "node2", "node3", "node4", "node5"]);
        node.run_ok(&["config", "unset", "cluster.max_voters"]);
        wait_for("three voters again", TIMEOUT, last_two_vote);
    });
}

#[test]
fn a_member_that_stops_hands_over_its_vote_and_does_not_take_the_quorum_along() {
    with_members(5, |lab| {
        let mut page = Page::section("docs/operating/roles.md", "Stopping a member");
        // No vote moves because of silence, and the domain asks for the vote of node1 as long as that answers.
        lab.nodes[0].run_ok(&["config", "set", "cluster.offline_threshold=600"]);
        lab.nodes[0].run_ok(&["cluster", "set", "node1", "failure_domain=alone"]);
        page.run(&lab.nodes[0], "seedbed shutdown");
        lab.nodes[0].wait_dead();
        lab.nodes[1].stop();
        wait_role(&lab.nodes[3], "database", &["node3", "node4", "node5"]);

        lab.nodes[2].kill9();
        page.run(&lab.nodes[3], "seedbed shutdown");
        wait_all_heard(&lab.nodes[3], 2);
        lab.nodes[3].run_ok(&["profile", "create", "still"]);
        page.run_rest(lab);
        lab.nodes[3].wait_dead();
        // There is no quorum left to lose.
        lab.nodes[4].run_ok(&["shutdown"]);
        lab.nodes[4].wait_dead();

        lab.nodes.iter_mut().for_each(|node| node.start_with(FAKE));
        wait_for("the vote to return", TIMEOUT, || with_role(&lab.nodes[3], "database").contains(&"node1".to_owned()));
    });
}

#[test]
fn of_two_voters_that_are_shut_down_together_one_stays() {
    with_members(3, |lab| {
        let first = leader(lab);
        let asked = [first, (first + 1) % 3].map(|number| lab.nodes[number].spawn(&["shutdown"]));
        let codes = asked.map(|child| child.wait_with_output().expect("its end").status.code());
        assert!(matches!(codes, [Some(0 | 5), Some(5)] | [Some(5), Some(0)]), "{codes:?}");
        let third = &lab.nodes[(first + 2) % 3];
        wait_all_heard(third, if codes.contains(&Some(0)) { 2 } else { 3 });
        third.run_ok(&["profile", "create", "still"]);
    });
}

#[test]
fn a_voter_that_the_quorum_needs_is_not_removed() {
    with_members(3, |lab| {
        lab.nodes[2].kill9();
        let node = &lab.nodes[0];
        for path in ["node2?force=1", "node2", "node1"].map(|end| format!("/1.0/cluster/members/{end}")) {
            // An election may give another refusal first.
            wait_for("the refusal", TIMEOUT, || {
                let (status, text) = node.request("DELETE", &path, None);
                assert!(status >= 400, "{path}: {status}");
                status == 409 && text.to_string().contains("lose its quorum. First bring back, or remove: node3")
            });
        }
        node.run_ok(&["cluster", "remove", "node3", "--force", "--yes"]);
        node.wait_members(2, "Online");
    });
}
