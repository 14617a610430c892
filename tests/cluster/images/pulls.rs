//! Images that clients have pulled, and what becomes of them over time.

use super::{TIMEOUT, with_site};
use crate::book::Page;
use crate::lab::{exists, wait_for};

#[test]
fn both_clients_launch_copy_and_refresh_images_of_servers() {
    with_site(3, "fake", |site| {
        let (debian, ubuntu) = (site.publish("debian/12", "20260101"), site.publish("24.04", "20260101"));
        site.ok(0, "lxc launch ubuntu:24.04 c1 --target node2", "Starting c1");
        site.ok(0, "lxc query /1.0/operations?recursion=1", "_progress");
        site.ok(2, "lxc config get c1 volatile.base_image", &ubuntu);
        site.ok(2, "lxc file pull c1/etc/hostname -", "c1\n");
        site.ok(1, &format!("lxc image info {ubuntu}"), "Cached: yes");
        site.ok(1, "seedbed launch images:debian/12 c2", "c2 is running");
        site.fails(1, "seedbed launch images:debian/12 c2", "already exists");
        site.fails(1, "seedbed launch images:debian/99", "no container image images:debian/99");
        site.server.content.lock().is_down = true;
        site.ok(2, "seedbed launch images:debian/12 c3", "c3 is running");
        site.server.content.lock().is_down = false;

        site.ok(0, "lxc remote add own https://own.test --protocol simplestreams", "");
        site.ok(2, "lxc image copy own:debian/12 local: --alias mine --copy-aliases --auto-update", "copied");
        site.ok(0, "lxc image info mine", "Server: https://own.test");
        site.ok(0, "lxc image refresh mine", "already up to date");
        site.wait_images(&[&debian, &ubuntu]);
        assert_eq!(site.server.content.lock().n_downloads, 2, "each image comes once");
        let newer = site.publish("debian/12", "20260102");
        site.ok(1, "lxc image refresh mine", "refreshed successfully");
        site.ok(1, "seedbed image refresh debian/12", &newer);
        site.wait_images(&[&newer, &ubuntu]);
        site.ok(0, "lxc restart c2", "");
    });
}

#[test]
fn a_server_is_reached_through_a_proxy_or_by_its_certificate_and_an_error_says_what_is_missing() {
    with_site(1, "fake", |site| {
        let image = site.publish("base", "20260101");
        let by_address = "seedbed image copy https://10.93.0.1#base";
        site.fails(0, by_address, "invalid peer certificate");
        site.ok(0, &format!("{by_address} --server-certificate {}", site.server.certificate), &image);
        site.fails(0, &format!("{by_address} --server-certificate node1/server.crt"), "invalid peer certificate");
        let far = "seedbed launch https://behind-proxy.test#base c1";
        site.fails(0, far, "no internet access, set core.proxy_https");
        site.ok(0, "lxc config set core.proxy_https http://me:wrong@10.93.0.1:443", "");
        assert!(!site.fails(0, far, "407").contains("wrong"), "the password is in no error");
        site.ok(0, "lxc config set core.proxy_https http://me:secret@10.93.0.1:443", "");
        site.ok(0, far, "c1 is running");
    });
}

#[test]
fn days_later_images_are_updated_and_cached_ones_have_expired() {
    with_site(1, "fake", |site| {
        let aliases = ["cached", "fixed", "following", "declared"];
        let [_, fixed, ..] = aliases.map(|alias| site.publish(alias, "20260101"));
        site.lab.write("site.yaml", "images: [{name: declared, source: 'images:declared', auto_update: true}]");
        for line in [
            "lxc config set images.remote_cache_expiry=2 images.auto_update_interval=48 images.auto_update_cached=false",
            "seedbed launch images:cached c1",
            "seedbed image copy images:fixed",
            "seedbed image copy images:following --alias following --auto-update",
            "seedbed apply site.yaml",
        ] {
            site.ok(0, line, "");
        }
        let [_, _, following, declared] = aliases.map(|alias| site.publish(alias, "20260102"));
        site.lab.nodes[0].kill9();
        site.lab.nodes[0].start_as(&["sh", &site.server.trusting, "faketime", "-f", "+3d"], &["--host", "fake"]);
        site.wait_images(&[&fixed, &following, &declared]);
        site.ok(0, "lxc image info following", &following);
        site.ok(0, "lxc image info declared", &declared);
    });
}

#[test]
fn replicas_are_restored_when_a_member_leaves() {
    with_site(3, "linux", |site| {
        let file = format!("images/{}.json", site.publish("base", "20260101"));
        site.ok(2, "lxc config set cluster.images_minimal_replica 2", "");
        site.lab.write("site.yaml", "images: [{name: base, source: 'images:base', members: {node3: {}}}]");
        site.ok(2, "seedbed apply site.yaml", "");
        wait_for("the second replica", TIMEOUT, || exists(&site.lab.nodes[0], &file));
        assert!(!exists(&site.lab.nodes[1], &file), "two are enough");
        site.server.content.lock().is_down = true;
        site.lab.nodes[2].kill9();
        site.ok(0, "lxc cluster remove node3 --force --yes", "removed");
        wait_for("a new replica", TIMEOUT, || exists(&site.lab.nodes[1], &file));
        site.lab.nodes[0].wait_status("/1.0/remote-images/base", "Created");
    });
}

#[test]
fn the_page_on_images_works_as_it_is_typed() {
    with_site(2, "fake", |site| {
        site.publish("debian/12", "20260101");
        site.publish("24.04", "20260101");
        let mut page = Page::read("docs/images.md");
        page.replace("lxc ", &format!("sh {} lxc ", site.server.trusting));
        page.run_rest(site.lab);
    });
}
