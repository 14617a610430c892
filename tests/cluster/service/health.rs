//! Health checks in applies, in the status, and over time.

use super::{answering, pull, with_image};
use crate::interplay::{apply, submit};

#[test]
fn an_unhealthy_instance_stops_the_waves_and_is_not_converged() {
    with_image(|lab| {
        let site = |status| format!("instances: [{{name: web, count: 2, {}}}]", answering(status));
        apply(lab, &site(200), &[]);
        submit(lab, (4, "apply"), &site(500), &["web-1", "GET /ready on port 80 got the status 500"]);
        assert!(pull(lab, "web-2/ports/80").contains("200"));
        lab.sh(4, "seedbed status", &["web-1", "got the status 500"]);
        let metrics = "curl -s --noproxy '*' --unix-socket $SEEDBED_DIR/unix.socket seedbed/1.0/metrics | grep ^seedbed_instance_healthy";
        lab.sh(0, &format!("{metrics} | grep 'web-1.* 0.0$'; {metrics} | grep 'web-2.* 1.0$'"), &[]);
        apply(lab, &site(204), &[]);
        assert!(pull(lab, "web-2/ports/80").contains("204"));
    });
}

#[test]
fn only_a_change_of_the_result_is_stored() {
    with_image(|lab| {
        let site = "instances: [{name: web, image: box, state: running, health: {tcp: 80, interval: 1s, failures: 2, grace: 0s}}]";
        submit(lab, (4, "apply"), site, &["port 80"]);
        let before = lab.nodes[0].settled_entries();
        lab.sh(4, "sleep 3; seedbed status", &[]);
        lab.nodes[0].assert_not_written(before, "failing probes");
        lab.sh(0, "seedbed file push --create-dirs a.yaml web/ports/80", &[]);
        lab.until("seedbed status");
    });
}

#[test]
fn an_unhealthy_instance_is_restarted_where_it_asks_for_that() {
    with_image(|lab| {
        let check = "{exec: ['false'], interval: 1s, failures: 1, grace: 0s, on_failure: restart}";
        submit(
            lab,
            (4, "apply"),
            &format!("instances: [{{name: web, image: box, state: running, health: {check}}}]"),
            &[],
        );
        crate::lab::wait_for("a restart", std::time::Duration::from_secs(60), || {
            lab.nodes[0].log().contains("restart it, because it is unhealthy")
        });
    });
}

#[test]
fn a_second_change_of_the_failed_instance_releases_no_wave() {
    with_image(|lab| {
        let site = |a, b| format!("instances: [{{name: a, {}}}, {{name: b, {}}}]", answering(a), answering(b));
        apply(lab, &site(200, 200), &[]);
        submit(lab, (4, "apply"), &site(500, 204), &[]);
        submit(lab, (4, "apply"), &site(503, 204), &["503"]);
        assert!(pull(lab, "b/ports/80").contains("200"));
        apply(lab, &site(204, 204), &[]);
        lab.until("seedbed file pull b/ports/80 - | grep 204");
    });
}

#[test]
fn a_wrong_check_reaches_only_the_first_wave() {
    with_image(|lab| {
        let site = format!("instances: [{{name: web, count: 2, {}}}]", answering(200));
        apply(lab, &site, &[]);
        submit(lab, (4, "apply"), &site.replace("path: /ready", "port: 81"), &["web-1", "port 81"]);
        assert!(!lab.sh(4, "seedbed status instance/web-2", &[]).contains("port 81"));
        apply(lab, &site, &[]);
    });
}

#[test]
fn an_interim_response_is_not_the_answer() {
    with_image(|lab| {
        let site = |status| {
            format!("instances: [{{name: web, {}}}]", answering(status))
                .replace("HTTP", r"HTTP/1.1 103 Hints\r\nA: b\r\n\r\nHTTP")
        };
        apply(lab, &site(200), &[]);
        submit(lab, (4, "apply"), &site(500), &["got the status 500"]);
    });
}
