//! New addresses for running and for stopped members.

use super::{TIMEOUT, create, has, ok, restart_to_crash, says, soon_says, start, wait_whole, with_cluster};
use crate::book::Page;
use crate::lab::{Lab, Node, exists, wait_for};

/// Adds or deletes the address of every machine in 10.NET.0.0/24.
fn addresses(lab: &Lab, verb: &str, net: u8) {
    for (node, number) in lab.nodes.iter().zip(1..=3) {
        ok(node, &format!("ip address {verb} 10.{net}.0.{number}/24 dev eth0"));
    }
}

/// Waits until the database of every member has this text in so many addresses, and needs no file beside it.
fn wait_stored(lab: &Lab, text: &str, count: usize) {
    for node in &lab.nodes {
        wait_for("the new addresses", TIMEOUT, || {
            let members = node.get("/1.0/cluster/members?recursion=1").unwrap_or_default().to_string();
            members.matches(&format!("https://{text}")).count() == count && !exists(node, "address-changes.json")
        });
    }
}

#[test]
fn all_members_move_to_another_network_while_they_run() {
    with_cluster(|lab| {
        let node = &lab.nodes[0];
        soon_says(node, "seedbed cluster renumber node2=10.94.0.2", 1, "cannot listen");
        soon_says(node, "seedbed cluster renumber node2=127.0.0.1", 5, "does not reach it");
        soon_says(node, "seedbed cluster renumber node2=10.93.0.3", 5, "lists node3 there");
        addresses(lab, "add", 94);
        Page::section("docs/operating/recovery.md", "New addresses while the cluster runs").run_rest(lab);
        addresses(lab, "del", 93);
        wait_stored(lab, "10.94.", 3);
        wait_whole(&lab.nodes, "moved");
        // One that is away learns it later.
        lab.nodes[2].stop();
        soon_says(&lab.nodes[0], "seedbed cluster renumber node2=10.94.0.2:7443", 0, "node2 is at");
        lab.nodes.iter_mut().for_each(Node::kill9);
        start(&mut lab.nodes);
        wait_stored(lab, "10.94.0.2:7443", 1);
        wait_whole(&lab.nodes, "restarted");
    });
}

#[test]
fn stopped_members_find_each_other_in_another_network_and_lose_nothing() {
    with_cluster(|lab| {
        says(&lab.nodes[0], "seedbed cluster edit", 5, "stop its daemon first");
        lab.nodes[0].kill9();
        create(&lab.nodes[1], "unseen");
        lab.nodes.iter_mut().for_each(Node::kill9);
        addresses(lab, "del", 93);
        addresses(lab, "add", 94);
        let mut page = Page::section("docs/operating/recovery.md", "New addresses on stopped members");
        page.prepare(lab);
        says(&lab.nodes[0], "grep -v node3 addresses.yaml | seedbed cluster edit --yes", 1, "list every member");
        says(&lab.nodes[0], "seedbed cluster edit < addresses.yaml", 5, "Nothing was changed");
        page.run_rest(lab);
        start(&mut lab.nodes);
        wait_stored(lab, "10.94.", 3);
        wait_whole(&lab.nodes, "moved");
        assert!(has(&lab.nodes[0], "unseen"));
        // One alone tells the others.
        lab.nodes[2].kill9();
        ok(&lab.nodes[2], "sed s/3:8443/3:9443/ addresses.yaml | seedbed cluster edit --yes");
        start(&mut lab.nodes[2..]);
        wait_stored(lab, "10.94.0.3:9443", 1);
        wait_whole(&lab.nodes, "again");
    });
}

#[test]
fn a_member_that_is_killed_while_it_moves_arrives_by_itself() {
    with_cluster(|lab| {
        for (number, failpoint) in ["renumber-noted", "renumber-announced", "renumber-stored"].into_iter().enumerate() {
            let node = &mut lab.nodes[number];
            let address = format!("{}:9443", node.address);
            restart_to_crash(node, failpoint);
            // An election may refuse an attempt.
            wait_for(failpoint, TIMEOUT, || {
                node.run(&["cluster", "renumber", &format!("{}={address}", node.name)]);
                node.has_died()
            });
            start(std::slice::from_mut(node));
            wait_stored(lab, &address, 1);
            wait_whole(&lab.nodes, failpoint);
        }
    });
}
