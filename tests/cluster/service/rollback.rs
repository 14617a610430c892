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
            &["they are not kept once the apply is final"],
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
        lab.sh(1, script, &["rolled back"]);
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
