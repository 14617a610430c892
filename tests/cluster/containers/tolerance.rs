//! What LXD's own client sends to a server without a cluster.

use super::{run, sh, with_members};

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
