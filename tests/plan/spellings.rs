//! Values are compared by meaning.

use seedbed_model::Config;
use seedbed_plan::{Mode, join};

use crate::world::{World, manifest};

/// A manifest, and three values for its `VALUE`: the first two mean the same.
const CASES: [(&str, [&str; 3]); 11] = [
    ("profiles: [{name: p, config: {limits.memory: VALUE}}]", ["1GiB", "1024MiB", "1GB"]),
    ("profiles: [{name: p, config: {limits.memory: VALUE}}]", ["50%", "50%", "60%"]),
    ("profiles: [{name: p, config: {security.nesting: VALUE}}]", ["true", "Yes", "off"]),
    ("profiles: [{name: p, config: {environment.DEBUG: VALUE}}]", ["true", "true", "yes"]),
    ("profiles: [{name: p, devices: {d: {type: unix-char, path: /dev/a, mode: VALUE}}}]", ["0660", "660", "0600"]),
    (
        "profiles: [{name: p, devices: {d: {type: nic, nictype: p2p, hwaddr: VALUE}}}]",
        ["02:00:00:aa:bb:01", "02:00:00:AA:BB:01", "02:00:00:aa:bb:02"],
    ),
    ("networks: [{name: br0, config: {ipv6.address: VALUE}}]", ["fd42::1/64", "FD42:0::0001/64", "fd42::1/80"]),
    (
        "networks: [{name: br0, config: {ipv4.routes: VALUE}}]",
        ["192.0.2.0/25,192.0.2.128/25", "192.0.2.0/25, 192.0.2.128/25", "192.0.2.0/25"],
    ),
    ("storage_pools: [{name: p, driver: btrfs, config: {size: VALUE}}]", ["5GiB", "5120MiB", "6GiB"]),
    ("storage_pools: [{name: p, driver: btrfs, members: {node1: {size: VALUE}}}]", ["5GiB", "5120MiB", "6GiB"]),
    ("config: {core.https_address: VALUE}", ["[fd00::1]:8443", "fd00:0::1", "[fd00::1]:8444"]),
];

#[test]
fn another_spelling_is_no_change_and_another_value_is_one() {
    for (text, values) in CASES {
        let [first, same, other] = values.map(|value| manifest(&text.replace("VALUE", &format!("'{value}'"))));
        for mode in [Mode::Declarative, Mode::Merge] {
            let mut world = World::with_members(1);
            world.apply(&first, mode);
            world.settle();
            assert_eq!(world.plan(&same, mode).expect("a plan").changes, [], "{text}");
            assert_eq!(join::compare(&same, world.state()), [], "{text}");
            assert_eq!(world.plan(&other, mode).expect("a plan").changes.len(), 1, "{text}");
        }
    }
}

#[test]
fn an_empty_value_keeps_what_the_member_has_chosen() {
    let desired = manifest("storage_pools: [{name: p, driver: btrfs, config: {source: '', size: ''}}]");
    let chosen = Config::from([("source", "/var/lib/seedbed/disks/p.img"), ("size", "5GiB")]);
    let mut world = World::with_members(1);
    world.apply(&desired, Mode::Merge);
    world.learn("storage-pool/p", "node1", chosen.clone());
    assert!(world.plan(&desired, Mode::Merge).expect("a plan").is_empty());
    world.apply(&desired, Mode::Declarative);
    assert_eq!(*world.own("storage-pool/p", "node1"), chosen);
}

#[test]
fn empty_values_mean_the_same_in_every_run_of_a_preseed() {
    let desired = manifest(
        "networks: [{name: br0, config: {ipv4.address: '', ipv4.nat: '', ipv6.address: auto, ipv6.nat: ''}}]
projects: [{name: team, config: {features.profiles: ''}}]",
    );
    let mut world = World::with_members(1);
    world.apply(&desired, Mode::Merge);
    world.settle();
    let bridge = world.config("network/br0");
    assert_eq!(bridge.len(), 4, "{bridge:?}");
    assert_eq!(world.plan(&desired, Mode::Merge).expect("a plan").changes, []);
    world.apply(&desired, Mode::Declarative);
    assert_eq!(world.config("network/br0"), bridge);
    assert_eq!(world.config("project/team").value("features.profiles"), Some("false"));
}

#[test]
fn a_trailing_slash_is_no_other_source() {
    let pool = |source| manifest(&format!("storage_pools: [{{name: p, driver: dir, config: {{source: {source}}}}}]"));
    let mut world = World::with_members(1);
    world.apply(&pool("/srv/p"), Mode::Merge);
    world.settle();
    assert_eq!(world.plan(&pool("/srv/p/"), Mode::Merge).expect("a plan").changes, []);
    assert!(world.plan(&pool("/srv/q"), Mode::Merge).is_err());
}
