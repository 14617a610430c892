//! Members of different releases in one cluster.

use std::sync::mpsc::channel;

use seedbed_model::Level;

use super::programs::{NEXT, Program};
use super::{
    TIMEOUT, assert_cancelled, form, refused, stall, upgrade, wait_instances, wait_member, wait_whole, write_until,
};
use crate::book::Page;
use crate::lab::{Lab, Node, wait_for, with_three};

const OLD: u64 = Level::NEWEST.0;
const NEW: u64 = NEXT.0;
const AT_HOME: &str = "c1 Running node1";

/// Runs a test with three members of the current release, and an instance on the first.
fn with_cluster(test: impl FnOnce(&mut Lab)) {
    with_three(|lab| {
        lab.nodes.iter_mut().for_each(|node| Program::Current.start(node));
        lab.nodes.iter().for_each(Node::wait_ready);
        form(lab, "instances: [{name: c1, state: running, members: {node1: {}}}]");
        test(lab);
    });
}

fn install(lab: &Lab, program: Program) {
    lab.nodes.iter().for_each(|node| program.install(node));
}

/// Waits until all members know the level of the cluster, and those of their programs.
fn wait_levels(lab: &Lab, common: u64, spoken: [u64; 3]) {
    for node in &lab.nodes {
        wait_for(&format!("level {common} of {spoken:?} on {}", node.name), TIMEOUT, || {
            let status = upgrade(node);
            status["level"] == common && (0..3_usize).all(|at| status["members"][at]["level"] == spoken[at])
        });
    }
    wait_whole(lab);
}

#[test]
fn three_members_roll_both_ways_under_load_until_the_level_is_finalized() {
    with_cluster(|lab| {
        let shared: &Lab = lab;
        let written = std::thread::scope(|scope| {
            let (running, stop) = channel::<()>();
            let writer = scope.spawn(move || write_until(shared, &stop));
            roll_both_ways(shared);
            drop(running);
            writer.join().expect("its profiles")
        });
        assert!(written.len() > 9, "only {written:?}");
        lab.nodes[1].run_ok(&["profile", "create", "at-the-new-level"]);
        for node in &lab.nodes {
            wait_for("every acknowledged write", TIMEOUT, || {
                let all = node.get("/1.0/profiles").unwrap_or_default().to_string();
                all.contains("at-the-new-level") && written.iter().all(|path| all.contains(&format!("\"{path}\"")))
            });
        }

        Program::Current.install(&lab.nodes[0]);
        refused(&lab.nodes[1], "cluster upgrade node1", 1, &format!("level {NEW} is finalized"));
        wait_instances(&lab.nodes[0], AT_HOME);
        let node = &mut lab.nodes[2];
        node.stop();
        Program::Current.start(node);
        node.wait_dead();
        assert!(node.log().contains(&format!("this cluster has switched to level {NEW}")), "{}", node.log());
        Program::Next.start(node);
        wait_levels(lab, NEW, [NEW; 3]);
    });
}

fn roll_both_ways(lab: &Lab) {
    let one = &lab.nodes[0];
    install(lab, Program::Next);
    Page::section("docs/operating/upgrading.md", "Member by member").run_rest(lab);
    wait_levels(lab, OLD, [NEW, NEW, OLD]);
    assert!(lab.nodes[1].log().contains("root: get it from its last member"), "c1 has been there");
    refused(one, "cluster upgrade --finalize", 5, "upgrade node3 first");

    let mut page = Page::section("docs/operating/upgrading.md", "Rolling back an upgrade");
    page.run_until(lab, "seedbed cluster upgrade --all");
    wait_levels(lab, OLD, [NEW; 3]);
    install(lab, Program::Current);
    page.run(one, "seedbed cluster upgrade --all");
    wait_levels(lab, OLD, [OLD; 3]);
    wait_instances(one, AT_HOME);

    install(lab, Program::Next);
    one.run_ok(&["cluster", "upgrade", "--all", "--no-evacuate"]);
    wait_levels(lab, OLD, [NEW; 3]);
    page.run_rest(lab);
    wait_levels(lab, NEW, [NEW; 3]);
}

#[test]
fn a_member_that_needs_the_next_level_is_blocked_until_the_last_one_has_it() {
    with_cluster(|lab| {
        lab.nodes[0].stop();
        Program::Demanding.start(&mut lab.nodes[0]);
        wait_levels(lab, OLD, [NEW, OLD, OLD]);
        let (one, three) = (&lab.nodes[0], &lab.nodes[2]);
        wait_member(three, "node1", "Blocked", "waiting for other nodes to be upgraded: node2, node3");
        assert!(three.run_ok(&["cluster", "list"]).contains("BLOCKED"));
        assert_eq!(one.request("GET", "/1.0", None).0, 503);
        Page::section("docs/operating/upgrading.md", "Blocked members").run_rest(lab);
        one.run_ok(&["backup", "database", &lab.dir.path().join("before.tar").to_string_lossy()]);

        install(lab, Program::Demanding);
        one.run_ok(&["cluster", "upgrade", "node2"]);
        wait_member(three, "node2", "Blocked", "waiting for other nodes to be upgraded: node3");
        wait_whole(lab);
        three.run_ok(&["apply", &lab.write("more.yaml", "profiles: [{name: meanwhile}]")]);
        assert_eq!(three.run_ok(&["exec", "c1", "--", "hostname"]).trim(), "c1");

        three.run_ok(&["cluster", "upgrade", "node3"]);
        wait_levels(lab, NEW, [NEW; 3]);
        one.wait_members(3, "Online");
        wait_instances(one, AT_HOME);
    });
}

#[test]
fn a_rolling_restart_can_be_cancelled_outlives_a_crash_and_is_not_held_up_by_the_dead() {
    with_cluster(|lab| {
        let three = &lab.nodes[2];
        Program::Broken.install(&lab.nodes[0]);
        refused(three, "cluster upgrade node1 node2", 1, "node1 was not restarted");
        three.wait_members(3, "Online");

        install(lab, Program::Demanding);
        stall(&lab.nodes[1], "c1");
        let begin = || {
            let command = three.spawn(&["cluster", "upgrade", "node1", "node2"]);
            let stalled = "[1/2] Evacuating node1: Moving instance/c1";
            wait_for(stalled, TIMEOUT, || upgrade(three)["restart"]["message"] == stalled);
            command
        };
        let command = begin();
        refused(three, "cluster upgrade node3", 5, "a rolling restart is under way");
        lab.nodes[1].run_ok(&["cluster", "upgrade", "--cancel"]);
        assert_cancelled(command);
        three.wait_members(3, "Online");
        wait_instances(three, AT_HOME);
        wait_levels(lab, OLD, [OLD; 3]);

        let mut command = begin();
        command.kill().and_then(|()| command.wait()).expect("its end");
        lab.nodes.iter_mut().for_each(Node::kill9);
        stall(&lab.nodes[1], "nothing");
        for (node, program) in lab.nodes.iter_mut().zip([Program::Demanding, Program::Demanding, Program::Current]) {
            program.start(node);
        }
        for node in &lab.nodes[..2] {
            wait_for("its restart", TIMEOUT, || node.log().contains("restarting as the installed program"));
        }
        wait_for("the end", TIMEOUT, || upgrade(&lab.nodes[2])["restart"]["state"] == "done");
        wait_levels(lab, OLD, [NEW, NEW, OLD]);

        lab.nodes[2].stop();
        let one = &lab.nodes[0];
        wait_for("the silence of node3", TIMEOUT, || {
            let members = upgrade(one)["members"].clone();
            members[1]["online"] == true && members[2]["online"] == false
        });
        refused(one, "cluster upgrade node2", 5, "no quorum (1 of 3 voters; node3 does not answer)");
        one.run_ok(&["cluster", "remove", "node3", "--force", "--yes"]);
        wait_instances(one, AT_HOME);
    });
}

#[test]
fn a_machine_joins_when_it_speaks_the_level_of_the_cluster_whatever_the_others_run() {
    with_three(|lab| {
        for (node, program) in lab.nodes.iter_mut().zip([Program::Current, Program::Next, Program::Current]) {
            program.start(node);
        }
        lab.nodes.iter().for_each(Node::wait_ready);
        let members = lab.list(&["node1", "node2", "node3"]);
        let init = ["init", "--preseed", members.as_str()];
        lab.nodes[0].run_ok(&init);
        lab.nodes[0].run_ok(&["config", "set", "cluster.upgrade=manual"]);
        lab.nodes[0].stop();
        Program::Next.start(&mut lab.nodes[0]);
        let (one, three) = (&lab.nodes[0], &lab.nodes[2]);
        wait_for("a newer leader", TIMEOUT, || upgrade(one)["members"][0]["level"] == NEW);
        lab.nodes[1].run_ok(&init);
        three.run_ok(&init);
        wait_levels(lab, OLD, [NEW, NEW, OLD]);

        lab.trust_password();
        one.run_ok(&["cluster", "remove", "node3"]);
        one.run_ok(&["cluster", "upgrade", "--finalize"]);
        wait_for("the next level", TIMEOUT, || upgrade(one)["level"] == NEW);
        refused(three, &init.join(" "), 1, "Upgrade it, then let it join");
    });
}
