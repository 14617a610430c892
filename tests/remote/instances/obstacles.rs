//! What a server would refuse of an instance: the plan finds it, or the apply takes the steps in an order that works.

use super::{BASE, state};
use crate::server::{assert_has, with};

#[test]
fn a_plan_refuses_what_is_bound_to_fail_and_nothing_is_stopped() {
    with(|server| {
        ["tiny", "newer"].into_iter().for_each(|alias| server.import_image(alias));
        let manifest =
            format!("{BASE}instances: [{{name: safe, image: tiny, state: running, rebuild: allow, delete: allow}}]");
        server.apply(&manifest, "--source site");
        server.sh("lxc query -X POST -d '{\"name\": \"nightly\"}' --wait /1.0/instances/safe/snapshots");
        let pid = state(server, "safe")["pid"].clone();
        let refused = |manifest: &str, words: &[&str]| {
            server.write("site.yaml", manifest);
            assert_has(&server.seedbed(1, "plan site.yaml --source site"), words);
            assert_has(&server.seedbed(1, "apply site.yaml --source site"), words);
        };
        refused(&manifest.replace("name: safe, image: tiny", "name: new, image: tinny"), &["instance/new", "`tinny`"]);
        refused(&manifest.replace("image: tiny", "image: tinny"), &["instance/safe", "`tinny`"]);
        let undeletable = manifest.replace("delete: allow", "delete: deny");
        server.apply(&undeletable, "--source site");
        refused(&undeletable.replace("image: tiny", "image: newer"), &["would give up its snapshots", "`nightly`"]);
        let other_pool =
            manifest.replace("dir}]", "dir}, {name: other, driver: dir}]").replace("pool: data", "pool: other");
        refused(&other_pool, &["SB080", "instance/safe", "cannot move to `other`"]);
        refused(&manifest.replace("root: {type: disk, path: /, pool: data}", ""), &["would lose its root disk"]);
        let root = "root: {type: disk, path: /, pool: data}";
        let own_root = manifest.replace(root, "").replace("rebuild: allow", &format!("devices: {{{root}}}"));
        server.apply(&own_root, "--source site");
        server.apply(&manifest, "--source site");
        if server.is_incus {
            let protected = "restart: allow, config: {security.protection.start: 'true', environment.A: b}";
            refused(&manifest.replace("rebuild: allow", protected), &["security.protection.start"]);
        }
        server.sh("lxc profile set default security.protection.delete=true");
        assert_has(&server.apply(BASE, "--source site --prune"), &["stays: it has `security.protection.delete`"]);
        assert_eq!(state(server, "safe")["pid"], pid);
        assert!(!server.has("/1.0/storage-pools/other"));
    });
}

#[test]
fn an_instance_is_down_only_while_its_volume_is_renamed_also_when_that_fails() {
    with(|server| {
        server.import_image("tiny");
        let member = if server.is_clustered() { "members: {node1: {}}," } else { "" };
        let manifest = |volume: &str, from: &str| {
            format!(
                "{BASE}- {{name: disk, devices: {{d: {{type: disk, pool: data, source: {volume}, path: /srv}}}}}}
storage_volumes: [{{name: {volume}, pool: data, {member} {from}}}]
instances:
- {{name: user, image: tiny, profiles: [default, disk], {member}}}
- {{name: direct, image: tiny, devices: {{d: {{type: disk, pool: data, source: {volume}, path: /srv}}}}, {member}}}"
            )
        };
        server.apply(&manifest("old", ""), "");
        server.sh("lxc start user direct; lxc exec user -- touch /srv/kept");
        if server.is_incus {
            server.write("site.yaml", &manifest("new", "renamed_from: old"));
            assert_has(&server.seedbed(1, "apply site.yaml"), &["SB085", "a device of instance/direct itself"]);
            server.sh("lxc config device remove direct d");
        }
        let refuses_profiles = server.get("/1.0")["environment"]["server_version"] == "7.0.2";
        if refuses_profiles {
            assert_has(&server.seedbed(1, "apply site.yaml"), &["SB085", "a device of a profile of instance/user"]);
            server.sh("lxc exec user -- ls /srv/kept; lxc profile device remove disk d");
        }
        server.apply(&manifest("new", "renamed_from: old"), "");
        server.sh("lxc exec user -- ls /srv/kept; lxc exec direct -- ls /srv/kept");
        if refuses_profiles {
            // This server renames no volume that has a user, so no rename can fail with a stopped instance.
            return;
        }

        if server.is_incus {
            server.sh("lxc config device remove direct d");
        }
        // No directory can be renamed to this.
        server.sh("for pool in node*/storage-pools/data; do mkdir -p $pool/custom/default_taken/file; done");
        server.write("site.yaml", &manifest("taken", "renamed_from: new"));
        assert_has(&server.seedbed(1, "apply site.yaml"), &["cannot rename", "instance/user was stopped for a step"]);
        server.sh("lxc exec user -- ls /srv/kept");
        assert_eq!(server.try_on(1, "lxc exec direct -- ls /srv/kept").0 == 0, !server.is_incus);
    });
}

#[test]
fn addresses_change_hands_and_interfaces_their_names_in_one_apply() {
    with(|server| {
        server.import_image("tiny");
        let member = if server.is_clustered() { "members: {node1: {}}," } else { "" };
        let manifest = |instances: &[(&str, &str, u8)]| {
            let instance = |(name, device, host): &(&str, &str, u8)| {
                let nic = format!("{device}: {{type: nic, name: eth0, network: br0, ipv4.address: 10.9.0.{host}}}");
                format!("- {{name: {name}, image: tiny, state: running, delete: allow, {member} devices: {{{nic}}}}}\n")
            };
            let network = "networks: [{name: br0, config: {ipv4.address: 10.9.0.1/24, ipv6.address: none}}]";
            format!("{BASE}{network}\ninstances:\n{}", instances.iter().map(instance).collect::<String>())
        };
        let apply = |instances: &[(&str, &str, u8)]| {
            server.apply(&manifest(instances), "--source site --prune");
            for (name, device, host) in instances {
                let devices = server.get(&format!("/1.0/instances/{name}"))["devices"].clone();
                assert_eq!(
                    (devices[device]["ipv4.address"].as_str(), devices.as_object().map(|it| it.len())),
                    (Some(&*format!("10.9.0.{host}")), Some(1))
                );
                server.sh(&format!("lxc exec {name} -- ip link show eth0"));
            }
        };
        apply(&[("blue", "eth0", 10), ("green", "eth0", 20)]);
        apply(&[("blue", "eth0", 20), ("green", "eth0", 10)]);
        apply(&[("blue", "uplink", 20), ("green", "eth0", 10)]);
        server.write("site.yaml", &manifest(&[("blue", "uplink", 10)]));
        assert_has(&server.seedbed(1, "plan site.yaml --source site"), &["SB081", "10.9.0.10", "instance/green"]);
        apply(&[("blue", "uplink", 10)]);

        let broken = manifest(&[("blue", "eth0", 10)])
            .replace("devices: {eth0", "devices: {d: {type: disk, source: /none, path: /d}, eth0");
        server.write("site.yaml", &broken);
        assert_has(
            &server.seedbed(1, "apply site.yaml --source site"),
            &["instance/blue has its earlier devices again"],
        );
        server
            .sh("lxc exec blue -- ip link show eth0; lxc config device get blue uplink ipv4.address | grep 10.9.0.10");

        for profile in ["one", "two"] {
            let nic = |name: &str| {
                format!("- {{name: {name}, devices: {{{name}: {{type: nic, name: eth0, network: br0}}}}}}\n")
            };
            let instance = format!("{{name: blue, image: tiny, state: running, profiles: [default, {profile}]}}");
            server.apply(&format!("{BASE}{}{}instances: [{instance}]", nic("one"), nic("two")), "--source site");
            assert_eq!(server.get("/1.0/instances/blue")["devices"], serde_json::json!({}));
            server.sh("lxc exec blue -- ip link show eth0");
        }
    });
}

#[test]
fn a_physical_network_is_not_written_while_an_instance_has_its_parent() {
    with(|server| {
        server.import_image("tiny");
        let member = if server.is_clustered() { "members: {node1: {}}," } else { "" };
        let manifest = |description: &str, state: &str| {
            format!(
                "{BASE}networks: [{{name: uplink, type: physical, description: {description}, members: {{'*': {{parent: spare}}}}}}]
instances:
- {{name: router, image: tiny, state: {state}, {member} devices: {{wan: {{type: nic, nictype: physical, parent: spare}}}}}}"
            )
        };
        server.apply(&manifest("first", "running"), "");
        let (code, answer) = server.try_on(1, "lxc network set uplink user.note=manual");
        assert!(code != 0 && answer.contains("Parent interface"), "{answer}");
        server.write("site.yaml", &manifest("second", "running"));
        assert_has(
            &server.seedbed(1, "plan site.yaml"),
            &["SB085", "instance/router has taken its parent interface spare"],
        );

        server.apply(&manifest("first", "stopped"), "");
        server.apply(&manifest("second", "running"), "");
        assert_eq!(server.get("/1.0/networks/uplink")["description"], "second");
    });
}

#[test]
fn a_plan_refuses_the_mounts_that_the_server_refuses_for_their_id_maps() {
    with(|server| {
        server.import_image("tiny");
        let member = if server.is_clustered() { "members: {node1: {}}," } else { "" };
        let manifest = |volume: &str, first: &str, second: &str| {
            let common = format!(
                "image: tiny, restart: allow, {member} devices: {{d: {{type: disk, pool: data, source: home, path: /srv}}}}"
            );
            format!(
                "{BASE}storage_volumes: [{{name: home, pool: data, {member} config: {{{volume}}}}}]
instances: [{{name: first, {first}, {common}}}, {{name: second, {second}, {common}}}]"
            )
        };
        let refused = |manifest: &str, words: &[&str]| {
            server.write("site.yaml", manifest);
            assert_has(&server.seedbed(1, "plan site.yaml"), words);
        };
        let server_refuses = |script: &str| {
            let (code, answer) = server.try_on(1, script);
            assert!(code != 0 && answer.contains("Idmaps of container"), "{answer}");
        };
        let plain = "state: running";
        let privileged = "state: running, config: {security.privileged: 'true'}";
        let isolated = "state: running, config: {security.idmap.isolated: 'true'}";
        let stopped_privileged = privileged.replace("running", "stopped");

        refused(&manifest("", plain, privileged), &["SB080", "instance/second could not mount", "security.shifted"]);
        server.apply(&manifest("", plain, plain), "");
        let pid = state(server, "second")["pid"].clone();
        refused(&manifest("", plain, privileged), &["it is privileged, and the unprivileged instance/first"]);
        refused(&manifest("", plain, isolated), &["it is isolated, and the unprivileged instance/first"]);
        refused(&manifest("", privileged, privileged), &["it is privileged, and the unprivileged instance/first"]);
        refused(&manifest("", "state: stopped", privileged), &["instance/second could not mount"]);
        assert_eq!(state(server, "second")["pid"], pid);

        server.apply(&manifest("", plain, &stopped_privileged), "");
        server_refuses("lxc start second");
        // The files already have the map of this container.
        server.apply(&manifest("", "state: stopped", &stopped_privileged), "");
        server.apply(&manifest("", plain, &stopped_privileged), "");

        // The plan accepts both remedies of the error. Not every server can mount a shifted volume.
        server.apply(&manifest("", &stopped_privileged, &stopped_privileged), "");
        server.apply(&manifest("", privileged, privileged), "");
        server.apply(&manifest("", "state: stopped", &stopped_privileged), "");
        server.write("site.yaml", &manifest("security.shifted: 'true'", plain, privileged));
        server.seedbed(2, "plan site.yaml");
    });
}

#[test]
fn a_hung_instance_is_pruned_and_a_volume_that_was_made_again_by_hand_is_not() {
    with(|server| {
        server.import_image("tiny");
        let manifest = format!(
            "{BASE}storage_volumes: [{{name: home, pool: data, delete: allow}}]
instances: [{{name: hung, image: tiny, state: running, delete: allow, config: {{raw.lxc: lxc.signal.halt=SIGWINCH}}}}]"
        );
        server.apply(&manifest, "--source site");
        server.sh("lxc storage volume delete data home; lxc storage volume create data home");
        assert_has(&server.apply(BASE, "--source site --prune"), &["to stop instance/hung"]);
        assert!(!server.has("/1.0/instances/hung"));
        assert!(server.has("/1.0/storage-pools/data/volumes/custom/home"));
    });
}
