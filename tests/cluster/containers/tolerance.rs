//! What LXD's own client sends to a server without a cluster.

use serde_json::json;

use super::{init_of, refused, run, sh, with_members};
use crate::lab::exists;

#[test]
fn a_volume_is_copied_and_moved_although_its_location_is_none() {
    with_members(1, |lab| {
        run(lab, "storage create other dir");
        run(lab, "storage volume create data one");
        run(lab, "storage volume copy data/one data/two");
        run(lab, "storage volume move data/two other/three");
        assert_eq!(run(lab, "storage volume list data -f csv -c n"), "one");
        assert_eq!(run(lab, "storage volume list other -f csv -c n"), "three");
    });
}

#[test]
fn a_project_without_images_of_its_own_sees_its_operations_on_them_end() {
    with_members(1, |lab| {
        let exported = lab.dir.path().join("exported").display().to_string();
        run(lab, "project create shop -c features.images=false");
        run(lab, &format!("image export busybox {exported}"));
        run(lab, "image delete busybox --project shop");
        run(lab, &format!("image import {exported}.* --alias again --project shop"));
        run(lab, "init again c1 -c 'snapshots.schedule=@startup, @daily'");
    });
}

#[test]
fn a_server_that_listens_without_a_port_becomes_a_cluster() {
    with_members(1, |lab| {
        run(lab, "config set core.https_address 10.93.0.1");
        run(lab, "cluster enable first");
        assert!(run(lab, "cluster list -f csv").starts_with("first,https://10.93.0.1:8443,"));
    });
}

#[test]
fn a_pulled_file_with_the_setuid_bit_keeps_its_permissions() {
    with_members(1, |lab| {
        let pulled = lab.dir.path().join("pulled").display().to_string();
        run(lab, "launch busybox c1");
        sh(lab, "c1", "busybox touch /f; busybox chmod 4750 /f");
        run(lab, &format!("file pull c1/f {pulled}"));
        assert!(lab.nodes[0].shell(&format!("stat -c %a {pulled}")).trim().ends_with("750"));
        run(lab, "delete --force c1");
    });
}

#[test]
fn what_lxd_refuses_is_refused() {
    with_members(1, |lab| {
        run(lab, "init busybox c1 -c volatile.uuid=mine");

        run(lab, "project create shop -c features.images=false");
        run(lab, "copy c1 c1 --target-project shop --storage data");
        run(lab, "config set c1 volatile.uuid=earlier --project shop");
        run(lab, "project set shop restricted=true");
        refused(lab, "config set c1 volatile.uuid=other --project shop", "is forbidden");
        refused(lab, "init busybox c2 -s data -c volatile.idmap.next=[] --project shop", "is forbidden");
        run(lab, "config set c1 user.a=1 volatile.eth0.hwaddr=00:16:3e:00:00:01 --project shop");
    });
}

#[test]
fn answers_are_those_of_lxd() {
    with_members(1, |lab| {
        let key = |name: &str, key: &str| run(lab, &format!("config get {name} volatile.{key}"));
        run(lab, "init busybox c1");
        run(lab, "copy c1 c2");
        assert_eq!([key("c1", "apply_template"), key("c2", "apply_template")], ["create", "copy"]);
        let id = key("c1", "cloud-init.instance-id");
        run(lab, "config device override c1 eth0 ipv4.address=10.77.0.9");
        run(lab, "config device override c1 root size=1GiB");
        run(lab, "start c1");
        assert_eq!([key("c1", "apply_template"), key("c1", "cloud-init.instance-id")], ["", &id]);
        run(lab, "config set c1 cloud-init.user-data=other");
        assert!(id.len() == 36 && key("c1", "cloud-init.instance-id") != id, "{id}");
        assert!(lab.nodes[0].run_ok(&["status", "instance/c1"]).contains("`size` of its root has no effect"));
        let leases = run(lab, "network list-leases br7 -f csv");
        assert!(leases.starts_with("c1,") && leases.ends_with(",10.77.0.9,STATIC"), "{leases}");

        run(lab, &format!("file push -p {} c1/a/b/note", lab.write("note", "")));
        assert_eq!(sh(lab, "c1", "busybox stat -c %a /a /a/b"), "750\n750");
        run(lab, "delete --force c1");

        let image = lab.nodes[0].get("/1.0/images/aliases/busybox").expect("the alias");
        run(lab, &format!("image alias create a/b/ {}", image["target"].as_str().expect("a fingerprint")));
        run(lab, "image alias delete a/b/");

        run(lab, "storage volume create data home");
        run(lab, "storage volume snapshot data home s");
        let path = "/1.0/storage-pools/data/volumes/custom/home/snapshots/s";
        assert_eq!(lab.nodes[0].request("PATCH", path, Some(&json!({"description": "mine"}))).0, 200);
        let shown = lab.nodes[0].get(path).expect("the snapshot");
        assert_eq!([&shown["description"], &shown["expires_at"]], ["mine", "0001-01-01T00:00:00Z"]);
    });
}

#[test]
fn a_pool_that_has_failed_is_repaired_by_unsetting_its_source() {
    with_members(3, |lab| {
        let full = lab.dir.path().join("full");
        run(lab, &format!("storage create other dir source={} --target node1", full.display()));
        run(lab, "storage create other dir --target node2");
        run(lab, "storage create other dir --target node3");
        lab.write("full", "no directory");
        refused(lab, "storage create other dir", "full");
        run(lab, "storage unset other source --target node1");
        if !run(lab, "storage show other").contains("status: Created") {
            run(lab, "storage create other dir");
        }
        run(lab, "storage volume create other home --target node1");
    });
}

#[test]
fn a_restart_that_has_failed_does_not_stop_the_container_later() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1");
        let first = init_of(lab, "c1");
        // Only the member knows that it has fewer ids, so the key is stored.
        refused(lab, "config set c1 security.idmap.size=4000000000", "instance/c1");
        refused(lab, "restart --force c1", "was not restarted");
        run(lab, "config unset c1 security.idmap.size");
        assert_eq!((run(lab, "list -f csv -c s").as_str(), init_of(lab, "c1")), ("RUNNING", first));
        run(lab, "delete --force c1");
    });
}

#[test]
fn every_start_makes_the_snapshot_of_startup() {
    with_members(1, |lab| {
        run(lab, "launch busybox c1 -c 'snapshots.schedule=@startup, @yearly'");
        run(lab, "launch busybox c2 -c snapshots.schedule=@yearly");
        run(lab, "restart --force c1 c2");
        assert_eq!(run(lab, "list -f csv -c nsS"), "c1,RUNNING,2\nc2,RUNNING,0");
        run(lab, "stop --force c1");
        lab.write("c1.yaml", "instances: [{name: c1, state: running}]");
        lab.sh(0, "seedbed apply c1.yaml; seedbed plan c1.yaml", &[]);
        assert_eq!(run(lab, "list c1 -f csv -c nsS"), "c1,RUNNING,3");
        run(lab, "restore c1 snap2");
        run(lab, "delete --force c1 c2");
    });
}

#[test]
fn a_secret_file_is_in_no_image_under_any_of_its_names() {
    with_members(1, |lab| {
        let files = "{/key: {secret: hush-key}, /a: {content: open-a}}";
        lab.write("db.yaml", &format!("instances: [{{name: db, image: busybox, state: running, files: {files}}}]"));
        lab.sh(0, "seedbed apply db.yaml; seedbed exec db -- busybox ln /key /linked; seedbed stop db --force", &[]);
        lab.sh(0, "seedbed publish db --alias ours --public --compression none", &[]);
        lab.sh(0, "mkdir ours; seedbed image export ours ours", &[]);
        let found = lab.sh(0, "grep -aoE 'hush-key|open-a' ours/*", &["open-a"]);
        assert!(!found.contains("hush"), "{found}");
        run(lab, "delete db");
    });
}

#[test]
fn the_files_of_an_image_are_gone_when_its_deletion_is_answered() {
    with_members(3, |lab| {
        let image = lab.nodes[0].get("/1.0/images/aliases/busybox").expect("the alias");
        let file = format!("images/{}", image["target"].as_str().expect("a fingerprint"));
        let holders = || lab.nodes.iter().filter(|node| exists(node, &file)).count();
        assert_eq!(holders(), 3);
        assert_eq!(lab.nodes[1].request("DELETE", &format!("/1.0/{file}"), None).0, 202);
        assert_eq!(holders(), 0);
    });
}
