//! What a trial, a rollback, a rollout and pruning must not decide wrongly.

use super::{answering, pull, with_image};
use crate::interplay::{apply, import_images, submit};
use crate::lab::{Lab, with_three};

const POOL: &str = "storage_pools: [{name: data, driver: dir}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]";

/// Three simulated members with a pool and two images. The clock of `node2` has this `skew`.
fn form_simulated(lab: &mut Lab, skew: &str) {
    for node in &mut lab.nodes {
        let around = ["faketime", "-f", skew];
        node.start_as(if node.name == "node2" { &around } else { &[] }, &["--host", "fake"]);
        node.wait_ready();
    }
    let file = lab.list(&["node1", "node2", "node3"]);
    lab.nodes[0].run_ok(&["init", "--preseed", "--new-cluster", &file]);
    for node in &lab.nodes[1..] {
        node.run_ok(&["init", "--preseed", &file]);
    }
    lab.nodes[0].wait_members(3, "Online");
    apply(lab, POOL, &[]);
    import_images(lab, &["box", "crate"]);
}

#[test]
fn a_member_with_a_slow_clock_fails_a_trial_too() {
    with_three(|lab| {
        form_simulated(lab, "-4s");
        let site = |status| format!("instances: [{{name: web, members: {{node2: {{}}}}, {}}}]", answering(status));
        apply(lab, &site(200), &[]);
        submit(lab, (1, "apply --rollback"), &site(500), &["rolled back", "got the status 500"]);
    });
}

#[test]
fn a_trial_that_prunes_data_waits_for_every_healthy_instance() {
    with_image(|lab| {
        let app = "{name: app, image: box, state: running,
            health: {tcp: 81, interval: 1s, timeout: 8s, failures: 2, grace: 0s}}";
        lab.sh(0, "mkdir site; seedbed source add site --path $PWD/site; seedbed source suspend site --for 1h", &[]);
        let first = format!("instances: [{app}, {{name: db, image: box, state: running, delete: allow}}]");
        submit(lab, (4, "apply --source site"), &first, &[]);
        lab.until("seedbed file push --create-dirs a.yaml app/ports/81 && seedbed status instance/app");
        lab.write("trial.yaml", &format!("instances: [{app}]"));
        let script = "seedbed apply trial.yaml --source site --prune --rollback=2m &
            timeout 60 sh -c 'while seedbed info db; do sleep 0.2; done' >/dev/null
            sleep 2; seedbed file delete app/ports/81; wait $!";
        lab.sh(1, script, &["was rolled back: instance/app"]);
        lab.until("seedbed info db");
        assert!(lab.nodes[0].log().lines().any(|line| line.contains("instance/db") && line.contains("shut it down")));
    });
}

#[test]
fn a_rollback_stops_a_new_instance_and_leaves_an_edited_device_whole() {
    with_image(|lab| {
        let slow = |status| answering(status).replace("failures: 1", "failures: 100");
        apply(lab, &format!("instances: [{{name: web, {}}}]", slow(200)), &[]);
        let disk = "devices: {d: {type: disk, source: /tmp, path: /mnt}}";
        let new = "{name: next, image: box, state: running}";
        lab.write("trial.yaml", &format!("instances: [{{name: web, {disk}, {}}}, {new}]", slow(500)));
        let script = "seedbed apply trial.yaml --rollback=10s &
            timeout 20 sh -c 'until seedbed config device set web d readonly=true; do sleep 0.2; done'; wait $!";
        lab.sh(1, script, &["instance/next was not rolled back", "it is stopped", "devices.d stays"]);
        lab.until("seedbed list next -f csv | grep STOPPED && seedbed status");
        assert!(pull(lab, "web/ports/80").contains("200"));
    });
}

#[test]
fn a_rollback_claims_no_rebuild_of_an_evacuated_instance() {
    with_three(|lab| {
        form_simulated(lab, "+0");
        lab.sh(0, "seedbed config set storage.keep_deleted=7d", &[]);
        for image in ["box", "crate"] {
            apply(
                lab,
                &format!("instances: [{{name: db, image: {image}, rebuild: allow, members: {{node2: {{}}}}}}]"),
                &[],
            );
        }
        lab.sh(0, "seedbed cluster evacuate node2", &[]);
        let shown = lab.sh(0, "seedbed rollback", &["it keeps its present root"]);
        assert!(!shown.contains("1 rebuilt"), "{shown}");
    });
}

#[test]
fn a_shorter_rule_is_a_loss_and_no_rollback_removes_protection() {
    with_image(|lab| {
        let site = |target: &str, keys: &str| {
            format!(
                "backup_targets: [{{name: vault, repository: /vault, password_file: /password, database_schedule: '@never'{target}}}]
profiles: [{{name: saved, config: {{backups.target: vault, backups.schedule: '@never', {keys}}}}}]
instances: [{{name: db, image: box, profiles: [default, saved]}}]"
            )
        };
        let back = apply(lab, &site("", "backups.keep: 'daily=7'"), &[]);
        for rules in ["daily=6", "last=30"] {
            let shorter = site("", &format!("backups.keep: '{rules}'"));
            submit(lab, (2, "plan"), &shorter, &["deletes backups that the shorter", "backups to delete"]);
        }
        let guarded =
            site(", protected_backups: [0000abcd]", "backups.keep: 'daily=8', security.protection.delete: true");
        apply(lab, &guarded, &["nothing to delete"]);
        lab.sh(0, &back, &[]);
        lab.sh(0, "seedbed export", &["0000abcd", "security.protection.delete", "daily=7"]);
        submit(lab, (2, "plan"), &site("", "backups.keep: 'daily=7'"), &["that only `protected_backups` has kept"]);
    });
}

#[test]
fn a_stopped_or_deleted_canary_releases_no_wave() {
    with_image(|lab| {
        let site = |status| format!("instances: [{{name: web, count: 2, {}}}]", answering(status));
        apply(lab, &site(200), &[]);
        submit(lab, (4, "apply"), &site(500), &[]);
        lab.sh(4, "seedbed stop web-1; sleep 2; seedbed status", &["it was stopped in its wave"]);
        lab.sh(4, "seedbed delete --force web-1; sleep 2; seedbed status", &["instance/web-1 was removed before"]);
        lab.sh(0, "seedbed launch box web-1; sleep 2; seedbed stop web-1; seedbed delete web-1", &[]);
        submit(lab, (4, "apply"), &site(500), &[]);
        assert!(pull(lab, "web-2/ports/80").contains("200"));
        apply(lab, &site(204), &[]);
        assert!(pull(lab, "web-2/ports/80").contains("204"));
    });
}

#[test]
fn a_revert_releases_the_waves_behind_a_renamed_canary() {
    with_image(|lab| {
        let site = |status| format!("instances: [{{name: web, count: 3, {}}}]", answering(status));
        apply(lab, &site(200), &[]);
        submit(lab, (4, "apply"), &site(500), &[]);
        lab.sh(0, "seedbed stop web-1; seedbed rename web-1 evidence; sleep 2", &[]);
        assert!(pull(lab, "web-2/ports/80").contains("200"));
        apply(lab, &site(200), &[]);
    });
}

#[test]
fn a_changed_secret_of_a_command_is_on_trial() {
    with_image(|lab| {
        lab.write("answer", "HTTP/1.1 200 OK\r\n\r\n.");
        let script = r#"cat >site.yaml <<END
profiles: [{name: other, config: {user.a: b}}]
instances: [{name: web, image: box, state: running, files: {/ports/80: {secret: 'exec:/bin/cat $PWD/answer'}},
  health: {http: {path: /}, interval: 1s, failures: 1, grace: 0s}}]
END
seedbed source add site --path site.yaml --rollback --allow-exec; seedbed source sync site
sed -i s/200/500/ answer; seedbed profile set other user.a=c"#;
        lab.sh(0, script, &[]);
        lab.until("seedbed source show site | grep 'was rolled back'");
        lab.until("seedbed file pull web/ports/80 - | grep 200");
    });
}

#[test]
fn a_pool_is_pruned_after_its_last_instance() {
    with_image(|lab| {
        let stays = "networks: [{name: lan}]";
        lab.write(
            "site.yaml",
            &format!(
                "{stays}\nstorage_pools: [{{name: own, driver: dir, delete: allow}}]
profiles: [{{name: own, devices: {{root: {{type: disk, path: /, pool: own}}}}}}]
instances: [{{name: db, image: box, profiles: [own], delete: allow}}]"
            ),
        );
        lab.sh(0, "seedbed source add site --path site.yaml --prune --rollback; seedbed source sync site", &[]);
        lab.write("next", stays);
        lab.sh(0, "mv next site.yaml; seedbed source sync site", &[]);
        lab.until("seedbed source sync site; seedbed source show site | grep 'it has the kept data'");
        lab.until("seedbed kept delete --yes $(seedbed kept list -f csv | cut -d, -f1)");
        lab.until("seedbed source sync site; ! seedbed storage show own && ! seedbed profile show own");
    });
}
