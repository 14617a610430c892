//! Upgrades from the programs of earlier releases, which `make test-upgrade` builds from the git history.

use std::fs;
use std::path::Path;
use std::sync::mpsc::channel;
use std::time::Duration;

use serde_json::Value;

use crate::book::Page;
use crate::instances::{FURNITURE, equip, furnish};
use crate::interplay::{import_images, revision};
use crate::lab::{Lab, Node, PROGRAM, wait_for, with};
use crate::maintenance::{upgrade, wait_instances, wait_whole, write_until};

const TIMEOUT: Duration = Duration::from_secs(90);
const THREE: [&str; 3] = ["10.93.0.1", "10.93.0.2", "10.93.0.3"];

fn release(commit: &str) -> String {
    let program = format!("{}/target/releases/{commit}/seedbed", env!("CARGO_MANIFEST_DIR"));
    assert!(Path::new(&program).exists(), "{program} is missing: run `make test-upgrade`");
    program
}

/// Replaces the program of a machine, as a package manager does.
fn install(node: &Node, program: &str) {
    let _none_yet = fs::remove_file(&node.program);
    std::os::unix::fs::symlink(program, &node.program).expect("installed");
}

fn start_all_as(lab: &mut Lab, program: &str) {
    // The DHCP server is not root, and a scratch directory is closed to others.
    lab.nodes[0].shell(&format!("chmod 711 {}", lab.dir.path().display()));
    for node in &mut lab.nodes {
        node.program = node.state_dir.with_extension("seedbed");
        install(node, program);
    }
    lab.start_all();
}

fn restart_as(node: &mut Node, program: &str) {
    node.stop();
    install(node, program);
    node.start();
    node.wait_ready();
}

fn roll_to(lab: &Lab, program: &str, version: &str, level: u64) {
    lab.nodes.iter().for_each(|node| install(node, program));
    for name in ["node1", "node2", "node3"] {
        lab.nodes[0].run_ok(&["cluster", "upgrade", name, "--no-evacuate"]);
        wait_whole(lab);
        // Each mixture of releases creates and deletes a container.
        lab.nodes[1].run_ok(&["launch", "busybox", "passing", "--target", name]);
        lab.nodes[2].run_ok(&["delete", "--force", "passing"]);
    }
    wait_for(&format!("{version} on all members"), TIMEOUT, || {
        let status = upgrade(&lab.nodes[0]);
        status["level"] == level && (0..3_usize).all(|at| status["members"][at]["version"] == version)
    });
}

#[test]
#[ignore = "make test-upgrade"]
fn three_members_with_running_containers_roll_from_a5b9871b_and_back_under_load() {
    roll_both_ways("a5b9871b", "0.1.0", 1);
}

#[test]
#[ignore = "make test-upgrade"]
fn three_members_with_running_containers_roll_from_47866fb4_and_back_under_load() {
    roll_both_ways("47866fb4", "0.2.0", 1);
}

#[test]
#[ignore = "make test-upgrade"]
fn three_members_with_running_containers_roll_from_6b3c8e9a_and_back_under_load() {
    roll_both_ways("6b3c8e9a", "0.3.0", 2);
}

#[test]
#[ignore = "make test-upgrade"]
fn three_members_with_running_containers_roll_from_0e951351_and_back_under_load() {
    roll_both_ways("0e951351", "0.3.0", 3);
}

#[test]
#[ignore = "make test-upgrade"]
fn the_data_and_the_history_of_6b3c8e9a_have_their_ids_at_level_3() {
    let old = release("6b3c8e9a");
    with(&THREE, |lab| {
        start_all_as(lab, &old);
        let image = furnish(lab);
        let push = |instances: &str| {
            lab.write("site.yaml", &format!("profiles: [{{name: other}}]\ninstances: [{instances}]"));
            lab.sh(0, "seedbed apply site.yaml --source site --prune", &[]);
        };
        lab.sh(
            0,
            &format!("seedbed image import {image} --alias busybox; mkdir none; seedbed source add site --path none"),
            &[],
        );
        lab.sh(0, "seedbed source suspend site --for 1h", &[]);
        push("{name: db, image: busybox, state: running, delete: allow}");
        let first = crate::interplay::revision(lab);
        lab.sh(0, "seedbed exec db -- sh -c 'echo mine >/root/witness'", &[]);
        push("{name: orders, renamed_from: db, image: busybox, state: running, delete: allow}");
        lab.nodes.iter().for_each(|node| install(node, PROGRAM));
        for name in ["node1", "node2", "node3"] {
            lab.nodes[0].run_ok(&["cluster", "upgrade", name, "--no-evacuate"]);
            wait_whole(lab);
            if name == "node1" {
                lab.sh(1, "seedbed config set storage.keep_deleted=1h", &["needs level 3", "node2, node3"]);
            }
        }
        lab.until("seedbed config set storage.keep_deleted=1h");
        push("");
        lab.sh(0, &format!("seedbed rollback {first}; seedbed exec db -- cat /root/witness"), &["from_kept", "mine"]);
    });
}

#[test]
#[ignore = "make test-upgrade"]
fn a_rollback_names_the_files_that_6b3c8e9a_has_replaced() {
    let old = release("6b3c8e9a");
    with(&THREE[..1], |lab| {
        start_all_as(lab, &old);
        let image = equip(lab);
        lab.nodes[0].run_ok(&["image", "import", &image, "--alias", "busybox"]);
        let push = |lab: &Lab, files: &str| {
            let web = format!("{{name: web, image: busybox, state: running, files: {{{files}}}}}");
            lab.write("site.yaml", &format!("instances: [{web}]"));
            lab.sh(0, "seedbed apply site.yaml", &[]);
            revision(lab)
        };
        let first = push(lab, "/conf: {content: good}");
        let added = "/conf: {content: bad}, /goes: {content: x, delete: allow}, /stays: {content: x}";
        push(lab, added);
        restart_as(&mut lab.nodes[0], PROGRAM);
        lab.until("seedbed config set storage.keep_deleted=1h");
        push(lab, &format!("{added}, /later: {{content: x}}"));
        lab.sh(0, &format!("seedbed rollback {first} 2>&1"), &["content of /goes, /stays may not be restored"]);
        assert_eq!(lab.sh(0, "seedbed exec web -- cat /conf /stays", &[]), "goodx");
        lab.sh(1, "seedbed file pull web/goes - || seedbed file pull web/later -", &[]);
    });
}

fn roll_both_ways(commit: &str, old_version: &str, level: u64) {
    let old = release(commit);
    with(&THREE, |lab| {
        start_all_as(lab, &old);
        let image = furnish(lab);
        let lab: &Lab = lab;
        let (one, names) = (&lab.nodes[0], ["c1", "c2", "c3"]);
        one.run_ok(&["image", "import", &image, "--alias", "busybox"]);
        one.run_ok(&["config", "set", "cluster.upgrade=manual"]);
        for (name, node) in names.iter().zip(&lab.nodes) {
            one.run_ok(&["launch", "busybox", name, "--target", &node.name]);
            one.run_ok(&["exec", name, "--", "sh", "-c", &format!("echo {name} >/root/mine")]);
        }
        let pids =
            || names.map(|name| one.get(&format!("/1.0/instances/{name}/state")).expect("a state")["pid"].clone());
        let before = pids();
        let written = std::thread::scope(|scope| {
            let (running, stop) = channel::<()>();
            let writer = scope.spawn(move || write_until(lab, &stop));
            for (program, version) in [(PROGRAM, env!("CARGO_PKG_VERSION")), (old.as_str(), old_version)] {
                roll_to(lab, program, version, level);
                wait_instances(one, "c1 Running node1, c2 Running node2, c3 Running node3");
                assert_eq!(pids(), before, "a container was restarted on the way to {version}");
                for name in names {
                    assert_eq!(one.run_ok(&["exec", name, "--", "cat", "/root/mine"]).trim(), name);
                }
            }
            drop(running);
            writer.join().expect("its profiles")
        });
        println!("{} writes were acknowledged", written.len());
        assert!(written.len() > 20, "only {written:?}");
        for node in &lab.nodes {
            let all = node.get("/1.0/profiles").expect("the profiles");
            let lost: Vec<_> = written
                .iter()
                .filter(|path| !all.as_array().expect("a list").contains(&Value::from(path.as_str())))
                .collect();
            assert!(lost.is_empty(), "{} lacks {lost:?}", node.name);
        }
        one.run_ok(&["audit", "verify"]);
    });
}

#[test]
#[ignore = "make test-upgrade"]
fn level_2_is_refused_until_the_upgrade_is_final_and_then_keeps_47866fb4_out() {
    let old = release("47866fb4");
    with(&THREE, |lab| {
        start_all_as(lab, &old);
        furnish(lab);
        wait_whole(lab);
        let mut page = Page::section("docs/compatibility.md", "The upgrade");
        page.run_until(lab, "seedbed cluster upgrade --all");
        lab.nodes.iter().for_each(|node| install(node, PROGRAM));
        lab.write("new.yaml", "config: {core.strict_api: true}\nprofiles: [{name: new}]");
        lab.sh(0, "seedbed cluster upgrade node1", &[]);
        wait_whole(lab);
        let planner = rcgen::generate_simple_self_signed(["pr".to_owned()]).expect("a certificate");
        lab.write("pr.crt", &planner.cert.pem());
        for command in [
            "plan new.yaml",
            "apply new.yaml",
            "config set core.strict_api=true",
            "config trust add pr.crt --type plan",
        ] {
            lab.sh(1, &format!("seedbed {command}"), &["needs level 2", "node2, node3"]);
        }
        page.run_until(lab, "seedbed cluster upgrade --finalize");
        wait_whole(lab);
        lab.until("seedbed apply new.yaml 2>&1 | grep 'seedbed cluster upgrade --finalize'");
        assert!(lab.nodes[1].get("/1.0/profiles/new").is_none());
        page.run_rest(lab);
        lab.sh(0, "seedbed apply new.yaml --merge", &[]);

        install(&lab.nodes[2], &old);
        lab.sh(1, "seedbed cluster upgrade node3", &["level 4 is finalized"]);
        lab.nodes[2].stop();
        let dump = "python3 -c 'import sqlite3, sys; [print(*sqlite3.connect(f).iterdump()) for f in sys.argv[1:]]' node3/database/*.db";
        let before = lab.sh(0, dump, &["INSERT"]);
        lab.nodes[2].start();
        lab.nodes[2].wait_dead();
        assert!(lab.nodes[2].log().contains("this cluster has switched to level 4"));
        assert!(lab.sh(0, dump, &[]) == before, "the old program has changed the databases");
        install(&lab.nodes[2], PROGRAM);
        lab.nodes[2].start();
        wait_whole(lab);
        assert!(lab.nodes[2].get("/1.0/profiles/new").is_some());
        lab.sh(0, "seedbed audit verify", &[]);
    });
}

#[test]
#[ignore = "make test-upgrade"]
fn members_that_ask_for_it_are_blocked_until_the_last_one_leaves_47866fb4() {
    with(&THREE, |lab| {
        start_all_as(lab, &release("47866fb4"));
        let image = furnish(lab);
        lab.nodes[0].run_ok(&["image", "import", &image, "--alias", "busybox"]);
        lab.nodes[0].run_ok(&["launch", "busybox", "c1", "--target", "node1"]);
        for number in 0..3 {
            wait_whole(lab);
            let node = &mut lab.nodes[number];
            node.stop();
            install(node, PROGRAM);
            node.start_as(&["env", "SEEDBED_BLOCK_UNTIL_UPGRADED=true"], &[]);
            if number < 2 {
                lab.until(&format!("[ $(LXD_DIR=node3 lxc cluster list -f csv | grep -c BLOCKED) = {} ]", number + 1));
                lab.sh(4, "seedbed list", &["waiting for other nodes to be upgraded", "node3"]);
                assert_eq!(lab.nodes[2].run_ok(&["exec", "c1", "--", "hostname"]), "c1\n");
            }
        }
        lab.nodes[0].wait_members(3, "Online");
        wait_instances(&lab.nodes[0], "c1 Running node1");
    });
}

/// Forms a cluster of the first three machines with bc97785, and returns the manifest that lists all machines.
fn form_old(lab: &mut Lab) -> String {
    start_all_as(lab, &release("bc97785"));
    let names: Vec<&str> = lab.nodes.iter().map(|node| node.name.as_str()).collect();
    let members = fs::read_to_string(lab.list(&names)).expect("a manifest");
    let file = lab.write("form.yaml", &format!("config: {{core.trust_password: sekret}}\n{members}"));
    lab.nodes[..3].iter().for_each(|node| drop(node.run_ok(&["init", "--preseed", &file])));
    lab.nodes[0].run_ok(&["apply", &lab.write("site.yaml", FURNITURE), "--merge"]);
    file
}

fn wait_logged(node: &Node, text: &str) {
    wait_for(&format!("`{text}` in the log of {}", node.name), TIMEOUT, || node.log().contains(text));
}

#[test]
#[ignore = "make test-upgrade"]
fn members_of_bc97785_are_refused_until_they_are_upgraded_and_nothing_is_lost() {
    with(&["10.93.0.1", "10.93.0.2", "10.93.0.3", "10.93.0.4"], |lab| {
        let file = form_old(lab);
        // A new machine cannot join the old cluster.
        restart_as(&mut lab.nodes[3], PROGRAM);
        let refusal = lab.nodes[3].run_exit(&["init", "--preseed", &file], 4);
        assert!(refusal.contains("the cluster runs seedbed bc97785"), "{refusal}");

        // The old majority goes on without the upgraded member, which then lags behind.
        restart_as(&mut lab.nodes[2], PROGRAM);
        wait_logged(&lab.nodes[2], "runs seedbed bc97785 (format 0) and cannot work with node3");
        wait_for("a write of the old majority", TIMEOUT, || {
            lab.nodes[0].run(&["apply", &lab.write("late.yaml", "profiles: [{name: late}]")]).status.success()
        });

        // The new majority leaves the founder alone, although TLS accepts its certificate.
        restart_as(&mut lab.nodes[1], PROGRAM);
        wait_for("a write of the new majority", TIMEOUT, || {
            lab.nodes[2].run(&["apply", &lab.write("new.yaml", "profiles: [{name: new}]")]).status.success()
        });
        wait_logged(&lab.nodes[1], "node1 runs seedbed bc97785");
        assert!(!lab.nodes[0].has_died() && lab.nodes[0].get("/1.0/profiles/new").is_none());

        restart_as(&mut lab.nodes[0], PROGRAM);
        lab.nodes[0].wait_members(3, "Online");
        for node in &lab.nodes[..3] {
            wait_for("a converged member", TIMEOUT, || {
                ["status", "drift"].iter().all(|it| node.run(&[it]).status.success())
            });
            assert!(node.get("/1.0/profiles/late").is_some() && node.get("/1.0/profiles/new").is_some());
            assert_eq!(node.shell("ss -Hlun sport = :67").lines().count(), 1, "DHCP servers on {}", node.name);
        }
        lab.nodes[0].run_ok(&["audit", "verify"]);

        // An old machine cannot join the new cluster, and the old password still admits a new one.
        lab.nodes[3].stop();
        fs::remove_dir_all(&lab.nodes[3].state_dir).expect("a blank machine");
        install(&lab.nodes[3], &release("bc97785"));
        lab.nodes[3].start();
        lab.nodes[3].wait_ready();
        assert!(lab.nodes[3].run_exit(&["init", "--preseed", &file], 5).contains("this machine runs seedbed bc97785"));
        restart_as(&mut lab.nodes[3], PROGRAM);
        lab.nodes[3].run_ok(&["init", "--preseed", &file]);
        lab.nodes[0].wait_members(4, "Online");
    });
}

#[test]
#[ignore = "make test-upgrade"]
fn a_set_that_6b3c8e9a_has_rolled_back_is_not_tried_again_until_it_changes() {
    with(&["10.93.0.1"], |lab| {
        lab.nodes[0].program = lab.dir.path().join("installed");
        install(&lab.nodes[0], &release("6b3c8e9a"));
        lab.start_imagined();
        lab.sh(0, "mkdir site; seedbed storage create data dir", &[]);
        import_images(lab, &["box"]);
        let manifest = "instances: [{name: web, image: '${IMAGE}', state: running, files: {/ports/80: {from: answer}},
            devices: {root: {type: disk, path: /, pool: data}}, health: {http: {path: /}, interval: 1s, failures: 1, grace: 0s}}]";
        lab.write("site/a.yaml", manifest);
        let sync = |lab: &Lab, status: u16, part: &str| {
            lab.write("site/answer", &format!("HTTP/1.1 {status} Status\r\n\r\n"));
            lab.sh(i32::from(status == 500), "seedbed source sync site", &[part]);
            revision(lab)
        };
        lab.sh(0, "seedbed source add site --path site --rollback --var IMAGE=box", &[]);
        sync(lab, 200, "in force");
        let before = sync(lab, 500, "was rolled back");
        lab.nodes[0].stop();
        install(&lab.nodes[0], PROGRAM);
        lab.start_imagined();
        assert_eq!(sync(lab, 500, "was rolled back"), before);
        assert_ne!(sync(lab, 204, "in force"), before);
    });
}
