//! Warnings for valid changes that are unlikely to work as intended.

use seedbed_model::{Config, Key, PlacementPolicy, SyncPolicy};
use seedbed_plan::Mode;
use serde_json::json;

use super::{POOL, ROOT, applied};
use crate::world::{World, manifest};

/// Applies a manifest, and counts the notes with these words.
fn warnings(world: &mut World, text: &str, words: &str) -> usize {
    applied(world, &SyncPolicy::default(), text).notes.iter().filter(|it| it.message.contains(words)).count()
}

#[test]
fn instances_get_one_warning_when_they_inherit_a_hazard() {
    let image = "a".repeat(64);
    let site = |config: &str| {
        format!(
            "{POOL}profiles: [{{name: default, config: {{{config}}}, devices: {{{ROOT}}}}}]
instances: [{{name: a, image: {image}}}, {{name: b, image: {image}}}]"
        )
    };
    for (config, expected) in [
        ("security.privileged: true", 1),
        ("security.privileged: true, security.nesting: true", 0),
        ("snapshots.schedule: '@startup'", 0),
        ("snapshots.schedule: '@daily'", 0),
    ] {
        let mut world = World::with_members(1);
        world.put(&Key::new("image", &image), PlacementPolicy::Record, json!({"architecture": ""}));
        for (config, expected) in [("", 0), (config, expected), (format!("{config}, user.a: b").as_str(), 0)] {
            assert_eq!(warnings(&mut world, &site(config), "instance/a and 1 more: "), expected, "{config}");
        }
    }
}

#[test]
fn a_nat_proxy_on_a_port_of_a_member_gets_a_warning() {
    for (listen, expected) in [("10.93.0.1:8443", 1), ("10.93.0.1:20-25", 1), ("10.93.0.1:80", 0), ("10.93.0.9:22", 0)]
    {
        let text = format!(
            "{POOL}networks: [{{name: br0, config: {{ipv4.address: 10.9.0.1/24}}}}]
instances: [{{name: a, devices: {{{ROOT}, eth0: {{type: nic, network: br0, ipv4.address: 10.9.0.5}},
  www: {{type: proxy, nat: true, listen: 'tcp:{listen}', connect: 'tcp:10.9.0.5:80'}}}}}}]"
        );
        assert_eq!(warnings(&mut World::with_members(1), &text, "`www` takes"), expected, "{listen}");
    }
}

#[test]
fn a_forward_to_another_member_of_a_fan_gets_a_warning() {
    let fan = "networks: [{name: fan0, config: {bridge.mode: fan, fan.underlay_subnet: 10.93.0.0/24}}]";
    let mut world = World::with_members(2);
    world.apply(&manifest(fan), Mode::Declarative);
    world.learn("network/fan0", "node1", Config::from([("volatile.network.ipv4.address", "10.93.0.1/24")]));
    world.settle();
    for (target, expected) in [("240.1.0.5", 0), ("240.2.0.5", 1)] {
        let text = format!(
            "{fan}
network_forwards: [{{network: fan0, name: 192.0.2.1, members: {{node1: {{}}}}, config: {{target_address: {target}}}}}]"
        );
        assert_eq!(warnings(&mut world, &text, "is not in 240.1.0.0/24"), expected, "{target}");
    }
}

#[test]
fn a_disk_filter_gets_a_warning_until_the_named_disks_are_taken() {
    let named = "storage_pools:\n- {name: b, driver: btrfs, members: {node1: {source: /dev/sdb}}}\n";
    let both = format!("{named}- {{name: a, driver: btrfs, members: {{node1: {{source: 'find:size > 1GiB'}}}}}}");
    assert_eq!(warnings(&mut World::with_members(1), &both, "may take that disk"), 1);
    let mut world = World::with_members(1);
    assert_eq!([named, both.as_str()].map(|text| warnings(&mut world, text, "may take that disk")), [0, 0]);
}

#[test]
fn the_consent_to_wipe_a_disk_gets_a_warning_when_it_is_given() {
    for steps in [[(true, 1), (true, 0)], [(false, 0), (false, 0)]] {
        let mut world = World::with_members(1);
        for (step, (wipe, expected)) in steps.into_iter().enumerate() {
            let own = format!("source: /dev/sdb, source.wipe: {wipe}");
            let text = format!(
                "storage_pools: [{{name: a, description: v{step}, driver: btrfs, members: {{node1: {{{own}}}}}}}]"
            );
            assert_eq!(warnings(&mut world, &text, "erases /dev/sdb on node1"), expected, "{text}");
        }
    }
}
