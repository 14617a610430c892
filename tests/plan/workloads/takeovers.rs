//! Plans for replicated instances, and for those that a failover has put on another member.

use serde_json::json;

use seedbed_model::{Change, Command, Config, Key, MemberName, Put, Stage, SyncPolicy, Write};
use seedbed_plan::Mode;

use super::applied;
use crate::world::{World, manifest};

const SITE: &str = "
storage_pools: [{name: data, driver: btrfs}, {name: plain, driver: dir}]
networks: [{name: lan, type: bridge, config: {ipv4.address: 10.7.8.1/24, ipv6.address: none}}]
network_forwards: [{network: lan, name: 10.9.0.9, config: {target_instance: db, target_address: 10.7.8.9}}]
storage_volumes: [{name: orders, pool: data, members: {node2: {}}}]
profiles:
- name: base
  config: {replication.members: 'node2,node3', failover.mode: auto}
  devices: {root: {type: disk, path: /, pool: data}, eth0: {type: nic, network: lan}}
instances:
- name: db
  profiles: [base]
  members: {node2: {}}
  devices: {srv: {type: disk, pool: data, source: orders, path: /srv}}
";

/// The site as a failover from node2 to node3 leaves it.
fn failed_over() -> World {
    let mut world = World::with_members(3);
    applied(&mut world, &SyncPolicy::default(), SITE);
    let (node3, mut changes) = (MemberName::from("node3"), Vec::new());
    for key in ["instance/db", "storage-volume/data/custom/orders@node2", "network-forward/lan/forwards/10.9.0.9@node2"]
    {
        let mut object = world.object(key).clone();
        if !key.starts_with("network-forward") {
            let replica = json!({"pool": "data", "kind": "custom", "name": "any"});
            let takeover =
                json!({"member": "node3", "came_from": ["node2"], "replica": replica, "content": {"volume": {}}});
            object.spec.0.insert("takeover".to_owned(), takeover);
        }
        changes.push(Change::Forget { key: object.key.clone() });
        changes.push(Change::Put(Put {
            key: Key { location: object.key.location.as_ref().map(|_| node3.clone()), ..object.key },
            placement_policy: object.placement_policy,
            stage: Stage::Live,
            spec: object.spec,
            applied: object.applied,
            management: Some(object.management),
            references: object.references,
            placements: [(node3.clone(), Config::default())].into(),
        }));
    }
    let (request, by) = ("failover".to_owned(), "test".to_owned());
    world.commit(&Command::Write(Write {
        request,
        at: world.liveness.at,
        by,
        origin: None,
        expect: Vec::new(),
        changes,
    }));
    world.settle();
    world
}

#[test]
fn a_manifest_that_names_the_earlier_member_moves_nothing_back() {
    let plan = failed_over().plan(&manifest(SITE), Mode::Declarative).expect("a plan");
    assert!(plan.is_empty(), "{:#?}", plan.changes);
    assert!(plan.notes.iter().any(|note| note.message.contains("instance/db stays on node3")), "{:#?}", plan.notes);
}

#[test]
fn a_manifest_that_names_a_third_member_moves_the_instance() {
    let mut world = failed_over();
    let plan = world.apply(&manifest(&SITE.replace("{node2: {}}", "{node1: {}}")), Mode::Declarative);
    assert!(!plan.is_empty());
    assert!(world.object("instance/db").assigned().all(|(member, _)| member.as_str() == "node1"));
}

#[test]
fn what_cannot_be_replicated_or_fenced_is_refused_with_the_reason() {
    for (from, to, reason) in [
        ("path: /, pool: data", "path: /, pool: plain", "`plain` has the driver dir"),
        ("type: nic, network: lan", "type: nic, nictype: macvlan, parent: eth1", "only an interface on a bridge"),
        ("pool: data, source: orders", "source: /srv", "a path of the host is not replicated"),
        ("replication.members: 'node2,node3', ", "", "needs `replication.members`"),
        ("failover.mode: auto", "failover.mode: auto, replication.interval: 5m", "longer than `replication.interval`"),
    ] {
        let refused =
            World::with_members(3).plan(&manifest(&SITE.replace(from, to)), Mode::Declarative).expect_err(reason);
        assert!(refused.iter().any(|finding| finding.message.contains(reason)), "{refused:#?}");
    }
}
