//! Applies and commits that are rolled back by themselves.

use super::{answering, pull, with_image};
use crate::interplay::{apply, revision, submit};
use crate::lab::Lab;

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
        submit(
            lab,
            (1, "watch --once --rollback"),
            &site(500),
            &["rolled back", "the last applied set stays in force"],
        );
        lab.until("seedbed status");
        submit(lab, (0, "apply --rollback"), &site(204), &[]);
        let new_file = site(204).replace("files: {", "files: {/own: {content: a}, ");
        submit(lab, (2, "plan --rollback"), &new_file, &["may not restore what it has at /own now"]);
        submit(lab, (2, "plan --rollback"), &site(204).replace("box", "crate"), &["they are kept for 7d"]);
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
        lab.sh(1, "seedbed source retry site", &["was rolled back"]);
        assert_ne!(revision(lab), before);
        lab.write("site.yaml", &site(204));
        lab.sh(0, "seedbed source sync site", &[]);
        assert!(pull(lab, "web-2/ports/80").contains("204"));
        lab.sh(5, "seedbed source retry site", &["no set that was rolled back"]);
    });
}

#[test]
fn a_rename_is_rolled_back_with_its_users_although_a_new_instance_stays() {
    with_image(|lab| {
        let site = |name: &str, more: &str| {
            format!(
                "networks: [{{name: {name}, config: {{ipv4.address: 10.8.0.1/24}}{more}}}]
network_forwards: [{{network: {name}, name: 192.0.2.1}}]
profiles: [{{name: {name}, devices: {{eth0: {{type: nic, network: {name}}}}}{more}}}]\n"
            )
        };
        apply(lab, &site("old", ""), &[]);
        let failing = format!("{}instances: [{{name: bad, {}}}]", site("new", ", renamed_from: old"), answering(500));
        let shown = submit(lab, (1, "apply --rollback"), &failing, &["instance/bad was not rolled back"]);
        assert_eq!(shown.matches("was not rolled back").count(), 1, "{shown}");
        assert!(lab.nodes[0].log().contains("left=\"instance/bad: "), "{}", lab.nodes[0].log());
        submit(lab, (0, "plan"), &site("old", ""), &[]);
        assert!(!lab.sh(0, "seedbed network list; seedbed profile list", &["old"]).contains("new"));
    });
}

#[test]
fn no_empty_volume_takes_the_place_of_one_whose_move_cannot_be_rolled_back() {
    with_image(|lab| {
        lab.sh(0, "seedbed storage create fast dir", &[]);
        apply(lab, "storage_volumes: [{name: a, pool: data}]", &[]);
        lab.sh(0, "seedbed storage volume snapshot data a marker", &[]);
        let failing = format!(
            "storage_volumes: [{{name: a, pool: fast, renamed_from: data/a}}]
instances: [{{name: bad, devices: {{a: {{type: disk, pool: fast, source: a, path: /a}}}}, {}}}]",
            answering(500)
        );
        submit(lab, (1, "apply --rollback"), &failing, &["was not rolled back: storage-volume/fast/custom/a"]);
        lab.until("! seedbed storage volume show data a");
        lab.sh(0, "seedbed storage volume list fast", &["a/marker"]);
    });
}

#[test]
fn a_volume_that_was_renamed_and_then_changed_by_another_apply_is_left_alone() {
    with_image(|lab| {
        apply(lab, "storage_volumes: [{name: a, pool: data}]", &[]);
        let slow = answering(500).replace("failures: 1", "failures: 100");
        let renamed = "storage_volumes: [{name: b, pool: data, renamed_from: a}]";
        lab.write("trial.yaml", &format!("{renamed}\ninstances: [{{name: bad, {slow}}}]"));
        lab.write("other.yaml", "storage_volumes: [{name: b, pool: data, description: mine}]");
        let script = "seedbed apply trial.yaml --rollback=20s &
            timeout 20 sh -c 'until seedbed storage volume show data b; do sleep 0.2; done'
            seedbed apply other.yaml; wait $!";
        lab.sh(1, script, &["this ends the trial of an earlier apply", "a later apply has changed it"]);
        lab.sh(1, "seedbed storage volume show data a", &["not found"]);
    });
}

#[test]
fn the_users_of_a_rename_that_has_to_stay_are_rolled_back_with_the_new_name() {
    with_image(|lab| {
        let devices = |name: &str| {
            format!(
                "devices: {{eth0: {{type: nic, network: {name}}}, a: {{type: disk, pool: data, source: {name}, path: /a}}}}"
            )
        };
        let site = |name: &str, more: &str, status: u16| {
            format!(
                "networks: [{{name: {name}{more}}}]\nstorage_volumes: [{{name: {name}, pool: data{more}}}]
instances:\n- {{name: web, {}, {}}}\n",
                devices(name),
                answering(status)
            )
        };
        apply(lab, &site("old", "", 200), &[]);
        let failing = format!("{}- {{name: added, {}}}", site("new", ", renamed_from: old", 500), devices("new"));
        let shown = submit(lab, (1, "apply --rollback"), &failing, &["network/new was not rolled back"]);
        assert!(!shown.contains("instance/web was not rolled back"), "{shown}");
        lab.until("seedbed status");
        assert!(pull(lab, "web/ports/80").contains("200"));
        submit(lab, (0, "plan"), &site("new", "", 200), &[]);
        assert!(!lab.sh(0, "seedbed network list; seedbed storage volume list data", &["new"]).contains("old"));
    });
}

/// The fields of an instance whose port is no declared file, so that its member does not repair it.
const BREAKABLE: &str =
    "image: box, state: running, health: {tcp: 81, interval: 1s, timeout: 8s, failures: 2, grace: 0s}";

/// Applies a change of `web-1` on trial, and then breaks the server of an instance.
fn fails_when_broken(lab: &Lab, site: &str, broken: &str) {
    lab.write("trial.yaml", site);
    let script = format!(
        "seedbed apply trial.yaml --rollback=2m &
         timeout 60 sh -c 'until seedbed file pull web-1/ports/80 - | grep 204; do sleep 0.2; done'
         sleep 2; seedbed file delete {broken}/ports/81; wait $!"
    );
    lab.sh(1, &script, &[&format!("was rolled back: instance/{broken}")]);
}

#[test]
fn a_server_that_fails_within_its_minimum_time_reaches_no_second_instance() {
    with_image(|lab| {
        let site = |text| {
            format!("instances: [{{name: web, count: 2, {BREAKABLE}, files: {{/ports/80: {{content: '{text}'}}}}}}]")
        };
        submit(lab, (4, "apply"), &site(200), &[]);
        lab.until("for web in web-1 web-2; do seedbed file push a.yaml $web/ports/81; done; seedbed status");
        fails_when_broken(lab, &site(204).replace("grace: 0s", "grace: 0s, min_healthy: 5m"), "web-1");
        assert!(pull(lab, "web-2/ports/80").contains("200"));
    });
}

#[test]
fn a_dependent_that_was_healthy_fails_the_trial() {
    with_image(|lab| {
        apply(lab, &site(200), &[]);
        submit(lab, (4, "apply"), &format!("instances: [{{name: proxy, after: [web], {BREAKABLE}}}]"), &[]);
        submit(lab, (0, "apply --rollback"), &site(201), &[]);
        lab.sh(0, "seedbed file push --create-dirs a.yaml proxy/ports/81", &[]);
        lab.until("seedbed status");
        fails_when_broken(lab, &site(204), "proxy");
        lab.until("seedbed file pull web-2/ports/80 - | grep 201");
    });
}

#[test]
fn only_the_change_that_would_exceed_a_limit_is_left_out_of_a_rollback() {
    with_image(|lab| {
        let instance =
            |name: &str, memory: u8| format!("{{name: {name}, project: shop, config: {{limits.memory: {memory}GiB}}}}");
        let site = |small, large| {
            format!(
                "projects: [{{name: shop, config: {{limits.memory: 6GiB, features.profiles: 'false'}}}}]
instances: [{}, {}]",
                instance("a", small),
                instance("b", large)
            )
        };
        apply(lab, &site(1, 5), &[]);
        submit(lab, (0, "apply --confirm 5m"), &site(2, 1), &[]);
        lab.sh(0, "seedbed project set shop limits.memory=3GiB; seedbed confirm --revert || true", &["shop:b"]);
        lab.sh(0, "for name in a b; do seedbed config get $name limits.memory --project shop; done", &["1GiB\n1GiB"]);
    });
}
