//! The configuration inside snapshots, and their expiry.

use super::{apply, revision, submit};
use crate::lab::{with_simulated, with_three};

#[test]
fn a_snapshot_follows_renames_and_their_rollback_and_its_files_outlive_a_deleted_profile() {
    with_simulated(|lab| {
        let site = |name: &str, more: &str| {
            let disk = format!("{{type: disk, pool: data, source: {name}, path: /srv}}");
            format!(
                "profiles: [{{name: {name}{more}}}]\nstorage_volumes: [{{name: {name}, pool: data{more}}}]\n\
                 instances: [{{name: a, profiles: [default, {name}], devices: {{d: {disk}}}}}]"
            )
        };
        let empty = apply(lab, "instances: [{name: a}]\nstorage_volumes: [{name: old, pool: data}]", &[]);
        let back = apply(lab, &site("old", ""), &[]);
        lab.sh(0, "seedbed snapshot a s1", &[]);
        apply(lab, &site("new", ", renamed_from: old"), &["snapshots.s1: profile/old -> profile/new"]);
        lab.sh(0, &format!("seedbed restore a s1; seedbed plan a.yaml; {back}; seedbed restore a s1"), &[]);
        lab.sh(0, &empty, &["the snapshots s1 of instance/a name profile/old"]);
        lab.sh(1, "seedbed restore a s1", &["seedbed restore a s1 --disk-only"]);
        assert!(!lab.sh(0, "seedbed restore a s1 --disk-only; seedbed config show a", &[]).contains("old"));
    });
}

#[test]
fn a_snapshot_uncovers_no_secret_even_after_its_key_is_gone() {
    with_simulated(|lab| {
        let is_hidden = || {
            let history = lab.sh(0, &format!("seedbed history show {} -f json", revision(lab)), &[]);
            let objects = lab.nodes[0].get("/1.0/seedbed/objects").expect("objects").to_string();
            assert!(objects.contains("s1") && !history.contains("s1"), "{history}");
            !format!("{history}{objects}").contains("hunter2")
        };
        apply(lab, "instances: [{name: a, secrets: [user.pin], config: {user.pin: hunter2}}]", &[]);
        lab.sh(0, "seedbed snapshot a s1", &[]);
        assert!(is_hidden());
        apply(lab, "instances: [{name: a}]", &[]);
        assert!(is_hidden());
    });
}

#[test]
fn a_manual_snapshot_has_an_expiry_of_its_own_and_says_so() {
    with_simulated(|lab| {
        apply(lab, "instances: [{name: a, config: {snapshots.expiry: 2H, snapshots.expiry.manual: 200y}}]", &[]);
        lab.sh(0, "seedbed snapshot a z", &["expires at 22"]);
        assert!(!lab.sh(0, "seedbed snapshot a b --no-expiry", &[]).contains("expires"));
        let dated = "storage_volumes: [{name: v, pool: data, config: {snapshots.pattern: 'd{{ creation_date }}'}}]";
        submit(lab, (0, "validate"), dated, &["no effect with a template"]);
    });
}

#[test]
fn status_names_a_scheduled_snapshot_that_fails() {
    crate::lab::with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        lab.sh(0, "seedbed storage create data dir", &[]);
        let config = "{snapshots.schedule: '* * * * *', snapshots.pattern: 'a b'}";
        apply(lab, &format!("storage_volumes: [{{name: v, pool: data, config: {config}}}]"), &[]);
        // A daemon checks the schedules when it starts.
        lab.nodes[0].stop();
        lab.start_imagined();
        lab.until(
            "seedbed status 2>&1 | grep 'scheduled snapshot of storage-volume/data/custom/v.*Invalid snapshot name'",
        );
    });
}

#[test]
fn a_restore_leaves_an_address_to_the_instance_that_has_it_now() {
    with_simulated(|lab| {
        let site = |a: u8, b: u8| {
            let nic = |last| format!("devices: {{eth0: {{type: nic, network: br7, ipv4.address: 10.8.0.{last}}}}}");
            format!(
                "networks: [{{name: br7, config: {{ipv4.address: 10.8.0.1/24}}}}]\n\
                 instances: [{{name: a, {}}}, {{name: b, {}}}]",
                nic(a),
                nic(b)
            )
        };
        apply(lab, &site(5, 6), &[]);
        lab.sh(0, "seedbed snapshot a s1", &[]);
        apply(lab, &site(6, 5), &[]);
        let warning = "warning: devices.eth0.ipv4.address stays 10.8.0.6, because another instance has 10.8.0.5 now";
        lab.sh(0, "seedbed restore a s1; seedbed plan a.yaml; seedbed status", &[warning]);
        apply(lab, &site(6, 7), &[]);
        assert!(!lab.sh(0, "seedbed restore a s1; seedbed config show a", &["10.8.0.5"]).contains("warning"));
    });
}

#[test]
fn a_slow_scheduled_snapshot_delays_no_other() {
    crate::lab::with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        lab.sh(0, "seedbed storage create data dir", &[]);
        lab.write("node1/fake-slow.json", r#"{"volumes.snapshot default_a": 3000000}"#);
        let volume = |name| format!("{{name: {name}, pool: data, config: {{snapshots.schedule: '* * * * *'}}}}");
        apply(lab, &format!("storage_volumes: [{}, {}]", volume("a"), volume("b")), &[]);
        lab.nodes[0].kill9();
        lab.start_imagined();
        lab.until("seedbed storage volume show data b/snap0 && seedbed status -f csv | grep 'custom/b@.*ready'");
        lab.until("seedbed storage volume show data a/snap0");
        lab.sh(0, "seedbed status -f csv | grep custom/a@ | grep -v ready", &[]);
    });
}

#[test]
fn a_move_that_separates_a_snapshot_from_its_volume_gets_a_warning() {
    with_three(|lab| {
        lab.form();
        let site = |instance: &str, volume: &str, disk: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]\n\
                 storage_volumes: [{{name: v, pool: data, members: {{{volume}: {{}}}}, renamed_from: data/v@node1}}]\n\
                 instances: [{{name: a, members: {{{instance}: {{}}}}, devices: {{root: {{type: disk, path: /, pool: data}}, {disk}}}}}]"
            )
        };
        apply(lab, &site("node1", "node1", "d: {type: disk, pool: data, source: v, path: /srv}"), &[]);
        lab.sh(0, "seedbed snapshot a s1", &[]);
        apply(lab, &site("node1", "node1", ""), &[]);
        let warning = "the snapshots s1 of instance/a name storage-volume/data/custom/v@node1";
        submit(lab, (2, "plan"), &site("node2", "node1", ""), &[warning, "which is not on node2"]);
        submit(lab, (2, "plan"), &site("node1", "node2", ""), &[warning, "which moves to node2"]);
        assert!(!submit(lab, (2, "plan"), &site("node2", "node2", ""), &[]).contains("SB090"));
        lab.sh(0, "seedbed move a --target node2", &[warning]);
        lab.sh(0, "! seedbed restore a s1 && seedbed restore a s1 --disk-only", &[]);
        assert!(!lab.sh(0, "seedbed move a --target node1 && seedbed restore a s1", &[]).contains("warning"));

        lab.sh(0, "seedbed config device remove a d && seedbed storage create fast dir", &[]);
        lab.sh(0, "seedbed move a --target node2 --storage fast", &[warning]);
        assert!(!lab.sh(0, "seedbed move a --target node1 --storage data", &[]).contains("warning"));
        lab.sh(0, "seedbed storage volume move data/v fast/v", &[warning, "which has moved to"]);
    });
}
