//! What the plan of a move says about members, forwards and backups.

use std::time::Duration;

use super::{apply, back_up, has_backup, submit};
use crate::lab::{with_simulated, with_three};

#[test]
fn a_move_names_what_stays_behind_needs_its_target_and_does_not_hide_a_loss() {
    with_three(|lab| {
        lab.sh(0, "chmod 711 .", &[]);
        lab.form();
        let site = |a: &str, b: &str| {
            let nic = |last| format!("devices: {{eth0: {{type: nic, network: br7, ipv4.address: 10.8.0.{last}}}}}");
            format!(
                "storage_pools: [{{name: data, driver: dir}}]\nnetworks: [{{name: br7, config: {{ipv4.address: 10.8.0.1/24}}}}]\n\
                 profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]\n\
                 network_forwards: [{{network: br7, name: 192.0.2.1, members: {{node2: {{}}}}, config: {{target_address: 10.8.0.5}}}}]\n\
                 instances: [{{name: a, members: {{{a}: {{}}}}, {}}}, {{name: b, members: {{{b}: {{}}}}, {}}}]",
                nic(5),
                nic(6)
            )
        };
        apply(lab, &site("node2", "node3"), &[]);
        let leases =
            |query: &str| lab.nodes[0].get(&format!("/1.0/networks/br7/leases{query}"))?.as_array().map(Vec::len);
        assert_eq!((leases(""), leases("?target=node2")), (Some(2), Some(1)));
        back_up(lab, "/1.0/instances/a");
        let left = ["192.0.2.1@node2 stays on node2", "the backups of instance/a (kept) stay on node2"];
        submit(lab, (2, "plan"), &site("node1", "node3"), &left);
        let (backup, stranded) =
            ("/1.0/instances/a/backups/kept", "warning: network-forward/br7/forwards/192.0.2.1@node2 stays on node2");
        assert_eq!(lab.nodes[0].request("DELETE", backup, None).0, 202);
        crate::lab::wait_for("its deletion", Duration::from_secs(60), || !has_backup(lab, "/1.0/instances/a"));
        lab.sh(0, "seedbed move a --target node1", &[stranded]);
        assert!(!lab.sh(0, "seedbed move a --target node2", &[]).contains("warning"));
        lab.sh(0, "seedbed cluster evacuate node2 --force; seedbed cluster restore node2", &[stranded]);

        lab.sh(0, "seedbed config set cluster.offline_threshold=11", &[]);
        lab.nodes[2].kill9();
        lab.until("seedbed status | grep 'node3 has been silent'");
        submit(lab, (1, "apply"), &site("node3", "node3"), &["it stays on node2: node3 does not answer"]);
        lab.until("seedbed cluster remove node3 --force --yes");
        submit(lab, (2, "plan"), &site("node2", "node1"), &["1 recreated without data", "! is recreated"]);
    });
}

#[test]
fn an_instance_that_has_not_left_a_dead_member_yet_is_named_as_lost_with_it() {
    with_three(|lab| {
        lab.form();
        let site = "config: {cluster.offline_threshold: 11}\nstorage_pools: [{name: data, driver: dir}]\n\
                    instances: [{name: a, members: {node3: {}}, devices: {root: {type: disk, path: /, pool: data}}}]";
        apply(lab, site, &[]);
        lab.nodes[2].kill9();
        lab.until("seedbed cluster list | grep OFFLINE");
        submit(lab, (6, "apply --timeout 1s"), &site.replace("node3", "node2"), &[]);
        lab.sh(4, "seedbed status", &["which loses instance/a"]);
        lab.sh(0, "seedbed cluster replace node3 --yes", &["instance/a is on node3: its move is not finished"]);
    });
}

#[test]
fn the_member_finishes_a_move_to_another_pool_that_a_crash_has_interrupted() {
    crate::lab::with(&["10.93.0.1"], |lab| {
        lab.start_imagined();
        let site = "storage_pools: [{name: data, driver: dir}, {name: fast, driver: dir}]\n\
                    instances: [{name: a, devices: {root: {type: disk, path: /, pool: data}}}]";
        apply(lab, site, &[]);
        lab.nodes[0].stop();
        lab.nodes[0].start_with(&["--host", "fake", "--crash-at", "new-step"]);
        lab.nodes[0].wait_ready();
        lab.sh(0, "! seedbed move a --storage fast", &[]);
        lab.nodes[0].wait_dead();
        lab.start_imagined();
        lab.until("seedbed config show a | grep 'pool: fast' && seedbed status");
        assert_eq!(lab.sh(0, "seedbed list -f csv | cut -d, -f1", &[]), "a\n");
    });
}

#[test]
fn a_volume_moves_although_its_instance_is_renamed_in_the_same_apply() {
    crate::lab::with_simulated(|lab| {
        let site = |pool: &str, name: &str| {
            let disk = format!("{{type: disk, pool: {pool}, source: v, path: /srv}}");
            format!(
                "storage_volumes: [{{name: v, pool: {pool}}}]\ninstances: [{{name: {name}, devices: {{d: {disk}}}}}]"
            )
        };
        lab.sh(0, "seedbed storage create fast dir", &[]);
        apply(lab, &site("data", "a"), &[]);
        apply(lab, &site("fast", "b, renamed_from: a"), &["moves from storage-volume/data/custom/v"]);
    });
}

#[test]
fn a_move_to_another_pool_is_refused_while_an_earlier_one_is_unfinished() {
    crate::lab::with_simulated(|lab| {
        apply(lab, "storage_pools: [{name: fast, driver: dir}]\ninstances: [{name: a}]", &[]);
        lab.write("node1/fake-slow.json", r#"{"volumes.make b": 3000000}"#);
        let post = serde_json::json!({"name": "b", "migration": true, "pool": "fast"});
        assert_eq!(lab.nodes[0].request("POST", "/1.0/instances/a", Some(&post)).0, 202);
        lab.sh(0, "! seedbed move a --storage fast", &["is already being replaced by its copy instance/b"]);
    });
}

#[test]
fn a_device_that_was_added_by_hand_follows_the_rename_of_its_volume() {
    with_simulated(|lab| {
        let site = |volume: &str| format!("storage_volumes: [{{pool: data, {volume}}}]\ninstances: [{{name: a}}]\n");
        apply(lab, &site("name: old"), &[]);
        lab.sh(0, "seedbed storage volume attach data old a disk /srv", &[]);
        apply(lab, &site("name: new, renamed_from: old"), &[]);
        assert_eq!(lab.nodes[0].get("/1.0/instances/a").expect("the instance")["devices"]["disk"]["source"], "new");
    });
}

#[test]
fn a_secret_stays_marked_after_a_rename_by_hand() {
    with_simulated(|lab| {
        let secrets = "secrets: [user.licence], config: {user.licence: hush-key}, files: {/a: {secret: hush-file}}";
        apply(lab, &format!("instances: [{{name: a, {secrets}}}]\n"), &[]);
        let shown = lab.sh(
            0,
            "seedbed snapshot a; seedbed rename a b; seedbed export; seedbed status -f json",
            &["user.licence"],
        );
        assert!(!shown.contains("hush-"), "{shown}");
    });
}

#[test]
fn what_is_declared_for_a_silent_member_is_created_when_that_returns() {
    crate::book::with_cluster(3, "fake", |lab| {
        let root = "profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]";
        apply(lab, &format!("storage_pools: [{{name: data, driver: dir}}]\n{root}\n"), &[]);
        lab.nodes[2].kill9();
        lab.until("seedbed status -f json | tr -d ' \\n' | grep '\"name\":\"node3\",\"reachable\":false'");
        let site = "instances: [{name: a, members: {node3: {}}}]\nstorage_volumes: [{name: v, pool: data, members: {node3: {}}}]\n";
        lab.write("site.yaml", site);
        lab.sh(0, "! seedbed apply site.yaml --timeout 2s; seedbed status instance/a || true", &["Pending"]);
        lab.nodes[2].start_with(&["--host", "fake"]);
        lab.until("seedbed status");
    });
}

#[test]
fn an_instance_that_gives_up_a_volume_is_not_restarted_for_its_rename() {
    with_simulated(|lab| {
        super::import_images(lab, &["box"]);
        let site = |volume: &str, devices: &str| {
            format!(
                "storage_volumes: [{{pool: data, {volume}}}]\ninstances: [{{name: a, image: box, state: running, devices: {{{devices}}}}}]\n"
            )
        };
        apply(lab, &site("name: old", "d: {type: disk, pool: data, source: old, path: /srv}"), &[]);
        let shown = submit(lab, (0, "apply"), &site("name: new, renamed_from: old", ""), &[]);
        assert!(!shown.contains("restart"), "{shown}");
        assert_eq!(lab.nodes[0].log().matches("step=start it").count(), 1);
    });
}

#[test]
fn an_instance_that_gives_up_a_volume_is_restarted_if_it_waits_for_a_renamed_one() {
    with_simulated(|lab| {
        let disk = |volume: &str| format!("{{d: {{type: disk, pool: data, source: {volume}, path: /srv}}}}");
        let site = |volumes: &str, profile: &str, a: &str, b: &str| {
            format!(
                "storage_volumes: [{volumes}]\nprofiles: [{{name: p, devices: {profile}}}]\n\
                 instances: [{{name: a, profiles: [default, p], devices: {a}}}, {{name: b, profiles: [default, p], devices: {b}}}]"
            )
        };
        let first = site("{name: m, pool: data}, {name: n, pool: data}", "{}", &disk("m"), &disk("n"));
        let swapped = "{name: m2, pool: data, renamed_from: m}, {name: n2, pool: data, renamed_from: n}";
        let shared = "{name: m2, pool: data}, {name: n2, pool: data}";
        let renamed = "{name: m3, pool: data, renamed_from: m2}, {name: n2, pool: data}";
        apply(lab, &first, &[]);
        lab.sh(0, "seedbed start a b", &[]);
        submit(lab, (0, "apply"), &site(swapped, "{}", &disk("n2"), &disk("m2")), &["2 restarted"]);
        apply(lab, &site(shared, &disk("m2"), "{}", "{}"), &[]);
        submit(lab, (0, "apply"), &site(renamed, &disk("m3"), "{d: {type: none}}", "{}"), &["2 restarted"]);
        for name in ["a", "b"] {
            assert_eq!(lab.nodes[0].get(&format!("/1.0/instances/{name}/state")).expect(name)["status"], "Running");
        }
        assert!(!lab.nodes[0].log().contains("has not detached"));
    });
}

#[test]
fn placement_follows_the_profiles_and_groups_of_the_same_apply() {
    with_three(|lab| {
        lab.sh(0, "chmod 711 .", &[]);
        lab.form();
        let site = |member: &str, profile: &str, more: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
storage_volumes: [{{name: a, pool: data, members: {{{member}: {{}}}}}}]
profiles:
- {{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}
- {{name: {profile}, devices: {{a: {{type: disk, pool: data, source: a, path: /a}}}}{more}}}
instances: [{{name: a, profiles: [default, {profile}]}}]"
            )
        };
        let location = |path: &str| lab.nodes[0].get(path).map(|instance| instance["location"].clone());
        apply(lab, &site("node1", "old", ""), &[]);
        apply(lab, &site("node2", "new", ", renamed_from: old"), &["moves from"]);
        assert_eq!(location("/1.0/instances/a"), Some("node2".into()));

        let grouped = "cluster_groups: [{name: last, members: [node3]}]
projects: [{name: shop, config: {features.profiles: false, restricted: true, restricted.cluster.groups: last}}]
instances: [{name: b, project: shop}]";
        apply(lab, grouped, &[]);
        assert_eq!(location("/1.0/instances/b?project=shop"), Some("node3".into()));
    });
}

#[test]
fn an_instance_that_gives_up_a_volume_keeps_running_while_that_is_renamed_or_moved() {
    crate::book::with_cluster(2, "fake", |lab| {
        let site = |volume: &str, disk: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}, {{name: fast, driver: dir}}]\nstorage_volumes: [{volume}]\n\
                 instances: [{{name: a, members: {{node1: {{}}}}, devices: {{root: {{type: disk, path: /, pool: data}}, {disk}}}}}]"
            )
        };
        // Without a declared state, nothing would start it again.
        apply(lab, &site("", ""), &[]);
        lab.sh(0, "seedbed start a", &[]);
        for (name, pool, member) in [("x", "data", "node1"), ("y", "fast", "node1"), ("z", "data", "node2")] {
            let disk = "d: {type: disk, pool: data, source: v, path: /srv}";
            lab.write("node1/fake-slow.json", "{}");
            apply(lab, &site("{name: v, pool: data, members: {node1: {}}}", disk), &[]);
            lab.write("node1/fake-slow.json", r#"{"containers.plug a": 1500}"#);
            let moved =
                format!("{{name: {name}, pool: {pool}, members: {{{member}: {{}}}}, renamed_from: data/v@node1}}");
            let said = submit(lab, (0, "apply"), &site(&moved, ""), &["with its files"]);
            assert!(!said.contains("restart"), "{said}");
            assert_eq!(lab.nodes[0].get("/1.0/instances/a/state").expect("a state")["status"], "Running", "{name}");
        }
    });
}

#[test]
fn a_move_names_the_instance_that_its_forward_no_longer_reaches() {
    crate::book::with_cluster(3, "fake", |lab| {
        let site = |a: &str, b: &str| {
            let nic = |last| format!("devices: {{eth0: {{type: nic, network: br7, ipv4.address: 10.8.0.{last}}}}}");
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
networks: [{{name: br7, config: {{ipv4.address: 10.8.0.1/24}}}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
network_forwards:
- {{network: br7, name: 10.93.0.9, members: {{node2: {{}}}}, config: {{target_instance: a, target_address: 10.8.0.6}}}}
instances: [{{name: a, members: {{{a}: {{}}}}, {}}}, {{name: b, members: {{{b}: {{}}}}, {}}}]",
                nic(5),
                nic(6)
            )
        };
        let warning = "follows instance/a to node1, and no longer reaches instance/b on node2";
        apply(lab, &site("node2", "node2"), &[]);
        submit(lab, (2, "plan"), &site("node1", "node2"), &[warning]);
        assert!(!submit(lab, (2, "plan"), &site("node1", "node1"), &[]).contains("follows instance/a"));
        lab.sh(0, "seedbed move a --target node1", &[warning]);
    });
}
