//! Members that leave, die, are replaced, and come back.

use super::{FIRST, TIMEOUT, form, furnish, get, run, says, take_token, token, wait_alone, wait_said, with_machines};
use crate::book::Page;
use crate::lab::{Lab, Node, exists, wait_for};
use crate::lxc::ok;

/// Waits until the others have a leader, and miss the third member.
fn wait_silent(lab: &Lab) {
    wait_said(&lab.nodes[0], "status", "node3 has been silent");
    lab.leader();
}

#[test]
fn the_first_leader_leaves_once_it_holds_nothing() {
    with_machines(3, |lab| {
        lab.start_imagined();
        form(lab, 3);
        furnish(lab);
        let (one, two, three) = (&lab.nodes[0], &lab.nodes[1], &lab.nodes[2]);
        run(one, "launch busybox c1 --target node1");
        run(one, "storage volume create data home --target node1");
        run(one, "image delete busybox");
        Page::section("docs/operating/joining.md", "Leaving").run_rest(lab);
        wait_alone(one);
        assert!(get(one, "cluster")["removal"].is_null());
        two.wait_members(2, "Online");
        ok(lab, two, "cluster remove node3 --force --yes");
        wait_alone(three);
        assert!(exists(three, "database.removed"), "force keeps the data of a member that answers, too");
    });
}

#[test]
fn the_leader_of_two_leaves_and_the_other_goes_on() {
    // The removal races with the new leader's loop, which takes the second vote back.
    for via in [0, 0, 1] {
        with_machines(2, |lab| {
            lab.start_imagined();
            form(lab, 2);
            run(&lab.nodes[via], "cluster remove node1");
            wait_alone(&lab.nodes[0]);
            run(&lab.nodes[1], "profile create after");
            lab.nodes[0].stop();
            says(&lab.nodes[0], "cluster resync --yes", 5, "no other members");
        });
    }
}

#[test]
fn force_is_not_advised_for_a_member_that_may_be_restarting() {
    with_machines(3, |lab| {
        lab.start_imagined();
        form(lab, 3);
        run(&lab.nodes[0], "config set cluster.offline_threshold=600");
        lab.nodes[2].kill9();
        wait_silent(lab);
        wait_said(&lab.nodes[0], "cluster remove node3", "try again when it is back");
    });
}

#[test]
fn a_replacement_gets_the_name_the_settings_the_keys_and_the_objects_of_a_dead_member() {
    with_machines(4, |lab| {
        lab.start_imagined();
        form(lab, 3);
        furnish(lab);
        let pool =
            "storage_pools: [{name: fast, driver: btrfs, members: {node3: {source: /dev/vdc, source.wipe: true}}}]";
        run(&lab.nodes[0], &format!("apply {}", lab.write("fast.yaml", pool)));
        for line in [
            "storage create big btrfs --target node1",
            "storage create big btrfs --target node2",
            "storage create big btrfs size=9GiB --target node3",
            "storage create big btrfs",
            "launch busybox c1 --target node3",
            "snapshot c1 s1",
            "storage volume create data home --target node3",
            "config set c1 cluster.evacuate=stop",
            "launch busybox c2 --target node3",
            "config set cluster.offline_threshold=600",
            "cluster set node3 user.rack=7",
            "cluster group create ssd",
            "cluster group assign node3 ssd",
            "cluster evacuate node3",
        ] {
            run(&lab.nodes[0], line);
        }
        says(&lab.nodes[0], "cluster replace node3 --yes", 5, "is online");
        lab.nodes[2].kill9();
        let (one, new) = (&lab.nodes[0], &lab.nodes[3]);
        says(one, "cluster replace node3", 5, "not confirmed");
        wait_silent(lab);
        says(one, "cluster replace node3 --yes", 5, "silent for 600 s");
        wait_for("a write", TIMEOUT, || one.run(&["config", "set", "cluster.offline_threshold=11"]).status.success());
        wait_for("its absence", TIMEOUT, || get(one, "cluster/members/node3")["status"] == "Offline");
        wait_said(&lab.nodes[1], "cluster replace node3 --yes", "join token");
        says(new, &format!("cluster join {} --name node3", token(lab, "*")), 5, "kept for a replacement");
        let mut page = Page::section("docs/operating/joining.md", "Replacing a dead member");
        take_token(&mut page, lab, "seedbed cluster replace");
        page.run_rest(lab);
        wait_said(one, "cluster restore node3", "restored");
        one.wait_members(3, "Online");
        let member = get(one, "cluster/members/node3");
        assert_eq!(member["url"], "https://10.93.0.4:8443");
        assert!(member["config"]["user.rack"] == "7" && member["groups"][0] == "ssd", "{member}");
        let pool = get(new, "storage-pools/fast?target=node3");
        assert!(pool["config"]["source"] == "/dev/vdc" && pool["config"]["source.wipe"].is_null(), "{pool}");
        assert_eq!(get(new, "storage-pools/big?target=node3")["config"]["size"], "9GiB");
        assert!(ok(lab, new, "list --format csv --columns nsSL").contains("c1,RUNNING,0,node3\nc2,RUNNING,0,node3"));
        wait_for("its volume", TIMEOUT, || {
            new.run(&["status", "storage-volume/data/custom/home@node3"]).status.success()
        });
        says(one, "cluster replace node3 --yes", 5, "is online");
    });
}

#[test]
fn a_removed_member_is_told_so_and_never_runs_an_old_root_after_it_has_joined_again() {
    with_machines(3, |lab| {
        lab.start_all();
        form(lab, 3);
        furnish(lab);
        run(&lab.nodes[0], "launch busybox c1 --target node3");
        ok(lab, &lab.nodes[0], "exec c1 -- sh -c 'echo outdated > /root/old'");
        ok(lab, &lab.nodes[0], r#"query --wait -X POST -d '{"name": "b1"}' /1.0/instances/c1/backups"#);
        lab.nodes[2].kill9();
        wait_silent(lab);
        let mut page = Page::section("docs/operating/joining.md", "When a removed member comes back");
        page.run(&lab.nodes[0], "seedbed cluster remove");
        lab.nodes[2].start();
        let (one, three) = (&lab.nodes[0], &lab.nodes[2]);
        wait_alone(three);
        wait_said(three, "status", "node3 was removed from its cluster");
        let alone = lab.write("alone.yaml", &FIRST.replace("0.1", "0.3"));
        says(three, &format!("init --preseed {alone}"), 5, "no second cluster");
        run(three, "config set core.https_address=10.93.0.3:8443");
        says(three, "cluster enable node3", 1, "no second cluster");
        take_token(&mut page, lab, "seedbed cluster add");
        page.run_rest(lab);
        one.wait_members(3, "Online");
        let anew = "instances: [{name: c1, image: busybox, state: running, members: {node3: {}}}]";
        run(one, &format!("apply {}", lab.write("anew.yaml", anew)));
        assert_eq!(run(one, "exec c1 -- ls /root"), "");
        let kept =
            format!("cat {}/storage-pools/data/containers/c1.removed-*/rootfs/root/old", three.state_dir.display());
        assert_eq!(three.shell(&kept), "outdated\n");
        assert!(exists(three, "database.removed") && !exists(three, "removed.txt"));
        let image = get(one, "images/aliases/busybox")["target"].as_str().expect("a fingerprint").to_owned();
        let digest = three.shell(&format!("sha256sum {}/images.removed/{image}", three.state_dir.display()));
        assert!(digest.starts_with(&image), "{digest}");
        let backups = std::fs::read_dir(three.state_dir.join("backups.removed")).expect("its backups");
        assert_eq!(backups.count(), 2, "the archive and its record");
    });
}

#[test]
fn a_removal_is_finished_although_the_leader_dies_right_after_its_commit() {
    for force in ["", "?force=1"] {
        with_machines(3, |lab| {
            lab.nodes.iter_mut().for_each(|it| it.start_with(&["--host", "fake", "--crash-at", "removal-committed"]));
            lab.nodes.iter().for_each(Node::wait_ready);
            form(lab, 3);
            // An election may refuse an attempt.
            wait_for("the crash", TIMEOUT, || {
                lab.nodes[1].request("DELETE", &format!("/1.0/cluster/members/node3{force}"), None);
                lab.nodes.iter_mut().any(|node| node.has_died())
            });
            for node in lab.nodes.iter_mut().filter(|node| !node.is_running()) {
                node.start_with(&["--host", "fake"]);
            }
            wait_alone(&lab.nodes[2]);
            lab.nodes[0].wait_members(2, "Online");
            // The same machine could not join beside what is left of it, nor with a certificate whose key was lost.
            wait_for("a new join", TIMEOUT, || {
                let added = lab.nodes[0].run(&["cluster", "add", "node3"]);
                let token = String::from_utf8_lossy(&added.stdout);
                added.status.success() && lab.nodes[2].run(&["cluster", "join", token.trim()]).status.success()
            });
            lab.nodes[2].wait_members(3, "Online");
        });
    }
}
