//! Recoveries from the loss of the quorum, and the return of members that were taken for lost.

use super::{TIMEOUT, create, has, lacks, ok, says, soon_says, start, wait_whole, with_cluster};
use crate::book::Page;
use crate::lab::{Node, exists, wait_for};

const RECOVER: &str = "seedbed cluster recover-from-quorum-loss --yes";

#[test]
fn one_member_goes_on_and_the_lost_majority_follows_when_it_is_back() {
    with_cluster(|lab| {
        says(&lab.nodes[0], RECOVER, 5, "stop its daemon first");
        lab.nodes[0].kill9();
        create(&lab.nodes[1], "unseen");
        soon_says(&lab.nodes[0], "seedbed cluster recover-from-quorum-loss", 5, "the quorum is not lost");
        lab.nodes[1..].iter_mut().for_each(Node::kill9);
        Page::section("docs/operating/recovery.md", "When the quorum is lost").run_rest(lab);
        start(&mut lab.nodes[..1]);
        create(&lab.nodes[0], "recovered");
        start(&mut lab.nodes[1..]);
        wait_for("all to follow", TIMEOUT, || lab.nodes.iter().all(|node| has(node, "recovered")));
        wait_whole(&lab.nodes, "again");
        assert!(lab.nodes.iter().all(|node| has(node, "before") && lacks(node, "unseen")));
        ok(&lab.nodes[1], "grep -q unseen node2/database-backups/replaced-*.tar && seedbed audit verify");
        lab.nodes[0].kill9();
        create(&lab.nodes[1], "without-the-first");
    });
}

#[test]
fn a_majority_that_was_removed_while_it_was_cut_off_ends_its_own_cluster() {
    with_cluster(|lab| {
        lab.nodes[0].kill9();
        let routes = |verb: &str| format!("ip route {verb} prohibit 10.93.0.2/31");
        ok(&lab.nodes[0], &format!("{} && {RECOVER}", routes("add")));
        start(&mut lab.nodes[..1]);
        create(&lab.nodes[0], "recovered");
        ok(&lab.nodes[0], "seedbed cluster remove node2 --force --yes && seedbed cluster remove node3 --force --yes");
        create(&lab.nodes[1], "astray");
        ok(&lab.nodes[0], &routes("del"));
        for node in &lab.nodes[1..] {
            wait_for("it to leave", TIMEOUT, || node.get("/1.0/cluster").is_some_and(|it| it["enabled"] == false));
            assert!(exists(node, "database.removed"));
        }
        assert!(has(&lab.nodes[0], "recovered") && lacks(&lab.nodes[0], "astray"));
    });
}

#[test]
fn a_leader_that_was_removed_while_it_was_cut_off_leaves() {
    with_cluster(|lab| {
        let at = lab.leader();
        let (leader, other) = (&lab.nodes[at], &lab.nodes[(at + 1) % 3]);
        // In both directions: a call of the next leader that reached it would make it a follower.
        let routes = |verb: &str| {
            for peer in (0..3).filter(|peer| *peer != at) {
                ok(leader, &format!("ip route {verb} prohibit 10.93.0.{}", peer + 1));
                ok(&lab.nodes[peer], &format!("ip route {verb} prohibit 10.93.0.{}", at + 1));
            }
        };
        routes("add");
        create(other, "without-it");
        let path = format!("/1.0/cluster/members/{}", leader.name);
        wait_for("its removal", TIMEOUT, || {
            other.request("DELETE", &format!("{path}?force=1"), None);
            other.request("GET", &path, None).0 == 404
        });
        routes("del");
        wait_for("it to leave", TIMEOUT, || leader.get("/1.0/cluster").is_some_and(|it| it["enabled"] == false));
        assert!(exists(leader, "database.removed") && has(other, "without-it"));
    });
}

#[test]
fn a_recovery_on_every_member_makes_one_cluster() {
    with_cluster(|lab| {
        lab.nodes.iter_mut().for_each(Node::kill9);
        lab.nodes.iter().for_each(|node| ok(node, RECOVER));
        start(&mut lab.nodes);
        wait_whole(&lab.nodes, "one");
    });
}
