//! Members are evacuated and restored.

use serde_json::json;

use super::{TIMEOUT, assert_cancelled, form, refused, stall, upgrade, wait_instances, wait_member, wait_whole};
use crate::book::Page;
use crate::instances::{furnish, lacking};
use crate::lab::{Lab, wait_for, with, with_three};
use crate::lxc::{lxc, ok};
use seedbed_test_support::skip;

const EVACUATED: &str = "Unavailable due to maintenance";

#[test]
fn real_containers_leave_and_come_back() {
    if let Some(program) = lacking(&["lxc", "lxc-start", "busybox"]) {
        return skip(&format!("{program} is needed (Debian packages lxd-client, lxc and busybox-static)"));
    }
    with_three(|lab| {
        lab.start_all();
        let image = furnish(lab);
        let [one, two, three] = lab.nodes.as_slice() else { panic!("three nodes") };
        ok(lab, one, &format!("image import {image} --alias busybox"));
        ok(lab, one, "launch busybox web --target node2 --ephemeral --config boot.host_shutdown_timeout=1");
        // At its next start it gets an init that does not listen.
        let deaf = lab.write("init", "#!/bin/sh\nwhile :; do sleep 1000; done\n");
        ok(lab, one, &format!("file push {deaf} web/sbin/deaf --mode 755"));
        ok(lab, one, "exec web -- sh -c 'echo kept > /notes; busybox mv /sbin/deaf /sbin/init'");

        let pid = || two.get("/1.0/instances/web/state").expect("its state")["pid"].as_i64().expect("its init");
        let before = pid();
        wait_whole(lab);
        two.run_ok(&["cluster", "upgrade", "node2", "--no-evacuate"]);
        assert!(two.log().contains("restarting as the installed program"));
        assert_eq!(pid(), before, "it runs on while its daemon restarts");

        let root = two.state_dir.join("storage-pools/data/containers/web/rootfs");
        assert_eq!(two.shell(&format!("mknod {}/srv/disk b 8 0", root.display())), "");
        wait_whole(lab);
        let said = lxc(lab, three, "cluster evacuate node2 --force");
        assert!(said.contains("instance/web cannot move to node1") && said.ends_with("exit 1\n"), "{said}");
        ok(lab, one, "exec web -- busybox rm /srv/disk");
        wait_instances(one, "web Running node2");

        ok(lab, three, "cluster evacuate node2 --force");
        assert!(ok(lab, one, "cluster list").contains("EVACUATED"));
        wait_instances(one, "web Running node1");
        assert!(lxc(lab, one, "cluster evacuate node2 --force").contains("Cluster member is already evacuated"));
        ok(lab, two, "cluster restore node2 --force");
        wait_instances(one, "web Running node2");
        assert!(ok(lab, three, "exec web -- cat /notes").starts_with("kept"));
        assert!(lxc(lab, one, "cluster restore node2 --force").contains("Cluster member is already restored"));
    });
}

const SITE: &str = "instances:
- {name: db, state: running, members: {node2: {}}, config: {cluster.evacuate: stop}}
- {name: ice, state: frozen, members: {node2: {}}}
- {name: logs, state: running, members: {node2: {}}, devices: {log: {type: disk, source: /var/log, path: /mnt}}}
- {name: old, state: stopped, members: {node2: {}}}
- {name: web, state: running, members: {node2: {}}}
";

#[test]
fn each_instance_is_treated_as_it_asks_and_nothing_undoes_that_until_the_restore() {
    with_three(|lab| {
        lab.start_imagined();
        form(lab, SITE);
        let (one, site) = (&lab.nodes[0], lab.dir.path().join("site.yaml").display().to_string());
        let mut page = Page::section("docs/operating/maintenance.md", "Evacuating a member");
        page.run_until(lab, "seedbed cluster restore");
        wait_member(&lab.nodes[2], "node2", "Evacuated", EVACUATED);
        assert!(one.run_exit(&["apply", &site], 0).contains("instance/web is held by the evacuation of node2"));
        refused(one, "start db", 1, "Cluster member is evacuated");
        refused(one, "move old --target node2", 1, "node2 is evacuated");
        let (_, answer) = one.request("POST", "/1.0/instances/old", Some(&json!({"name": "older"})));
        assert!(answer.to_string().contains("is part of an evacuation"), "{answer}");
        // By their loads alone, the third would go to node2.
        one.run_ok(&["apply", &lab.write("new.yaml", "instances: [{name: x1}, {name: x2}, {name: x3}]")]);
        let new = "x1 Stopped node3, x2 Stopped node1, x3 Stopped node3";
        let away = "db Stopped node2, ice Frozen node1, logs Stopped node2, old Stopped node3, web Running node1";
        wait_instances(one, &format!("{away}, {new}"));

        page.run_rest(lab);
        let back = "db Running node2, ice Frozen node2, logs Running node2, old Stopped node2, web Running node2";
        wait_instances(one, &format!("{back}, {new}"));
        one.run_ok(&["plan", &site]);

        one.run_ok(&["config", "set", "x2", "cluster.evacuate=live-migrate"]);
        refused(one, "cluster evacuate node1", 5, "instance/x2: its cluster.evacuate is live-migrate");
        refused(one, "cluster upgrade node3 node1", 5, "node1 cannot be evacuated");
        lab.nodes[1].run_ok(&["cluster", "upgrade", "node1", "--action", "force-stop"]);
        wait_whole(lab);
        one.run_ok(&["cluster", "evacuate", "node1", "--action", "migrate"]);
        one.run_ok(&["cluster", "evacuate", "node3", "--action", "stop", "--force"]);
        one.run_ok(&["cluster", "restore", "node1", "--action", "skip"]);
        wait_instances(one, &format!("{back}, {}", new.replace("node1", "node3")));
    });
}

#[test]
fn an_evacuation_is_shown_can_be_cancelled_and_outlives_its_leader() {
    with_three(|lab| {
        lab.start_imagined();
        let on_two = "state: running, members: {node2: {}}";
        form(lab, &format!("instances: [{{name: c1, {on_two}}}, {{name: c2, {on_two}}}]"));
        stall(&lab.nodes[2], "c2");
        cancel_in_both_ways(lab);

        begin(lab);
        let leader = lab.leader();
        for index in [leader, 2] {
            lab.nodes[index].kill9();
            stall(&lab.nodes[index], "nothing");
            lab.nodes[index].start_with(&["--host", "fake"]);
            lab.nodes[index].wait_ready();
        }
        wait_member(&lab.nodes[0], "node2", "Evacuated", EVACUATED);
        wait_instances(&lab.nodes[0], "c1 Running node1, c2 Running node3");

        stall(&lab.nodes[1], "c1");
        wait_whole(lab);
        let restore = lab.nodes[0].spawn(&["cluster", "restore", "node2"]);
        wait_member(&lab.nodes[2], "node2", "Restoring", "Moving instance/c1, 1 more to go");
        lab.nodes[2].run_ok(&["cluster", "evacuate", "node2"]);
        assert_cancelled(restore);
        wait_instances(&lab.nodes[0], "c1 Running node1, c2 Running node3");
    });
}

#[test]
fn an_evacuated_member_hands_its_vote_over_and_can_be_given_up_while_it_is_away() {
    with(&["10.93.0.1", "10.93.0.2"], |lab| {
        lab.form();
        let two = &lab.nodes[1];
        wait_for("both members", TIMEOUT, || (0..2_usize).all(|at| upgrade(two)["members"][at]["online"] == true));
        two.run_ok(&["cluster", "evacuate", "node1"]);
        refused(two, "cluster evacuate node2", 5, "no quorum");
        // It was the only voter.
        lab.nodes[0].kill9();
        let two = &lab.nodes[1];
        wait_for("its silence", TIMEOUT, || upgrade(two)["members"][0]["online"] == false);
        refused(two, "cluster restore node1", 4, "member node1 is offline");
        two.run_ok(&["cluster", "restore", "node1", "--action", "skip"]);
    });
}

/// Evacuates node2 up to the move that stalls. Returns the path of the operation.
fn begin(lab: &Lab) -> String {
    let (status, operation) =
        lab.nodes[0].request("POST", "/1.0/cluster/members/node2/state", Some(&json!({"action": "evacuate"})));
    assert_eq!(status, 202, "{operation}");
    wait_member(&lab.nodes[2], "node2", "Evacuating", "Moving instance/c2");
    format!("/1.0/operations/{}", operation["id"].as_str().expect("an id"))
}

fn cancel_in_both_ways(lab: &Lab) {
    let (one, three) = (&lab.nodes[0], &lab.nodes[2]);
    let operation = begin(lab);
    wait_for("the progress", TIMEOUT, || {
        three.get(&operation).is_some_and(|it| it["metadata"]["evacuation_progress"] == "Moving instance/c2")
    });
    assert_eq!(three.request("DELETE", &operation, None).0, 200);
    one.wait_status(&operation, "Cancelled");
    one.wait_members(3, "Online");
    wait_instances(one, "c1 Running node2, c2 Running node2");

    let operation = begin(lab);
    three.run_ok(&["cluster", "restore", "node2"]);
    one.wait_status(&operation, "Failure");
    wait_instances(one, "c1 Running node2, c2 Running node2");
}
