//! The first declaration of an object: one that fails and is corrected, one that is refused, and one that adopts.

use seedbed_model::{Config, PlacementPhase};
use seedbed_plan::Mode;

use crate::world::{World, manifest, name};

const WRONG: &str = "storage_pools: [{name: p, driver: btrfs, config: {btrfs.mount_options: x}, members: {node1: {source: /a}, node2: {source: /b}}}]";

fn after_a_preseed(outcomes: [PlacementPhase; 2]) -> World {
    let mut world = World::with_members(2);
    world.apply(&manifest(WRONG), Mode::Merge);
    world.report(&name("node1"), outcomes[0]);
    world.report(&name("node2"), outcomes[1]);
    world
}

#[test]
fn a_corrected_file_replaces_the_keys_of_a_pool_that_was_never_created() {
    for mode in [Mode::Merge, Mode::Declarative] {
        let mut world = after_a_preseed([PlacementPhase::Errored; 2]);
        world.apply(&manifest("storage_pools: [{name: p, driver: dir}]"), mode);
        assert_eq!(world.object("storage-pool/p").spec.text("driver"), "dir");
        assert_eq!(world.config("storage-pool/p"), Config::default());
        assert_eq!(*world.own("storage-pool/p", "node2"), Config::default());
    }
}

#[test]
fn a_pool_that_exists_elsewhere_loses_only_the_keys_of_a_failed_member_that_is_named() {
    for (members, source) in [("{}", Some("/b")), ("{node1: {}, node2: {}}", None)] {
        let mut world = after_a_preseed([PlacementPhase::Created, PlacementPhase::Errored]);
        world
            .apply(&manifest(&format!("storage_pools: [{{name: p, driver: btrfs, members: {members}}}]")), Mode::Merge);
        assert_eq!(world.config("storage-pool/p").value("btrfs.mount_options"), Some("x"));
        assert_eq!(world.own("storage-pool/p", "node1").value("source"), Some("/a"));
        assert_eq!(world.own("storage-pool/p", "node2").value("source"), source);
    }
}

#[test]
fn an_adopted_bridge_without_addresses_gets_none() {
    let mut world = World::with_members(1);
    world.apply(&manifest("networks: [{name: br0}]"), Mode::Merge);
    world.settle();
    world.send(&"network/br0".parse().expect("a key"), &Config::default());
    let desired = manifest("networks: [{name: br0, description: isolated}]");
    world.apply(&desired, Mode::Declarative);
    world.settle();
    assert_eq!(world.config("network/br0"), Config::default());
    assert!(world.plan(&desired, Mode::Declarative).expect("a plan").is_empty());
}

#[test]
fn a_pool_with_a_driver_that_no_member_has_is_not_stored() {
    let desired = manifest("storage_pools: [{name: p, driver: ceph}]");
    let errors = World::with_members(1).plan(&desired, Mode::Merge).expect_err("refused");
    assert_eq!(errors[0].message, "storage-pool/p: storage pools with the driver ceph are not supported");
}
