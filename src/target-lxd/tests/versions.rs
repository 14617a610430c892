//! Ceph, OVN and the image servers, which no test can reach, and the keys of versions that no test can start.

use serde_json::{Value, json};

use super::{plan, snapshot};
use crate::info::Info;
use crate::records::inventory::Inventory;
use crate::snapshot::ServerSnapshot;
use crate::write::calls::WriteRequest;
use crate::write::order;
use crate::{planning, product, state};
use seedbed_api::PlanRequest;
use seedbed_kinds::tables::dialect::Product;
use seedbed_manifest::{Options, Source, load, load_layers};
use seedbed_model::Key;
use seedbed_terminal::input::Input;

fn as_version(mut server: ServerSnapshot, product: &str, version: &str) -> ServerSnapshot {
    (server.info.product, server.info.version) = (product.to_owned(), version.to_owned());
    server.info.extensions.insert("network_forward".to_owned());
    server
}

/// A cluster of `one` and `two`.
fn clustered(mut server: ServerSnapshot) -> ServerSnapshot {
    server.info.is_clustered = true;
    server.members.push("two".into());
    for answers in server.objects.values_mut().filter(|answers| !answers.own.is_empty()) {
        answers.own.insert("two".into(), answers.shared.clone());
    }
    server
}

/// The paths and bodies of the writes of a manifest.
fn writes(manifest: &str, server: &ServerSnapshot) -> Vec<(String, Value)> {
    let desired = load(&[Source::new("a.yaml", manifest)], &Options::default()).desired;
    let planning::ServerPlan { plan, state, .. } =
        planning::plan(&PlanRequest { desired, ..PlanRequest::default() }, server, &Default::default())
            .expect("a plan");
    assert_eq!(plan.barred, []);
    let calls = order::of(&plan, &state, &server.info).expect("an order").into_iter().flat_map(|step| step.calls);
    let body = |request| match request {
        WriteRequest::Post(body) | WriteRequest::Pull { image: body, .. } => body,
        WriteRequest::Edit { after, .. } => json!(after),
        _ => Value::Null,
    };
    calls.map(|call| (call.path, body(call.request))).collect()
}

#[test]
fn a_volume_in_ceph_belongs_to_no_member() {
    let objects = [
        ("storage-pool/far", json!({"driver": "ceph", "config": {}})),
        ("storage-volume/far/custom/data", json!({"content_type": "filesystem", "config": {}, "location": ""})),
    ];
    // An earlier release has recorded it for a member that has left since.
    let entry = json!({"digests": {"members": {"gone": {}}}, "management": {"protect": true}});
    let inventory = json!({"format": 1, "objects": {"storage-volume/far/custom/data@gone": entry}}).to_string();
    let server = clustered(snapshot(&objects, Some(&inventory)));
    let key: Key = objects[1].0.parse().expect("a key");
    assert!(Inventory::of(&server).expect("an inventory").get(&key).is_some_and(|it| it.management.protect));
    for members in ["", ", members: {gone: {}}", ", members: {two: {}}"] {
        let plan = plan(&format!("storage_volumes: [{{name: data, pool: far{members}}}]"), &server);
        assert_eq!((plan.barred, plan.changes), (Vec::new(), Vec::new()), "{members}");
    }
    assert!(seedbed_plan::export(&state::of(&server)).desired.objects[&key].members.is_empty());

    let manifest = "storage_pools: [{name: new, driver: cephfs}]
storage_volumes: [{name: more, pool: new, members: {two: {}}}]
instances:
- name: web
  profiles: []
  members: {two: {}}
  devices: {root: {type: disk, path: /, pool: far}, data: {type: disk, path: /data, pool: far, source: data}}";
    let paths: Vec<String> = writes(manifest, &server).into_iter().map(|(path, _)| path).collect();
    assert_eq!(
        paths[3..],
        ["/1.0/storage-pools/new/volumes/custom?project=default", "/1.0/instances?project=default&target=two"]
    );
}

#[test]
fn the_keys_of_single_members_are_read_and_written_for_each() {
    let network = json!({"type": "ovn", "config": {"ipv4.address": "none"}});
    let mut server = clustered(as_version(snapshot(&[("network/overlay", network)], None), "lxd", "6.9"));
    let key = Key::new("network", "overlay");
    let of_two = server.objects.get_mut(&key).and_then(|it| it.own.get_mut("two")).expect("an answer");
    of_two["config"] = json!({"ipv4.address": "none", "acceleration.parent": "eth2", "future.key": "2"});
    let members = &seedbed_plan::export(&state::of(&server)).desired.objects[&key].members;
    assert_eq!(json!(members), json!({"two": {"acceleration.parent": "eth2", "future.key": "2"}}));
    let manifest =
        "networks: [{name: overlay, type: ovn, members: {one: {acceleration.parent: eth1}, two: {future.key: 2}}}]";
    let expected = json!({"description": "", "config": {"acceleration.parent": "eth1"}});
    assert_eq!(writes(manifest, &server), [("/1.0/networks/overlay?project=default&target=one".to_owned(), expected)]);
}

#[test]
fn the_remote_images_is_that_of_the_products_own_client() {
    let fingerprint = "ab".repeat(32);
    let root = json!({"root": {"type": "disk", "path": "/", "pool": "data"}});
    let old =
        json!({"status": "Stopped", "profiles": [], "devices": root, "config": {"volatile.base_image": fingerprint}});
    let objects = [("storage-pool/data", json!({"driver": "dir", "config": {}})), ("instance/old", old)];
    let manifest = format!(
        "images: [{{name: base, source: 'images:debian/13'}}]
instances: [{{name: old, image: 'images:debian/12', rebuild: allow, profiles: []}}, {{name: new, image: 'images:debian/13', profiles: [], devices: {root}}}]"
    );
    for (product, version, address) in [
        ("lxd", "5.21.7", "https://images.lxd.canonical.com"),
        ("incus", "7.0.2", "https://images.linuxcontainers.org"),
    ] {
        // Neither spelling in the record of an instance is a reason to rebuild it.
        for last in ["images:debian/12", "https://images.lxd.canonical.com#debian/12"] {
            let inventory = json!({"objects": {"instance/old": {"digests": {"image": last, "rebuild": "allow"}}}});
            let server = as_version(snapshot(&objects, Some(&inventory.to_string())), product, version);
            let servers: Vec<Value> =
                writes(&manifest, &server).iter().map(|(_, it)| it["source"]["server"].clone()).collect();
            assert_eq!(servers, [address; 2], "{product} {last}");
        }
    }
}

#[test]
fn each_version_takes_its_own_keys() {
    let balancer = "network_load_balancers: [{network: a, name: 192.0.2.1, ports: [{protocol: tcp, listen_port: 80, target_pool: web}]}]";
    let interface = "profiles: [{name: a, devices: {eth0: {type: nic, network: overlay, security.acls: web}}}]";
    for (manifest, [in_5_21, in_6_9]) in [
        ("storage_pools: [{name: a, driver: ceph, config: {source: pool}}]", [true, false]),
        ("storage_pools: [{name: a, driver: cephfs, config: {source: files}}]", [true, false]),
        ("storage_pools: [{name: a, driver: ceph, config: {ceph.osd.force_reuse: true}}]", [true, false]),
        ("storage_pools: [{name: a, driver: powerflex, config: {powerflex.clone_copy: true}}]", [true, false]),
        ("config: {core.storage_buckets_address: ':8555'}", [true, false]),
        ("config: {instances.placement.scriptlet: text}", [true, false]),
        ("projects: [{name: a, config: {replica.cluster: other}}]", [false, true]),
        ("storage_volumes: [{name: a, pool: b, config: {dependent: true}}]", [false, false]),
        (balancer, [true, true]),
        (interface, [true, true]),
    ] {
        for (version, is_taken) in [("5.21.7", in_5_21), ("6.9", in_6_9)] {
            let file = format!("../../tests/remote/versions/extensions-{version}.txt");
            let extensions = std::fs::read_to_string(file).expect("a list").lines().map(str::to_owned).collect();
            let info = Info { product: "lxd".to_owned(), version: version.to_owned(), extensions, ..Info::default() };
            let layers = vec![vec![Source::new("a.yaml", manifest)]];
            let loaded =
                load_layers(&seedbed_manifest::Layers { layers: &layers, variables: None }, &Options::default());
            let mut input = Input::of_loaded(loaded, layers, None);
            product::apply_api_rules(&mut input, &info, Product::Lxd);
            let server = crate::extensions::ServerExtensions {
                name: String::new(),
                extensions: info.extensions,
                is_seedbed: false,
            };
            let lacking = crate::extensions::lacking(&input.loaded.desired, &[server], seedbed_model::Severity::Error);
            assert_eq!(
                input.loaded.is_usable() && lacking.is_empty(),
                is_taken,
                "{version}: {manifest}\n{:?}",
                input.loaded.findings
            );
        }
    }
}

#[test]
fn a_release_is_newer_than_the_last_known_one_of_its_series() {
    for (product, known, newer) in [
        ("lxd", ["5.0.2", "5.21.7", "6.1", "6.9"], ["5.0.10", "5.21.8", "6.10", "7.0"]),
        ("incus", ["6.0.4", "6.23", "7.0.2", "7.5.1"], ["6.0.7", "7.0.3", "7.6", "8.0.0"]),
    ] {
        let is_newer = |version: &str| {
            Info { product: product.to_owned(), version: version.to_owned(), ..Info::default() }.is_newer()
        };
        assert_eq!((known.map(is_newer), newer.map(is_newer)), ([false; 4], [true; 4]), "{product}");
    }
}

#[test]
fn a_pull_gets_a_warning_on_a_server_with_image_registries() {
    let warns = |server: &ServerSnapshot| {
        let notes = plan("images: [{name: base, source: 'images:debian/13'}]", server).notes;
        notes.iter().any(|it| it.message.contains("uses image registries"))
    };
    let mut server = as_version(snapshot(&[], None), "lxd", "6.9");
    assert!(!warns(&server));
    server.info.extensions.insert("image_registries".to_owned());
    assert!(warns(&server));
}
