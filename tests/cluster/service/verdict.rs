//! Every display has the same verdict, and a trial says what it has not tried.

use serde_json::Value;

use super::{answering, with_image};
use crate::interplay::{apply, import_images, submit};
use crate::lab::{with, with_three};

const METRICS: &str =
    "curl -s --unix-socket $SEEDBED_DIR/unix.socket localhost/1.0/metrics | grep ^seedbed_object_verdict";

#[test]
fn an_unhealthy_instance_and_a_stalled_source_are_degraded_everywhere() {
    with_image(|lab| {
        submit(
            lab,
            (4, "apply"),
            &format!("instances: [{{name: bad, {}}}, {{name: good, {}}}]", answering(500), answering(200)),
            &[],
        );
        lab.until("seedbed status instance/good");
        assert!(
            !lab.sh(0, "seedbed list", &["instance/bad is degraded: its health check fails"]).contains("instance/good")
        );
        lab.sh(0, "seedbed info bad; seedbed info good", &["Verdict:      degraded", "Verdict:      converged"]);
        lab.sh(0, "seedbed list bad -f yaml", &["verdict: degraded"]);
        lab.write("site.yaml", "profiles: 1");
        lab.sh(1, "seedbed source add site --path site.yaml; seedbed source sync site", &[]);
        for key in ["instance/bad", "source/site"] {
            lab.sh(4, &format!("seedbed status {key} -f yaml"), &["verdict: degraded", "status: Degraded"]);
        }
        assert_eq!(
            lab.sh(0, METRICS, &[r#"name="bad",verdict="degraded""#, r#"name="site",verdict="degraded""#])
                .lines()
                .count(),
            2
        );
    });
}

#[test]
fn a_change_that_needs_a_restart_is_not_called_tried() {
    with_image(|lab| {
        let site =
            |mode| format!("instances: [{{name: web, config: {{environment.MODE: {mode}}}, {}}}]", answering(200));
        apply(lab, &site("old"), &[]);
        submit(lab, (0, "apply --rollback"), &site("new"), &["instance/web was not tried", "restart: allow"]);
    });
}

#[test]
fn an_instance_that_waits_for_its_wave_keeps_its_keys_and_hides_them() {
    with_image(|lab| {
        let site = |mode, status| {
            format!(
                "instances: [{{name: web, count: 2, secrets: [environment.MODE], config: {{environment.MODE: {mode}}}, {}}}]",
                answering(status)
            )
        };
        apply(lab, &site("hush-old", 200), &[]);
        submit(lab, (4, "apply"), &site("hush-new", 500), &[]);
        lab.sh(0, "seedbed restart web-2; grep -c hush-old $SEEDBED_DIR/fake-containers.json", &[]);
        let shown = lab.sh(
            0,
            "seedbed export; curl -fs --unix-socket $SEEDBED_DIR/unix.socket localhost/1.0/seedbed/objects",
            &["follow_up"],
        );
        assert!(!shown.contains("hush-"), "{shown}");
        apply(lab, &site("hush-new", 204), &[]);
        lab.sh(1, "seedbed restart web-1 web-2; grep hush-old $SEEDBED_DIR/fake-containers.json", &[]);
    });
}

#[test]
fn an_apply_outlasts_a_slow_election() {
    with(&["10.93.0.1", "10.93.0.2", "10.93.0.3"], |lab| {
        lab.start_imagined();
        let members = lab.list(&["node1", "node2", "node3"]);
        for node in &lab.nodes {
            node.run_ok(&["init", "--preseed", &members]);
        }
        lab.nodes[0].wait_members(3, "Online");
        import_images(lab, &["box"]);
        let site = "storage_pools: [{name: data, driver: dir}]
instances: [{name: web, image: box, state: running, members: {node1: {}}, health: {tcp: 80, interval: 1s, grace: 5m},
  devices: {root: {type: disk, path: /, pool: data}}}]";
        let applying = lab.nodes[0].spawn(&["apply", &lab.write("site.yaml", site), "--timeout", "5m"]);
        lab.until("seedbed status storage-pool/data && seedbed list | grep -i running");
        lab.nodes[1..].iter().for_each(|node| node.signal("STOP"));
        lab.until("seedbed status 2>&1 | grep 'Nothing can be changed now' && sleep 4");
        lab.nodes[1..].iter().for_each(|node| node.signal("CONT"));
        lab.until("seedbed file push --create-dirs site.yaml web/ports/80");
        let ended = applying.wait_with_output().expect("its end");
        assert!(ended.status.success(), "{ended:?}");
    });
}

#[test]
fn every_member_reports_the_loop_that_judges_trials() {
    with_three(|lab| {
        lab.form();
        let status_on = |member: &str| {
            let shown = lab.nodes[0].run_ok(&["cluster", "info", member, "--format", "json"]);
            serde_json::from_str::<Value>(&shown).expect("JSON")["state"]["loops"]["trials"].clone()
        };
        for member in ["node1", "node2", "node3"] {
            assert!(status_on(member)["failed"].is_u64(), "{member}");
        }
        // The first member has led at least until the others joined.
        assert!(status_on("node1")["succeeded"].as_u64() > Some(0));
    });
}
