//! Clusters: the keys of single members, half-made objects, moves between members, and members that are down.

mod maintenance;

use crate::moves::{furnish, site};
use crate::server::{assert_has, eventually, with};

#[test]
#[ignore = "needs a cluster: make test-remote"]
fn a_pending_object_is_finished_with_each_members_own_keys() {
    with(|server| {
        server
            .sh("lxc storage create data dir source=/srv/bulk1 --target node1; lxc network create br0 --target node2");
        let manifest = "\
storage_pools: [{name: data, driver: dir, config: {user.all: x}, members: {node1: {source: /srv/bulk1}, node2: {source: /srv/bulk2}}}]
networks: [{name: br0, config: {ipv4.address: none, ipv6.address: none}, members: {node2: {bridge.external_interfaces: spare}}}]";
        server.apply(manifest, "");
        assert_eq!(server.get("/1.0/storage-pools/data?target=node2")["config"]["source"], "/srv/bulk2");
        assert_has(&server.sh_on(2, "ip link show spare"), &["master br0"]);
        server.sh("lxc network unset br0 bridge.external_interfaces --target node2");
        assert_has(&server.seedbed(2, "drift"), &["members.node2.config.bridge.external_interfaces"]);
        server.apply(manifest, "");
    });
}

#[test]
#[ignore = "needs a cluster: make test-remote"]
fn a_member_moves_between_groups_in_one_apply() {
    with(|server| {
        let manifest = |group: &str| {
            format!(
                "cluster: {{members: {{node2: {{address: '10.86.0.2:8443', groups: [{group}], failure_domain: rack2}}}}}}
cluster_groups: [{{name: {group}}}]"
            )
        };
        for group in ["fast", "slow"] {
            server.apply(&manifest(group), "");
            let member = server.get("/1.0/cluster/members/node2");
            assert_eq!(
                (&member["groups"], member["failure_domain"].as_str()),
                (&serde_json::json!([group]), Some("rack2"))
            );
        }
    });
}

#[test]
#[ignore = "needs a cluster: make test-remote"]
fn a_member_that_is_down_holds_back_only_what_needs_it() {
    with(|server| {
        let last = server.members();
        server.import_image("tiny");
        let manifest = format!(
            "config: {{cluster.offline_threshold: 11}}
storage_pools: [{{name: data, driver: dir}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
instances: [{{name: far, image: tiny, config: {{user.a: b}}, members: {{node{last}: {{}}}}}}]
"
        );
        server.apply(&manifest, "");
        server.kill_member(last);
        eventually("it counts as offline", || {
            server.get(&format!("/1.0/cluster/members/node{last}"))["status"] == "Offline"
        });
        server.write("site.yaml", &format!("{manifest}projects: [{{name: meanwhile}}]"));
        for (code, command) in
            [(2, "plan site.yaml"), (4, "export"), (4, "apply site.yaml --timeout 1s"), (4, "plan site.yaml")]
        {
            assert_has(&server.seedbed(code, command), &[&format!("the state of the member node{last} is unknown")]);
        }
        assert!(server.has("/1.0/projects/meanwhile"));
        assert_has(&server.seedbed(4, "export"), &["name: meanwhile", "its instances are left out: instance/far"]);
        assert_has(&server.seedbed(4, "drift"), &["Drift is unknown", "gives no answer"]);
        assert_has(&server.seedbed(4, "status"), &[&format!("node{last}")]);
        server.write("profile.yaml", "profiles: [{name: meanwhile}]");
        server.seedbed(0, "apply profile.yaml");

        server.write(
            "site.yaml",
            &format!("{manifest}networks: [{{name: br0, config: {{ipv4.address: none, ipv6.address: none}}}}]"),
        );
        let mut apply = server.spawn("apply.log", "apply site.yaml --timeout 3m");
        eventually("it waits", || server.read("apply.log").contains("Waiting up to"));
        server.start_member(last);
        assert!(apply.0.wait().expect("its end").success(), "{}", server.read("apply.log"));
        assert_eq!(server.get("/1.0/networks/br0")["status"], "Created");
    });
}

#[test]
#[ignore = "needs a cluster: make test-remote"]
fn an_instance_that_was_moved_by_hand_is_drift() {
    with(|server| {
        server.import_image("tiny");
        let manifest = "storage_pools: [{name: data, driver: dir}]
profiles: [{name: default, devices: {root: {type: disk, path: /, pool: data}}}]
instances: [{name: placed, image: tiny, members: {node1: {}}}, {name: anywhere, image: tiny}]";
        server.apply(manifest, "");
        server.seedbed(0, "drift site.yaml");
        server.sh("lxc move placed --target node2");
        assert_has(&server.seedbed(2, "drift site.yaml"), &["instance/placed", "members", "node1", "node2"]);
    });
}

#[test]
#[ignore = "needs a cluster: make test-remote"]
fn an_instance_leaves_its_volume_behind_in_the_commit_that_moves_it() {
    with(|server| {
        server.import_image("tiny");
        let manifest = |member: &str, devices: &str| {
            format!(
                "storage_pools: [{{name: data, driver: dir}}]
storage_volumes: [{{name: left, pool: data, members: {{node1: {{}}}}}}]
profiles: [{{name: default, devices: {{root: {{type: disk, path: /, pool: data}}}}}}]
instances: [{{name: leaver, image: tiny, state: running, members: {{{member}: {{}}}}, devices: {{{devices}}}}}]"
            )
        };
        server.apply(&manifest("node1", "srv: {type: disk, pool: data, source: left, path: /srv}"), "");
        server.apply(&manifest("node2", ""), "");
        let moved = server.get("/1.0/instances/leaver");
        assert_eq!([&moved["location"], &moved["status"]], ["node2", "Running"]);
        assert!(server.has("/1.0/storage-pools/data/volumes/custom/left?target=node1"));
    });
}

#[test]
#[ignore = "needs a cluster: make test-remote"]
fn an_instance_and_a_volume_move_to_another_member_with_their_data() {
    with(|server| {
        let (first, second) = ("members: {node1: {}}", "members: {node2: {}}");
        furnish(server, "moved", &site("moved", ("one", first), &format!("pool: one, {first}")));
        server.apply(&site("moved", ("one", second), &format!("pool: one, {first}")), "");
        assert_eq!(server.get("/1.0/instances/moved")["location"], "node2");
        assert_has(&server.sh("lxc exec moved -- cat /witness"), &["kept"]);

        server.seedbed(0, "apply --revision 1");
        assert_eq!(server.get("/1.0/instances/moved")["location"], "node1");

        let both = site("moved", ("one", second), &format!("pool: two, renamed_from: one/v@node1, {second}"));
        server.write("both.yaml", &both);
        assert_has(&server.seedbed(1, "plan both.yaml"), &["in one apply"]);
        let both = both.replace("pool: two, renamed_from", "pool: one, renamed_from");
        if server.is_incus {
            server.apply(&both, "");
            assert_eq!(
                server.get("/1.0/storage-pools/one/volumes/custom/v?target=node2")["config"]["user.witness"],
                "kept"
            );
            assert!(server.has("/1.0/storage-pools/one/volumes/custom/v/snapshots/s1?target=node2"));
            assert!(!server.has("/1.0/storage-pools/one/volumes/custom/v?target=node1"));
        } else {
            server.write("both.yaml", &both);
            assert_has(&server.seedbed(1, "plan both.yaml"), &["cannot move a volume to another member"]);
        }
        server.seedbed(0, "drift");
    });
}
