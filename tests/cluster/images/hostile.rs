//! Servers and images that lie, each as in an advisory of LXD or Incus.

use std::fs;

use serde_json::json;

use super::server::digest;
use super::{METADATA, with_site};

#[test]
fn cve_2026_33542_files_have_their_own_digests_and_together_the_fingerprint() {
    with_site(1, "linux", |site| {
        site.publish("base", "20260101");
        let honest = site.server.content.lock().products.clone();
        for (item, field, lie, why) in [
            ("lxd.tar.xz", "combined_squashfs_sha256", json!(digest(b"popular")), "the whole image should have"),
            ("lxd.tar.xz", "sha256", json!(digest(b"other")), "the metadata should have"),
            ("squashfs", "sha256", json!(digest(b"other")), "the root file system should have"),
            ("squashfs", "size", json!(u64::MAX), "it is larger than"),
            ("squashfs", "size", json!(1 << 30), "was cut off"),
        ] {
            let mut products = honest.clone();
            products["base"]["versions"]["20260101"]["items"][item][field] = lie;
            site.server.content.lock().products = products;
            site.fails(0, "seedbed launch images:base c1", why);
        }
        let node = &site.lab.nodes[0];
        assert_eq!(fs::read_dir(node.state_dir.join("images")).expect("listed").count(), 0);
        assert_eq!((node.get("/1.0/images"), node.get("/1.0/instances")), (Some(json!([])), Some(json!([]))));
    });
}

#[test]
fn cve_2026_81501_a_server_that_names_the_image_of_another_project_does_not_get_it() {
    with_site(1, "fake", |site| {
        let private = site.publish("base", "20260101");
        site.ok(0, "seedbed image copy images:base", &private);
        site.server.content.lock().files.clear();
        site.ok(0, "lxc project create shop -c restricted=true -c restricted.images.servers=own.test", "");
        site.fails(0, "seedbed image copy https://own.test#base --project shop", "404");
        site.ok(0, "lxc project create small -c limits.disk=1KiB", "");
        site.fails(0, "seedbed image copy images:base --project small", "that the project may pull");
        site.fails(0, "seedbed image copy images:base --project shop", "restricted.images.servers");
        assert_eq!(site.lab.nodes[0].get("/1.0/images?project=shop"), Some(json!([])));
    });
}

#[test]
fn a_restricted_client_pulls_nothing_into_the_default_project() {
    with_site(1, "fake", |site| {
        site.publish("base", "20260101");
        site.ok(0, "lxc project create shop -c features.images=false -c features.profiles=false", "");
        site.ok(0, "lxc config trust add --name ann --restricted --projects shop | tail -n 1 > token", "");
        site.ok(0, "lxc remote add cloud $(cat token)", "");
        site.fails(0, "lxc launch ubuntu:base cloud:c1 --project shop", "no access to the project \"default\"");
        assert_eq!(site.lab.nodes[0].get("/1.0/images"), Some(json!([])));
    });
}

#[test]
fn cve_2026_23954_neither_the_path_nor_the_name_of_a_template_leads_to_the_machine() {
    with_site(1, "linux", |site| {
        let victim = site.lab.write("victim", "of the machine");
        site.script(&METADATA.replace("/etc/motd", &format!("{}{victim}", "/..".repeat(12))), "dots");
        site.server.list(site.lab, "dots", "20260101");
        site.fails(
            0,
            "seedbed launch images:dots c1 --stopped && seedbed start c1",
            "not a plain path in the container",
        );
        for method in ["GET", "POST", "DELETE"] {
            let path = "/1.0/instances/c1/metadata/templates?path=../metadata.yaml";
            assert_eq!(site.lab.nodes[0].request(method, path, None).0, 400, "{method}");
        }
        let named = json!({"templates": {"/loot": {"when": ["start"], "template": victim}}});
        assert_eq!(site.lab.nodes[0].request("PATCH", "/1.0/instances/c1/metadata", Some(&named)).0, 400);

        let link = "mkdir -p image/rootfs$PWD; ln -s $1 image/rootfs/etc/hostname";
        site.script(&format!("{link}; mksquashfs image/rootfs root.squashfs -noD -noappend >/dev/null"), &victim);
        site.publish("link", "20260101");
        site.ok(0, "seedbed launch images:link c2", "c2 is running");
        site.ok(0, &format!("lxc exec c2 -- cat {victim}"), "c2\n");
        assert_eq!(fs::read_to_string(victim).expect("still there"), "of the machine");
    });
}

#[test]
fn cve_2026_66897_a_template_does_not_leave_through_a_directory_that_is_missing() {
    with_site(1, "linux", |site| {
        let victim = site.lab.write("victim", "of the machine");
        site.script(&METADATA.replace("/etc/motd", &format!("/missing{}{victim}", "/..".repeat(12))), "dots");
        site.server.list(site.lab, "dots", "20260101");
        site.fails(0, "seedbed launch images:dots c1", "not a plain path in the container");
        assert_eq!(fs::read_to_string(victim).expect("still there"), "of the machine");
    });
}

#[test]
fn cve_2026_48749_a_second_rootfs_that_is_a_link_is_refused() {
    with_site(1, "linux", |site| {
        site.script("tar -C image -cf bad.tar metadata.yaml rootfs; ln -s $PWD rootfs; tar -rf bad.tar rootfs", "");
        site.ok(0, "lxc image import bad.tar --alias bad", "");
        site.fails(0, "lxc init bad c1", "leads out of itself");
        site.fails(0, "lxc file pull c1/script.sh -", "");
    });
}
