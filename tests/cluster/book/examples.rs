//! The examples that are more than a manifest do their jobs on real daemons.

use std::collections::BTreeSet;

use serde_json::Value;

use super::markdown::{read, root};
use super::page::Page;
use super::setup::{certificate, sh, with_cluster, with_daemons};
use crate::instances::equip;

const PROGRAM: &str = env!("CARGO_BIN_EXE_seedbed");

/// What the forge gives to a job. A small file stands for the program that is fetched.
const JOB: &str = r#"export CLUSTER_URL=https://10.93.0.1:8443 CLUSTER_CERT="$(cat node1/cluster.crt)"
export CLIENT_CERT="$(cat ci.crt)" CLIENT_KEY="$(cat ci.key)" SEEDBED_DIR=/nowhere
export PROGRAM_URL="file://$PWD/ci.crt" PROGRAM_SHA256="$(sha256sum ci.crt | cut -c -64)"
export RUNNER_TEMP="$PWD" GITHUB_PATH=path GITHUB_STEP_SUMMARY=summary
cd checkout
"#;

/// The job of a pull request has only the key that plans. Functions stand for the calls that post its comment.
const REVIEW: &str = r#"unset CLIENT_KEY; PLAN_CERT="$(cat ../pr.crt)" PLAN_KEY="$(cat ../pr.key)"
gh() { echo "$*" | grep -e '--body-file plan.md' && cp plan.md comment; }
curl() { echo "$*" | grep body@plan.md && cp plan.md comment; }
"#;

fn yaml(path: &str) -> Value {
    serde_saphyr::from_str(&read(path)).expect(path)
}

/// Runs the jobs of a pipeline for a commit that changes something, and for one that does not.
fn run_pipeline(steps_of: impl Fn(&str) -> Value, report: &str) {
    with_cluster(1, "fake", |lab| {
        let one = &lab.nodes[0];
        certificate(lab, "ci");
        certificate(lab, "pr");
        sh(one, "seedbed config trust add ci.crt; seedbed config trust add pr.crt --type plan");
        for verdict in ["changes", "no changes"] {
            sh(one, "rm -rf checkout; cp -r examples/gitops checkout");
            for (job, setup) in [("validate", ""), ("review", REVIEW), ("plan", ""), ("apply", "")] {
                let steps = steps_of(job);
                let steps = steps.as_array().expect("steps").iter();
                for script in steps.filter_map(|step| step.as_str().or(step["run"].as_str())) {
                    sh(one, &format!("{JOB}{setup}{script}"));
                }
            }
            sh(one, &format!("grep -x '### seedbed plan: {verdict}' checkout/comment"));
            assert_eq!(one.get("/1.0/profiles/web").expect("applied")["config"]["limits.cpu"], "4");
            sh(one, &format!("test -s checkout/{report}"));
        }
    });
}

#[test]
fn the_workflow_for_github_applies_the_production_site() {
    let file = yaml("examples/gitops/.github/workflows/manifests.yml");
    run_pipeline(|job| file["jobs"][job]["steps"].clone(), "seedbed.sarif");
}

#[test]
fn the_pipeline_for_gitlab_applies_the_production_site() {
    let file = yaml("examples/gitops/.gitlab-ci.yml");
    let lines = |job: &str, part: &str| file[job][part].as_array().cloned().unwrap_or_default();
    run_pipeline(|job| [lines(job, "script"), lines(job, "after_script")].concat().into(), "gl-code-quality.json");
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
