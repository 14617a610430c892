//! What a source may declare: what it was given by hand, and nothing that hands rights on.

use seedbed_model::{Key, PlacementPolicy, SyncPolicy};
use seedbed_plan::Mode;
use serde_json::{Value, json};

use crate::world::{World, manifest};

fn world(given: Value) -> World {
    let mut world = World::with_members(2);
    let mut source = |name: &str, mut spec: Value, more: Value| {
        spec.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
        world.put(&Key::new("source", name), PlacementPolicy::Record, spec);
    };
    source("site", json!({"path": "/srv", "config": {}, "exec": false, "merge": false}), given);
    let ops = json!({"git": "file:///a", "config": {}, "exec": true, "merge": false, "verify": "me ssh-ed25519 AAA\n"});
    source("ops", ops, json!({}));
    source("strict", json!({"git": "file:///a", "config": {}, "verify": "me ssh-ed25519 AAA\n"}), json!({}));
    world
}

/// What a set of the source `site` is refused for; nothing when it is taken.
fn refused(world: &mut World, text: &str) -> Vec<String> {
    let sync_policy = SyncPolicy { source: Some("site".to_owned()), take_over: true, ..SyncPolicy::default() };
    let findings = world.plan_as(&sync_policy, &manifest(text), Mode::Declarative).err().unwrap_or_default();
    findings
        .iter()
        .map(|finding| format!("{} {}", finding.code, finding.place.as_ref().map_or("", |it| &it.pointer)))
        .collect()
}

/// The same set applied by a person.
fn is_taken_from_people(world: &mut World, text: &str) -> bool {
    let sync_policy = SyncPolicy { take_over: true, ..SyncPolicy::default() };
    world.plan_as(&sync_policy, &manifest(text), Mode::Declarative).is_ok()
}

const MIGHTY: [(&str, &str); 14] = [
    ("config: {core.metrics_authentication: false}", "SB195 /config/core.metrics_authentication"),
    (
        "networks: [{name: lan, type: physical, members: {'*': {parent: eth1}}}]\nprofiles: [{name: p, devices: {d: {type: nic, network: lan}}}]",
        "SB195 /profiles/0/devices/d",
    ),
    ("profiles: [{name: p, devices: {d: {type: disk, source: /etc, path: /h}}}]", "SB195 /profiles/0/devices/d"),
    (
        "profiles: [{name: p, devices: {d: {type: proxy, bind: instance, listen: 'tcp:127.0.0.1:1', connect: 'unix:/s'}}}]",
        "SB195 /profiles/0/devices/d",
    ),
    (
        "profiles: [{name: p, devices: {d: {type: proxy, listen: 'unix:/s', connect: 'tcp:127.0.0.1:1'}}}]",
        "SB195 /profiles/0/devices/d",
    ),
    (
        "networks: [{name: br0, type: bridge, config: {raw.dnsmasq: log-queries}}]",
        "SB195 /networks/0/config/raw.dnsmasq",
    ),
    ("profiles: [{name: web, config: {raw.lxc: lxc.cap.drop = sys_time}}]", "SB195 /profiles/0/config/raw.lxc"),
    (
        "storage_pools: [{name: p, driver: zfs, members: {node1: {source: /dev/x, source.wipe: true}, node2: {source: /dev/x}}}]",
        "SB195 /storage_pools/0/members/node1/source.wipe",
    ),
    ("profiles: [{name: web, config: {security.privileged: true}}]", "SB195 /profiles/0/config/security.privileged"),
    (
        "profiles: [{name: web, config: {linux.kernel_modules: overlay}}]",
        "SB195 /profiles/0/config/linux.kernel_modules",
    ),
    ("profiles: [{name: p, devices: {d: {type: unix-char, path: /dev/kvm}}}]", "SB195 /profiles/0/devices/d"),
    ("config: {core.trust_password: sekret}", "SB195 /config/core.trust_password"),
    ("config: {core.trust_ca_certificates: true}", "SB195 /config/core.trust_ca_certificates"),
    ("sources: [{name: more, git: 'file:///c'}]", "SB195 /sources/0"),
];

#[test]
fn keys_that_amount_to_root_must_be_given_by_hand() {
    for (text, wanted) in MIGHTY {
        assert_eq!(refused(&mut world(json!({})), text), [wanted], "{text}");
        assert_eq!(refused(&mut world(json!({"raw": true})), text), [""; 0], "{text}");
        assert_eq!(refused(&mut world(json!({"exec": true})), text), [""; 0], "{text}");
        assert!(is_taken_from_people(&mut world(json!({})), text), "{text}");
    }
    let harmless = "networks: [{name: br0, type: bridge, config: {ipv4.address: 10.9.0.1/24, raw.dnsmasq: ''}}]";
    assert_eq!(refused(&mut world(json!({})), harmless), [""; 0]);
}

#[test]
fn the_refusal_says_what_to_do() {
    let sync_policy = SyncPolicy { source: Some("site".to_owned()), ..SyncPolicy::default() };
    let findings =
        world(json!({})).plan_as(&sync_policy, &manifest(MIGHTY[0].0), Mode::Declarative).expect_err("refused");
    assert!(findings[0].help.iter().any(|help| help.contains("seedbed source set site --allow-raw")), "{findings:?}");
}

#[test]
fn no_source_gives_rights_redirects_what_has_them_or_weakens_signatures() {
    for (text, wanted) in [
        ("sources: [{name: ops, git: 'file:///b'}]", "SB194 /sources/0/git"),
        ("sources: [{name: ops, git: 'file:///a', ref: evil}]", "SB194 /sources/0/ref"),
        ("sources: [{name: ops, git: 'file:///a', layers: [evil]}]", "SB194 /sources/0/layers"),
        ("sources: [{name: new, git: 'file:///b', exec: true}]", "SB194 /sources/0/exec"),
        ("sources: [{name: new, git: 'file:///b', raw: true}]", "SB194 /sources/0/raw"),
        ("sources: [{name: new, git: 'file:///b', env: [PATH]}]", "SB194 /sources/0/env"),
        ("sources: [{name: new, git: 'file:///b', secrets_dir: /etc}]", "SB194 /sources/0/secrets_dir"),
        ("sources: [{name: strict, git: 'file:///a', verify: 'you ssh-ed25519 BBB'}]", "SB194 /sources/0/verify"),
        ("sources: [{name: site, path: /etc}]", "SB194 /sources/0/path"),
    ] {
        // Not even one that a person has given everything else.
        let found = refused(&mut world(json!({"raw": true})), text);
        assert!(found.contains(&wanted.to_owned()), "{text}: {found:?}");
        assert!(is_taken_from_people(&mut world(json!({"raw": true})), text), "{text}");
    }
    let described = "sources: [{name: ops, git: 'file:///a', description: ours}]";
    assert_eq!(refused(&mut world(json!({"raw": true})), described), [""; 0]);
}

/// What a source is refused after a person has applied `before`, and handed it over.
fn refused_after(before: &str, text: &str) -> Vec<String> {
    let mut world = world(json!({}));
    world.apply_as(&SyncPolicy::default(), &manifest(before), Mode::Declarative);
    world.settle();
    let sync_policy = SyncPolicy { source: Some("site".to_owned()), take_over: true, ..SyncPolicy::default() };
    let findings = world.plan_as(&sync_policy, &manifest(text), Mode::Declarative).err().unwrap_or_default();
    findings.iter().map(|finding| finding.code.to_string()).collect()
}

#[test]
fn no_source_borrows_the_host_devices_of_a_profile() {
    let before = "storage_pools: [{name: data, driver: dir}]
profiles:
- {name: plain, devices: {root: {type: disk, pool: data, path: /}}}
- {name: debug, devices: {host: {type: disk, source: /, path: /host}}}";
    assert_eq!(refused_after(before, "instances: [{name: c, profiles: [plain]}]"), [""; 0]);
    assert_eq!(refused_after(before, "instances: [{name: c, profiles: [plain, debug]}]"), ["SB195"]);
    let sideways = "projects: [{name: p, config: {features.profiles: false}}]
instances: [{name: c, project: p, profiles: [plain, debug]}]";
    assert_eq!(refused_after(before, sideways), ["SB195"]);
    let sharing = format!("{before}\nprojects: [{{name: p, config: {{features.profiles: false}}}}]");
    let pretending = sideways.replace("false}", "true}, apply: if-not-present");
    assert_eq!(refused_after(&sharing, &pretending), ["SB195"]);
}

#[test]
fn a_source_tightens_a_restricted_project_and_does_not_loosen_it() {
    let project = |keys: &str| format!("projects: [{{name: p, config: {{{keys}}}}}]");
    let paths = |paths: &str| format!("restricted: true, restricted.devices.disk.paths: '{paths}'");
    let refused = |keys: &str| refused_after(&project(&paths("/a,/b")), &project(keys));
    let with = |key: &str| format!("{}, restricted.{key}", paths("/a,/b"));
    for keys in ["restricted: false".to_owned(), paths("/a,/c"), paths(""), with("containers.lowlevel: allow")] {
        assert_eq!(refused(&keys), ["SB195"], "{keys}");
    }
    for keys in [paths("/a,/b"), with("devices.nic: block")] {
        assert_eq!(refused(&keys), [""; 0], "{keys}");
    }
}

#[test]
fn no_source_changes_or_unsets_a_safeguard() {
    for (key, set, other) in [("cluster.upgrade", "manual", "auto"), ("backups.database.keep", "30", "1")] {
        let config = |value: &str| format!("config: {{{key}: '{value}'}}");
        for value in [other, ""] {
            assert_eq!(refused_after(&config(set), &config(value)), ["SB195"], "{key}={value}");
        }
    }
}

#[test]
fn a_source_gives_no_instance_a_privileged_profile_without_the_grant() {
    let root = json!({"type": "disk", "path": "/", "pool": "data"});
    let text = "storage_pools: [{name: data, driver: dir}]\ninstances: [{name: node, profiles: [k8s]}]";
    for (privileged, raw, expected) in [("true", false, 1), ("true", true, 0), ("false", false, 0)] {
        let mut world = world(json!({ "raw": raw }));
        let profile = json!({"config": {"security.privileged": privileged}, "devices": {"root": root}});
        world.put(&Key::new("profile", "k8s"), PlacementPolicy::Record, profile);
        let findings = refused(&mut world, text);
        assert!(findings.len() == expected && findings.iter().all(|it| it.starts_with("SB195")), "{findings:?}");
    }
}
