//! Restores onto the same members and onto new machines.

use super::{
    TIMEOUT, create, form, has, lacks, ok, restart_to_crash, says, soon_says, start, wait_whole, with_cluster,
};
use crate::book::Page;
use crate::instances::{equip, lacking};
use crate::lab::{Node, exists, wait_for, with, with_three};
use seedbed_test_support::skip;

#[test]
fn a_restore_deletes_nothing_that_is_newer_and_can_be_undone() {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc and busybox-static)"));
    }
    with_three(|lab| {
        lab.form();
        let (image, node) = (equip(lab), &lab.nodes[0]);
        ok(node, "chmod 711 . && seedbed storage volume create data older --target node1");
        crate::lxc::ok(lab, node, "init --empty moved --target node2");
        ok(node, "seedbed backup database cluster.tar && seedbed move moved --target node1");
        ok(
            node,
            &format!("seedbed image import {image} --alias busybox && seedbed launch busybox newer --target node1"),
        );
        ok(
            node,
            "seedbed storage volume snapshot data older s1 && seedbed storage volume create data young --target node1",
        );
        wait_whole(&lab.nodes, "later");
        let files = || {
            node.shell(&format!(
                "cd {}; find images storage-pools/data/c* -maxdepth 2 | sort",
                node.state_dir.display()
            ))
        };
        ok(node, "seedbed exec newer -- sh -c 'echo precious >/root/witness'");
        let files_before = files();
        assert!(files_before.contains("custom-snapshots/default_older/"), "{files_before}");

        Page::section("docs/operating/backup.md", "Restoring onto the same members").run_rest(lab);
        wait_for("all to follow", TIMEOUT, || lab.nodes.iter().all(|node| lacks(node, "later")));
        wait_whole(&lab.nodes, "restored");
        // Once it has answered these, the member has looked at the volume and at its images.
        ok(node, "seedbed storage volume set data older user.seen=yes");
        wait_for("its list of images", TIMEOUT, || {
            node.get("/1.0/seedbed/objects").is_some_and(|all| all.to_string().contains("kept-images-1\""))
        });
        assert_eq!(node.get("/1.0/instances/moved").expect("it is known")["location"], "node1");
        lab.until("[ $(seedbed kept list -f csv | grep -c ,Kept,) = 2 ]");
        ok(node, "seedbed audit verify");
        let kept = files();
        let mut others = files_before.lines().filter(|line| !line.contains("newer") && !line.contains("young"));
        assert!(others.all(|line| kept.contains(line)), "{kept}");

        ok(node, "seedbed restore --database node1/database-backups/replaced-*.tar --yes");
        wait_for("all to follow", TIMEOUT, || lab.nodes.iter().all(|node| has(node, "later")));
        lab.until("seedbed file pull newer/root/witness - | grep precious && seedbed status");
        assert_eq!(files(), files_before);
    });
}

#[test]
fn a_stopped_member_without_a_database_restores_the_cluster() {
    with_cluster(|lab| {
        ok(&lab.nodes[0], "seedbed backup database cluster.tar");
        create(&lab.nodes[0], "later");
        lab.nodes.iter_mut().for_each(|node| node.kill9());
        ok(&lab.nodes[0], "rm node1/database/state.db* && echo rubbish > node1/database/state.db");
        says(&lab.nodes[0], "seedbed restore --database cluster.tar --yes", 1, "cannot compare");
        says(
            &lab.nodes[0],
            "rm -r node1/database && seedbed restore --database cluster.tar --yes",
            0,
            "node2 does not answer",
        );
        // In the wrong order: the others have a leader of their own when they hear of it.
        start(&mut lab.nodes[1..]);
        create(&lab.nodes[1], "astray");
        start(&mut lab.nodes[..1]);
        wait_for("all to follow", TIMEOUT, || lab.nodes.iter().all(|node| lacks(node, "later")));
        wait_whole(&lab.nodes, "restored");
        assert!(lab.nodes.iter().all(|node| has(node, "before") && lacks(node, "astray")));
    });
}

#[test]
fn new_machines_with_other_addresses_take_the_places_of_all_members() {
    with(&["10.93.0.1", "10.93.0.2", "10.93.0.3", "10.93.0.4", "10.93.0.5"], |lab| {
        form(lab);
        lab.nodes[0].run_ok(&["apply", &lab.write("site.yaml", "storage_pools: [{name: data, driver: dir}]\n")]);
        ok(&lab.nodes[0], "seedbed backup database cluster.tar");
        let restore = "seedbed restore --database cluster.tar --yes";
        says(&lab.nodes[3], &format!("{restore} --as node1 --address 10.93.0.4"), 5, "there would be two clusters");
        lab.nodes[..3].iter_mut().for_each(|node| node.kill9());
        let [.., first, second] = lab.nodes.as_slice() else { panic!("five machines") };
        says(first, restore, 1, "use --as to name");
        says(first, &format!("{restore} --as node1"), 1, "not an address of this machine");
        let mut page = Page::section("docs/operating/backup.md", "Restoring onto new machines");
        page.run(first, "seedbed restore");
        wait_for("a write", TIMEOUT, || first.run(&["config", "set", "cluster.offline_threshold=11"]).status.success());
        // A new leader takes the others for online at first.
        let token = soon_says(first, &page.take("seedbed cluster replace").line, 0, "");
        page.replace("TOKEN", token.trim());
        page.run_rest(lab);
        second.wait_members(2, "Online");
        wait_for("the pool on both", TIMEOUT, || second.run(&["status"]).status.success());
        says(second, "seedbed cluster show node1", 0, "10.93.0.4:8443");
        create(second, "after");
        assert!(has(second, "before") && has(first, "after"));
    });
}

#[test]
fn a_restore_is_whole_or_undone_wherever_members_are_killed() {
    const RESTORE: &str = "! seedbed restore --database cluster.tar --yes";
    with_cluster(|lab| {
        ok(&lab.nodes[0], "seedbed backup database cluster.tar");
        create(&lab.nodes[0], "later");
        restart_to_crash(&mut lab.nodes[1], "restore-staged");
        restart_to_crash(&mut lab.nodes[2], "restore-installed");
        restart_to_crash(&mut lab.nodes[0], "restore-staged");
        ok(&lab.nodes[0], RESTORE);
        lab.nodes[0].wait_dead();
        restart_to_crash(&mut lab.nodes[0], "restore-installed");
        wait_for("the undone restore", TIMEOUT, || lab.nodes.iter().all(|node| has(node, "later")));
        assert!(!exists(&lab.nodes[0], "database.scratch"));

        ok(&lab.nodes[0], RESTORE);
        lab.nodes[0].wait_dead();
        start(&mut lab.nodes[..1]);
        // The others die while they follow.
        lab.nodes[1..].iter_mut().for_each(Node::wait_dead);
        start(&mut lab.nodes[1..]);
        wait_for("all to follow", TIMEOUT, || lab.nodes.iter().all(|node| lacks(node, "later")));
        wait_whole(&lab.nodes, "restored");
        for node in &lab.nodes {
            assert!(has(node, "before"));
            says(node, "seedbed backup list", 0, "replaced-");
        }
    });
}
