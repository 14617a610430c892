//! A first member that has lost its disk, and is set up again as it was the first time.

use super::{FIRST, TIMEOUT, form, get, run, says, wait_said, with_machines};
use crate::book::Page;
use crate::lab::{Node, wait_for};

const CLAIMED: &str = "another cluster has a member at its address";

fn replace_disk(node: &mut Node) {
    node.kill9();
    std::fs::remove_dir_all(&node.state_dir).expect("replace the disk");
    node.start();
    node.wait_ready();
}

#[test]
fn a_daemon_whose_port_is_open_forms_no_second_cluster_unless_it_is_told_to() {
    with_machines(2, |lab| {
        lab.start_all();
        form(lab, 2);
        replace_disk(&mut lab.nodes[0]);
        let (one, file) = (&lab.nodes[0], lab.write("first.yaml", FIRST));
        run(one, "config set core.https_address=10.93.0.1:8443");
        wait_said(one, "status", CLAIMED);
        says(one, "cluster enable node1", 1, "`seedbed cluster replace node1` on 10.93.0.2");
        says(one, &format!("init --preseed {file}"), 5, "no second one is formed");
        assert_eq!(get(one, "cluster")["enabled"], false);
        says(one, &format!("init --preseed --new-cluster {file}"), 0, "has formed a cluster");
    });
}

#[test]
fn the_first_of_a_list_hears_members_that_the_list_does_not_name() {
    with_machines(3, |lab| {
        lab.start_all();
        form(lab, 3);
        lab.nodes[1].kill9();
        replace_disk(&mut lab.nodes[0]);
        let init = format!("init --preseed {}", lab.list(&["node1", "node2"]));
        says(&lab.nodes[0], &init, 5, "10.93.0.3 keeps connecting to it: no second one is formed");
    });
}

#[test]
fn a_second_cluster_beside_a_stopped_one_is_named_by_both_and_given_up() {
    with_machines(3, |lab| {
        lab.start_all();
        form(lab, 3);
        let furnish = format!("apply {}", lab.write("pools.yaml", "storage_pools: [{name: data, driver: dir}]"));
        run(&lab.nodes[0], "config set cluster.offline_threshold=11");
        run(&lab.nodes[0], &furnish);
        lab.nodes.iter_mut().for_each(Node::kill9);
        replace_disk(&mut lab.nodes[0]);
        run(&lab.nodes[0], &format!("init --preseed {}", lab.list(&["node1", "node2", "node3"])));
        run(&lab.nodes[0], &furnish);

        lab.nodes[1..].iter_mut().for_each(Node::start);
        wait_said(&lab.nodes[0], "status", CLAIMED);
        wait_said(&lab.nodes[1], "status", "it may have formed a second cluster");
        let mut page = Page::section("docs/operating/joining.md", "If it has happened");
        page.prepare(lab);
        page.run_until(lab, "seedbed cluster replace");
        lab.nodes[0].wait_dead();
        lab.nodes[0].start();
        let (one, two) = (&lab.nodes[0], &lab.nodes[1]);
        one.wait_ready();
        for node in &lab.nodes[1..] {
            wait_for("its absence", TIMEOUT, || get(node, "cluster/members/node1")["status"] == "Offline");
        }
        says(two, "cluster remove node1", 4, "seedbed cluster remove node1 --force");
        let token = page.run(two, "seedbed cluster replace");
        page.replace("TOKEN", token.trim());
        page.run_rest(lab);
        two.wait_members(3, "Online");
        wait_for("the end of the conditions", TIMEOUT, || !run(two, "cluster list").contains("at its address"));
    });
}
