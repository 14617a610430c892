//! Applies and commits that are rolled back by themselves.

use super::{answering, pull, with_image};
use crate::interplay::{apply, revision, submit};

fn site(status: u16) -> String {
    format!("instances: [{{name: web, count: 2, rebuild: allow, {}}}]", answering(status))
}

#[test]
fn an_apply_that_fails_its_first_wave_is_rolled_back() {
    with_image(|lab| {
        apply(lab, &site(200), &[]);
        submit(lab, (1, "apply --rollback"), &site(500), &["rolled back", "web-1", "got the status 500"]);
        lab.until("seedbed status");
        submit(lab, (0, "plan"), &site(200), &[]);
        assert!(pull(lab, "web-1/ports/80").contains("200"));
        submit(lab, (0, "apply --rollback"), &site(204), &[]);
        let new_file = site(204).replace("files: {", "files: {/own: {content: a}, ");
        submit(lab, (2, "plan --rollback"), &new_file, &["cannot restore what it may have at /own now"]);
        submit(
            lab,
            (2, "plan --rollback"),
            &site(204).replace("box", "crate"),
            &["web-1: a rollback would rebuild it"],
        );
    });
}

#[test]
fn a_source_names_the_set_that_failed_and_tries_only_a_new_one() {
    with_image(|lab| {
        lab.write("site.yaml", &site(200));
        lab.sh(0, "seedbed source add site --path site.yaml --rollback; seedbed source sync site", &[]);
        let in_force = format!("at revision {}", revision(lab));
        lab.write("site.yaml", &site(500));
        lab.sh(1, "seedbed source sync site", &["was rolled back", "got the status 500"]);
        lab.until("seedbed file pull web-1/ports/80 - | grep 200");
        lab.sh(0, "seedbed source show site", &[&in_force]);
        let before = revision(lab);
        lab.sh(1, "seedbed source sync site", &["was rolled back"]);
        assert_eq!(revision(lab), before);
        lab.write("site.yaml", &site(204));
        lab.sh(0, "seedbed source sync site", &[]);
        assert!(pull(lab, "web-2/ports/80").contains("204"));
    });
}
