//! Every display has the same verdict, and a trial says what it has not tried.

use super::{answering, with_image};
use crate::interplay::{apply, submit};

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
