//! Upgrades from the programs of de69ab36 and 0e951351, which `make test-upgrade` builds from the git history.

use std::fs;
use std::path::Path;
use std::sync::mpsc::channel;
use std::time::Duration;

use serde_json::Value;

use super::fixtures::{fixture, start_on, unpack};
use super::unfinished::assert_rolls_back;
use crate::instances::furnish;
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

fn install_on_all(lab: &mut Lab, program: &str) {
    // The DHCP server is not root, and a scratch directory is closed to others.
    lab.nodes[0].shell(&format!("chmod 711 {}", lab.dir.path().display()));
    for node in &mut lab.nodes {
        node.program = node.state_dir.with_extension("seedbed");
        install(node, program);
    }
}

fn restart_as(node: &mut Node, program: &str) {
    node.stop();
    install(node, program);
    node.start();
}

#[track_caller]
fn assert_runs(node: &Node, program: &str) {
    let running = fs::read_link(format!("/proc/{}/exe", node.pid())).expect("a daemon");
    assert_eq!(running, fs::canonicalize(program).expect("a program"), "on {}", node.name);
}

/// Forms a cluster with a program. Each member gets a container with a file; the first has a snapshot and a volume too, and a
/// pruned instance is kept.
fn store_data(lab: &mut Lab, program: &str) {
    install_on_all(lab, program);
    lab.start_all();
    let image = furnish(lab);
    lab.write("pruned.yaml", "instances: [{name: pruned, image: busybox, state: stopped, delete: allow}]");
    let script = format!(
        "seedbed image import {image} --alias busybox
        for number in 1 2 3; do
            seedbed launch busybox c$number --target node$number
            seedbed exec c$number -- sh -c \"echo of c$number >/root/mine\"
        done
        seedbed snapshot c1 first
        seedbed storage volume create data home --target node1
        seedbed config device add c1 home disk pool=data source=home path=/srv
        seedbed exec c1 -- sh -c 'echo of the volume >/srv/mine; echo later >>/root/mine'

        seedbed config set storage.keep_deleted=1d
        mkdir none; seedbed source add site --path none; seedbed source suspend site --for 1h
        seedbed apply pruned.yaml --source site
        echo of the pruned one >mine; seedbed file push mine pruned/root/mine
        echo 'profiles: [{{name: other}}]' | seedbed apply - --source site --prune"
    );
    lab.sh(0, &script, &[]);
}

fn container_processes(lab: &Lab) -> [Value; 3] {
    let process =
        |name: &str| lab.nodes[0].get(&format!("/1.0/instances/{name}/state")).expect("a state")["pid"].clone();
    ["c1", "c2", "c3"].map(process)
}

/// The containers of [`store_data`] have not been restarted, and have their files.
fn assert_has_files(lab: &Lab, processes: &[Value; 3]) {
    wait_instances(&lab.nodes[0], "c1 Running node1, c2 Running node2, c3 Running node3");
    assert_eq!(&container_processes(lab), processes, "a container was restarted");
    let read = "for name in c1 c2 c3; do seedbed exec $name -- cat /root/mine; done; seedbed exec c1 -- cat /srv/mine";
    assert_eq!(lab.sh(0, read, &[]), "of c1\nlater\nof c2\nof c3\nof the volume\n");
    lab.sh(0, "seedbed audit verify", &[]);
}

/// The snapshot and the kept data of [`store_data`] return.
fn assert_restores(lab: &Lab) {
    lab.sh(0, "seedbed restore c1 first; seedbed apply pruned.yaml --source site", &[]);
    let read = "seedbed file pull c1/root/mine -; seedbed file pull pruned/root/mine -";
    assert_eq!(lab.sh(0, read, &[]), "of c1\nof the pruned one\n");
}

fn roll_to(lab: &Lab, program: &str) {
    for node in &lab.nodes {
        install(node, program);
        lab.nodes[0].run_ok(&["cluster", "upgrade", &node.name, "--no-evacuate"]);
        wait_whole(lab);
        assert_runs(node, program);
        // Each mixture of releases creates and deletes a container.
        lab.nodes[1].run_ok(&["launch", "busybox", "passing", "--target", &node.name]);
        lab.nodes[2].run_ok(&["delete", "--force", "passing"]);
    }
}

#[test]
#[ignore = "make test-upgrade"]
fn three_members_of_de69ab36_roll_forward_and_back_under_load() {
    let old = release("de69ab36");
    with(&THREE, |lab| {
        store_data(lab, &old);
        let lab: &Lab = lab;
        let processes = container_processes(lab);
        let written = std::thread::scope(|scope| {
            let (running, stop) = channel::<()>();
            let writer = scope.spawn(move || write_until(lab, &stop));
            for program in [PROGRAM, &old, PROGRAM] {
                roll_to(lab, program);
                assert_has_files(lab, &processes);
            }
            drop(running);
            writer.join().expect("its profiles")
        });
        assert!(written.len() > 20, "only {written:?}");
        for node in &lab.nodes {
            wait_for("every acknowledged write", TIMEOUT, || {
                let all = node.get("/1.0/profiles").unwrap_or_default().to_string();
                written.iter().all(|path| all.contains(&format!("\"{path}\"")))
            });
        }
        assert_restores(lab);
    });
}

#[test]
#[ignore = "make test-upgrade"]
fn a_rolling_restart_of_de69ab36_stops_until_its_earlier_upgrade_is_finalized() {
    let old = release("de69ab36");
    with(&THREE, |lab| {
        let recorded = unpack(lab, &fixture("de69ab36", "unfinished.tar.xz"));
        install_on_all(lab, &old);
        for node in &mut lab.nodes {
            start_on("linux", node, &recorded);
        }
        lab.until("seedbed audit verify && seedbed cluster upgrade -f csv >members && ! grep offline members");
        for node in &lab.nodes {
            install(node, PROGRAM);
        }
        let restart = "seedbed cluster upgrade --no-evacuate --force";
        lab.sh(1, &format!("{restart} node1 node2 node3"), &["node1 is blocked, waiting for level 4 to be finalized"]);
        assert_runs(&lab.nodes[1], &old);
        lab.nodes[1].run_ok(&["profile", "get", "waits", "user.kept"]);

        lab.until("seedbed cluster upgrade --finalize");
        lab.sh(0, &format!("{restart} node2 node3"), &[]);
        assert_runs(&lab.nodes[2], PROGRAM);
        assert_rolls_back(lab);
    });
}

#[test]
#[ignore = "make test-upgrade"]
fn three_members_of_0e951351_restart_together_and_wait_for_the_last() {
    let old = release("0e951351");
    with(&THREE, |lab| {
        store_data(lab, &old);
        let processes = container_processes(lab);
        restart_as(&mut lab.nodes[0], PROGRAM);
        lab.until("grep -q 'node1 is blocked, waiting for other nodes to be upgraded: node2, node3' node1.log");
        lab.sh(4, "seedbed list", &["node1 is blocked"]);
        lab.sh(0, "seedbed cluster upgrade", &["and restart its daemon"]);
        wait_for("a write of the old majority", TIMEOUT, || {
            lab.nodes[1].run(&["profile", "set", "other", "user.late=true"]).status.success()
        });

        // The level is not raised yet, so the way back is open.
        restart_as(&mut lab.nodes[0], &old);
        lab.nodes[0].wait_ready();
        wait_whole(lab);
        assert_has_files(lab, &processes);

        for node in &mut lab.nodes {
            restart_as(node, PROGRAM);
        }
        lab.nodes.iter().for_each(Node::wait_ready);
        wait_whole(lab);
        assert_eq!(upgrade(&lab.nodes[0])["level"], 4);
        assert_eq!(lab.sh(0, "seedbed profile get other user.late", &[]), "true\n");
        assert_has_files(lab, &processes);
        assert_restores(lab);

        let last = &mut lab.nodes[2];
        restart_as(last, &old);
        last.wait_dead();
        assert!(last.log().contains("this cluster has switched to level 4"), "{}", last.log());
    });
}
