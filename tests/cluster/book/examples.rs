//! The examples that are more than a manifest do their jobs on real daemons.

use std::collections::BTreeSet;

use serde_json::Value;

use super::markdown::{read, root};
use super::page::Page;
use super::setup::{sh, with_cluster, with_daemons};
use crate::instances::equip;

const PROGRAM: &str = env!("CARGO_BIN_EXE_seedbed");

fn yaml(path: &str) -> Value {
    serde_saphyr::from_str(&read(path)).expect(path)
}

#[test]
fn the_three_tiers_run_where_they_belong() {
    with_cluster(3, "linux", |lab| {
        for node in &lab.nodes {
            sh(node, "ip link add eth1 type veth peer name switch");
        }
        lab.nodes[0].run_ok(&["image", "import", &equip(lab), "--alias", "debian"]);
        Page::section("docs/examples.md", "An application in three tiers").run_rest(lab);
        // One apply gives all of them the same uid, and two of them share a member.
        let mut seen = BTreeSet::new();
        let all = lab.nodes[0].get("/1.0/instances?recursion=2").expect("the instances");
        for instance in all.as_array().expect("a list") {
            let address = instance["state"]["network"]["eth0"]["hwaddr"].as_str().expect("an address");
            assert!(seen.insert(address), "{address} twice: {all}");
        }
    });
}

#[test]
fn machines_with_the_same_user_data_join_under_their_host_names() {
    with_daemons(3, "fake", |lab| {
        lab.nodes[0].run_ok(&["init", "--preseed", &lab.list(&["node1"])]);
        let mut page = Page::section("docs/examples.md", "Machines that join by themselves");
        let token = page.run(&lab.nodes[0], "seedbed cluster");
        let data = yaml("examples/cloud-init/join.yml");
        let text = |pointer: &str| data.pointer(pointer).and_then(Value::as_str).expect("a text");
        for node in &lab.nodes[1..] {
            let file = lab.write("token", &text("/write_files/0/content").replace("JOIN-TOKEN", token.trim()));
            let script = text("/runcmd/1").replace(text("/write_files/0/path"), &file);
            lab.write("runcmd", &format!("hostname cloud-{}\n{script}", node.name));
            sh(node, "unshare --uts sh -e runcmd; test ! -e token");
        }
        lab.nodes[0].wait_members(3, "Online");
        assert!(lab.nodes[0].get("/1.0/cluster/members/cloud-node3").is_some());
    });
}

#[test]
#[ignore = "needs Ansible: make ansible"]
fn the_play_forms_a_cluster_and_then_changes_nothing() {
    with_daemons(3, "fake", |lab| {
        // In the place of ssh, each host has an interpreter that finds its daemon.
        for node in &lab.nodes {
            let script = format!("#!/bin/sh\nSEEDBED_DIR={} exec /usr/bin/python3 \"$@\"\n", node.state_dir.display());
            sh(node, &format!("chmod +x {}", lab.write(&format!("{}.python", node.name), &script)));
        }
        let step = Page::section("docs/examples.md", "Ansible").take("ansible-playbook");
        let local = "-c local -e ansible_become=false -e ansible_python_interpreter=$PWD/{{inventory_hostname}}.python";
        let play = || sh(&lab.nodes[0], &format!("HOME=$PWD LC_ALL=C.UTF-8 {} {local}", step.line));
        step.check_text(&play());
        lab.nodes[0].wait_members(3, "Online");
        let again = play();
        assert_eq!(again.matches("changed=0").count(), 3, "{again}");
    });
}

#[test]
fn what_is_installed_is_uninstalled() {
    let dir = tempfile::tempdir().expect("a scratch directory");
    let script = r#"make install PROGRAM="$0" DESTDIR="$1" PREFIX=/opt/s
        "$1/opt/s/bin/seedbed" --version
        grep '^ExecStart=/opt/s/bin/seedbed daemon' "$1/opt/s/lib/systemd/system/seedbed.service"
        test -s "$1/opt/s/share/man/man1/seedbed-apply.1"
        make uninstall DESTDIR="$1" PREFIX=/opt/s
        test -z "$(find "$1" -type f)""#;
    let mut shell = std::process::Command::new("sh");
    let out = shell.args(["-exc", script, PROGRAM]).arg(dir.path()).current_dir(root()).output().expect("it runs");
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
}
