//! The server is the oracle for the key table: its own list of keys, and its answers to values.

use seedbed_kinds::tables::dialect::{Product, gap_of_key};
use seedbed_kinds::tables::{incus_values, key_table};
use seedbed_target_lxd::product::listed::{EXTENSION, ListedKeys};
use serde_json::json;

use crate::server::{Server, assert_has, with, with_standalone};

/// Incus lists these, and its code has other names for them.
const MISLISTED: [&str; 3] = ["ceph.osd.pg_name", "cephobject.bucket_name_prefix", "security.size"];

fn has_extension(server: &Server, name: &str) -> bool {
    server.get("/1.0")["api_extensions"].as_array().expect("extensions").contains(&json!(name))
}

#[test]
fn the_key_table_has_every_key_that_the_server_lists() {
    with(|server| {
        let path = "/1.0/metadata/configuration";
        assert_eq!(server.has(path), has_extension(server, EXTENSION));
        if !server.has(path) {
            assert!(!server.is_incus, "only LXD 5.0 has no list");
            return;
        }
        let listed = ListedKeys::of(&server.get(path));
        let mut missing = Vec::new();
        for (entity, keys) in &listed.0 {
            for key in keys.iter().filter(|key| !MISLISTED.contains(&key.as_str())) {
                let gap = gap_of_key(entity, key);
                let is_denied =
                    gap.is_some_and(|gap| gap.is_in(Product::Incus) && !gap.is_removed_from(Product::Incus));
                if key_table::lookup(entity, key).is_none() || is_denied {
                    missing.push(format!("{entity} {key}"));
                }
            }
        }
        assert!(listed.0.values().flatten().count() > 200);
        assert_eq!(missing, [""; 0]);
    });
}

#[test]
fn a_plan_takes_a_value_of_later_incus_exactly_if_the_server_does() {
    with(|server| {
        server.apply("storage_pools: [{name: data, driver: dir}]", "");
        let of_members = if server.is_clustered() { "--target node1" } else { "" };
        server.sh(&format!("lxc profile create own; lxc storage volume create data own {of_members}"));
        server.apply("networks: [{name: own0, config: {ipv4.address: 10.8.0.1/24, ipv6.address: none}}]", "");
        for values in &incus_values::ALL {
            let (key, value) = (values.key, values.example);
            let (by_hand, manifest) = match values.entity {
                "instance" => (
                    format!("lxc profile set own {key}='{value}'"),
                    json!({"profiles": [{"name": "p", "config": {key: value}}]}),
                ),
                "network-bridge" => (
                    format!("lxc network set own0 {key}='{value}'"),
                    json!({"networks": [{"name": "br0", "config": {key: value}}]}),
                ),
                "storage-volume-" => (
                    format!("lxc storage volume set data own {key}='{value}' {of_members}"),
                    json!({"storage_volumes": [{"name": "v", "pool": "data", "config": {key: value}}]}),
                ),
                _ => (
                    format!("lxc profile device add own {} nic nictype=bridged parent=host0 {key}={value}", &key[..4]),
                    json!({"profiles": [{"name": "p", "devices": {"e": {"type": "nic", "nictype": "bridged", "parent": "host0", key: value}}}]}),
                ),
            };
            server.write("site.yaml", &manifest.to_string());
            let (by_server, answer) = server.try_on(1, &by_hand);
            let (by_plan, plan) = server.try_on(1, "seedbed plan site.yaml --remote local");
            assert_eq!(by_plan, if by_server == 0 { 2 } else { 1 }, "{key}: {answer}\n{plan}");
        }
        server.seedbed(0, "export > all.yaml");
        server.seedbed(0, "plan all.yaml");
    });
}

#[test]
fn settings_that_members_refuse_are_exported_and_planned() {
    with(|server| {
        let manifest = r##"
networks: [{name: br0, config: {ipv4.address: 10.7.0.1/24, ipv6.address: none, raw.dnsmasq: conf-file=/dev/null}}]
profiles: [{name: web, config: {cloud-init.user-data: "#cloud-config\nwrite_files: [{content: !!binary H4sIAP8=}]"}}]"##;
        server.apply(manifest, "");
        server.seedbed(0, "export > all.yaml");
        server.seedbed(0, "plan all.yaml");
        server
            .write("other.yaml", "profiles: [{name: web, config: {security.devlxd: false, security.guestapi: false}}]");
        assert_has(&server.seedbed(1, "plan other.yaml"), &["does not know the key"]);
    });
}

#[test]
fn keys_that_the_server_drops_converge() {
    with_standalone(1, |server| {
        let disk = server.sh("truncate -s 300M disk; losetup --find --show disk");
        let wipe = if has_extension(server, "storage_pool_source_wipe") { ", source.wipe: true" } else { "" };
        let manifest = format!(
            "storage_pools: [{{name: data, driver: btrfs, config: {{source: {}, size: 200MiB{wipe}}}}}]",
            disk.trim()
        );
        server.write("site.yaml", &manifest);
        let (code, applied) = server.try_on(1, "seedbed apply site.yaml --remote local");
        // The device goes with its last user.
        server.sh(&format!("losetup --detach {disk}"));
        assert_eq!(code, 0, "{applied}");
        server.apply(&manifest, "");
        server.seedbed(0, "drift");
    });
}
