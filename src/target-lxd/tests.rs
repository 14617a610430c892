//! What the servers of the tests in `tests/remote` cannot show: the stored format, and the answers of newer servers.

mod versions;

use std::sync::Arc;

use hyper::Method;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixListener;

use crate::enrol::{TrustProof, enrol};
use crate::info::Info;
use crate::records::inventory::Inventory;
use crate::snapshot::{ObjectAnswers, ServerSnapshot};
use crate::write::calls::WriteRequest;
use crate::write::requests::write;
use crate::{drift, planning};
use seedbed_api::{DriftRequest, PlanRequest};
use seedbed_client::Client;
use seedbed_kinds::tables::key_table::{self, KeyScope};
use seedbed_manifest::{Options, Source, load};
use seedbed_model::{Key, Secret};
use seedbed_plan::Plan;

/// A server that gives these answers in turn. Returns its client, and the requests that it has got.
fn mock(dir: &tempfile::TempDir, answers: Vec<(u16, Value)>) -> (Client, Arc<Mutex<Vec<String>>>) {
    let (socket, requests) = (dir.path().join("unix.socket"), Arc::<Mutex<Vec<String>>>::default());
    let (listener, seen) = (UnixListener::bind(&socket).expect("a socket"), Arc::clone(&requests));
    tokio::spawn(async move {
        for (status, answer) in answers {
            let (mut stream, mut head) = (BufReader::new(listener.accept().await.expect("a client").0), String::new());
            while !head.ends_with("\r\n\r\n") {
                stream.read_line(&mut head).await.expect("a line");
            }
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            let mut body = vec![0; length.unwrap_or(0)];
            stream.read_exact(&mut body).await.expect("a body");
            seen.lock().push(format!(
                "{} {}",
                head.split(" HTTP/").next().expect("a line"),
                String::from_utf8_lossy(&body)
            ));
            let text = answer.to_string();
            let response =
                format!("HTTP/1.1 {status} X\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{text}", text.len());
            stream.write_all(response.as_bytes()).await.expect("written");
        }
    });
    (Client::unix(socket), requests)
}

fn answer(metadata: Value) -> (u16, Value) {
    (200, json!({"type": "sync", "status_code": 200, "metadata": metadata}))
}

#[tokio::test]
async fn a_write_that_has_become_an_operation_is_waited_for() {
    let begun = (
        202,
        json!({"type": "async", "status_code": 100, "operation": "/1.0/operations/7?project=shop", "metadata": {}}),
    );
    let late = (500, json!({"type": "error", "error_code": 500, "error": "context deadline exceeded"}));
    for (end, expected) in [
        (json!({"status_code": 200}), None),
        (json!({"status_code": 400, "err": "no space"}), Some("no space")),
        (json!({"status_code": 400, "err": late.1["error"]}), late.1["error"].as_str()),
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        let (client, requests) = mock(
            &dir,
            vec![begun.clone(), late.clone(), answer(json!({"status_code": 103})), (200, late.1.clone()), answer(end)],
        );
        let outcome = write(&client, Method::PUT, "/1.0/profiles/web?project=shop", &json!({})).await;
        assert_eq!(outcome.err().map(|error| error.to_string()).as_deref(), expected);
        assert_eq!(
            requests.lock()[1..],
            ["GET /1.0/operations/7/wait?timeout=20&project=shop ", "GET /1.0/operations/7?project=shop "].repeat(2)
        );
    }
}

#[tokio::test]
async fn a_token_is_sent_in_the_field_that_the_server_reads() {
    for (extension, field) in [
        ("devlxd_events", "password"),
        ("explicit_trust_token", "trust_token"),
        ("metadata_configuration", "trust_token"),
        ("", "trust_token"),
    ] {
        let dir = tempfile::tempdir().expect("a directory");
        let (client, requests) = mock(&dir, vec![answer(json!({}))]);
        let info = Info { extensions: extension.split_whitespace().map(str::to_owned).collect(), ..Info::default() };
        enrol(&client, &info, &TrustProof::Token(Secret::new("abc".to_owned()))).await.expect("enrolled");
        let body: Value =
            serde_json::from_str(requests.lock()[0].splitn(3, ' ').last().expect("a body")).expect("JSON");
        assert_eq!(body, json!({"type": "client", field: "abc"}), "{extension}");
    }
}

/// A server alone, with these objects.
fn snapshot(objects: &[(&str, Value)], inventory: Option<&str>) -> ServerSnapshot {
    let extensions =
        seedbed_kinds::tables::extension::names().chain(["network_acl", "network_load_balancer", "storage_buckets"]);
    let info = Info { name: "one".to_owned(), extensions: extensions.map(str::to_owned).collect(), ..Info::default() };
    let default = ("project/default", json!({"config": {"features.profiles": "true", "features.networks": "true"}}));
    let object = |(key, shared): &(&str, Value)| {
        let key: Key = key.parse().expect("a key");
        let own = crate::snapshot::is_on_all_members(&key).then(|| ("one".into(), shared.clone()));
        (key, ObjectAnswers { shared: shared.clone(), own: own.into_iter().collect() })
    };
    let (objects, inventory) = (objects.iter().chain([&default]).map(object).collect(), inventory.map(str::to_owned));
    ServerSnapshot { info, members: vec!["one".into()], objects, inventory, ..ServerSnapshot::default() }
}

fn plan(manifest: &str, snapshot: &ServerSnapshot) -> Plan {
    let desired = load(&[Source::new("a.yaml", manifest)], &Options::default()).desired;
    planning::plan(&PlanRequest { desired, ..PlanRequest::default() }, snapshot, &Default::default())
        .expect("a plan")
        .plan
}

#[test]
fn an_inventory_of_format_1_is_read_whole() {
    let text = include_str!("testdata/inventory-1.json");
    let web = json!({"config": {"limits.cpu": "2", "user.theirs": "1"}, "devices": {}});
    let server = snapshot(&[("profile/web", web)], Some(text));
    let inventory = Inventory::of(&server).expect("an inventory");
    assert_eq!(serde_json::from_str::<Value>(&inventory.text()).ok(), serde_json::from_str(text).ok());
    assert_eq!(drift::report(&DriftRequest::default(), &server, (&inventory, &Default::default())).report.drift, []);
    let manifest = "profiles: [{name: web}]";
    assert_eq!(plan(manifest, &server).barred[0].message, "profile/web belongs to the source `site`");
}

#[test]
fn what_only_other_hosts_have_is_planned_from_the_extensions() {
    let pool = json!({"driver": "zfs", "config": {"source": "tank", "volatile.initial_source": "/dev/sdb", "zfs.pool_name": "tank"}});
    let uplink = json!({"type": "physical", "config": {"parent": "eth1"}});
    let server = snapshot(&[("storage-pool/tank", pool), ("network/uplink", uplink)], None);
    let manifest = "\
storage_pools:
- {name: tank, driver: zfs, config: {source: /dev/sdb}}
- {name: far, driver: ceph, config: {ceph.osd.pool_name: lxd}}
storage_buckets: [{pool: tank, name: logs, config: {size: 1GiB}}]
networks: [{name: overlay, type: ovn, config: {network: uplink}}]
network_load_balancers:
- network: overlay
  name: 192.0.2.1
  backends: [{name: a, target_address: 10.0.0.2}]
  ports: [{protocol: tcp, listen_port: 80, target_backend: [a]}]
instances:
- {name: vm, type: virtual-machine, image: 'images:debian/12', profiles: [], devices: {root: {type: disk, path: /, pool: tank}}}
";
    let plan = plan(manifest, &server);
    assert_eq!(plan.barred, []);
    let actions: Vec<String> = plan.changes.iter().map(|it| format!("{} {}", it.action.word(), it.key)).collect();
    let expected = [
        "create storage-pool/far",
        "adopt storage-pool/tank",
        "create storage-bucket/tank/buckets/logs@one",
        "create network/overlay",
        "create network-load-balancer/overlay/load-balancers/192.0.2.1",
        "create instance/vm",
    ];
    assert_eq!(actions, expected);
}

#[test]
fn an_image_of_a_registry_is_requested_only_from_a_server_that_runs_those() {
    let pool = json!({"driver": "dir", "config": {}});
    let mut server = snapshot(&[("storage-pool/data", pool)], None);
    let manifest = "instances:
- {name: web, image: 'oci://docker.io/library/nginx:1.27', profiles: [], devices: {root: {type: disk, path: /, pool: data}}}";
    assert!(plan(manifest, &server).barred[0].message.contains("`instance_oci`"));
    server.info.extensions.insert("instance_oci".to_owned());
    let (plan, state) = (plan(manifest, &server), crate::state::of(&server));
    assert_eq!(plan.barred, []);
    let steps = crate::write::order::of(&plan, &state, &server.info).expect("an order");
    let WriteRequest::Post(body) = &steps[0].calls[0].request else { panic!("no create") };
    let source = json!({"type": "image", "mode": "pull", "protocol": "oci", "server": "https://docker.io", "alias": "library/nginx:1.27"});
    assert_eq!(body["source"], source);
    let name = crate::mapping::image::portable_name(&json!({ "update_source": source }));
    assert_eq!(name.as_deref(), Some("oci://docker.io/library/nginx:1.27"));
}

#[test]
fn a_plan_shows_each_rule_that_changes_whole() {
    let rule = |port: &str| json!({"action": "allow", "state": "enabled", "protocol": "tcp", "description": "the password server", "destination_port": port});
    let server = snapshot(&[("network-acl/web", json!({"ingress": [rule("80")], "egress": [], "config": {}}))], None);
    let manifest = json!({"network_acls": [{"name": "web", "ingress": [rule("80"), rule("22")]}, {"name": "new", "egress": [rule("53")]}]});
    let text = plan(&manifest.to_string(), &server).render(&seedbed_plan::RenderOptions::plain("a"));
    assert!(text.contains("ingress: (1 entry) -> (2 entries)"), "{text}");
    for (port, is_added) in [(80, false), (22, true), (53, true)] {
        let line = text.lines().find(|line| line.contains(&format!("destination_port={port}"))).expect("a line");
        assert_eq!(line.trim_start().starts_with('+'), is_added, "{text}");
        assert!(line.contains("action=allow") && line.contains("description=\"the password server\""), "{text}");
    }
}

/// A generation covers the member-specific keys as they are.
#[test]
fn no_member_specific_key_is_a_secret() {
    let keys = key_table::entities().flat_map(key_table::keys_of);
    let own: Vec<&str> = keys.filter(|info| info.scope != KeyScope::Global).map(|info| info.key).collect();
    assert!(own.contains(&"source") && own.contains(&"core.https_address"));
    assert_eq!(own.into_iter().find(|key| key_table::is_secret_key(key)), None);
}
