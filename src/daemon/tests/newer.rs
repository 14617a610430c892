//! Unknown fields and kinds of a newer member: they are shown, ignored and kept by every change, and refused in
//! requests.

use hyper::Method;
use serde_json::{Value, json};

use super::{Machine, declared};
use seedbed_api::{ApplyRequest, paths};
use seedbed_client::ClientError;
use seedbed_model::{Change, Desired, Key, MemberName, Object, Phase, PlacementPolicy, Put, Spec, Stage};
use seedbed_service::commit_once;

fn spec(value: Value) -> Spec {
    Spec(value.as_object().cloned().expect("an object"))
}

/// Stores an object without any checks, as a newer member would.
async fn store(machine: &Machine, key: &Key, placement_policy: PlacementPolicy, spec: Spec) {
    let server = machine.daemon.server();
    let stored = server.replica.store().get(key).expect("it is read");
    let placements = stored.map(|object| object.placements).unwrap_or_default();
    let placements = placements.into_iter().map(|(member, placement)| (member, placement.config)).collect();
    let (stage, references) = (Stage::Live, Default::default());
    let put = Put {
        key: key.clone(),
        placement_policy,
        stage,
        spec,
        applied: None,
        management: None,
        references,
        placements,
    };
    commit_once(server, "newer", (Vec::new(), vec![Change::Put(put)])).await.expect("it is stored");
}

fn object(machine: &Machine, key: &Key) -> Object {
    machine.daemon.server().replica.store().get(key).expect("it is read").expect("it is there")
}

const NOVELTY: &str = "novelty";

fn novelty() -> Value {
    json!({"deep": [1, "two"]})
}

fn of_all_kinds() -> Vec<Key> {
    vec![
        Key::new("profile", "default"),
        Key::new("project", "default"),
        Key::new("storage-pool", "default"),
        Key::member(&MemberName::from("node1")),
        Key::server(),
        Key::new("source", "site"),
        Key::new("webhook", "chat"),
    ]
}

/// A machine on which a newer member has written to an object of every kind, and an object of a kind of its own.
async fn newer() -> Machine {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    for (path, body) in [
        ("/1.0/sources", json!({"name": "site", "path": "/nowhere/site", "member": "node9"})),
        (
            "/1.0/webhooks",
            json!({"name": "chat", "url": "http://127.0.0.1:1/", "config": {"secret": "0123456789abcdef"}}),
        ),
    ] {
        machine.client.post::<Value>(path, &body).await.expect(path);
    }
    for key in of_all_kinds() {
        let Object { mut spec, placement_policy, .. } = object(&machine, &key);
        spec.0.insert(NOVELTY.to_owned(), novelty());
        if key.kind.as_str() == "profile" {
            let mut config = spec.config();
            config.insert("limits.novelty".to_owned(), "7".to_owned());
            spec.set_config(&config);
        }
        store(&machine, &key, placement_policy, spec).await;
    }
    store(&machine, &Key::new("teleporter", "t1"), PlacementPolicy::Record, spec(json!({"warp": 9}))).await;
    machine.stop().await.start().await
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_newer_member_has_stored_is_shown_and_outlives_every_change() {
    let machine = newer().await;
    for path in [
        "/1.0",
        "/1.0/profiles?recursion=1",
        "/1.0/projects?recursion=1",
        "/1.0/storage-pools?recursion=1",
        "/1.0/cluster/members?recursion=1",
        "/1.0/sources?recursion=1",
        "/1.0/webhooks?recursion=1",
        "/1.0/profiles/default",
        "/1.0/cluster/members/node1",
        paths::OBJECTS,
        paths::METRICS,
    ] {
        let answer = machine.client.send(Method::GET, path, bytes::Bytes::new()).await.expect(path);
        assert!(answer.status.is_success(), "{path}");
    }
    let described = json!({"description": "changed"});
    for path in ["profiles/default", "projects/default", "storage-pools/default", "cluster/members/node1"] {
        machine.client.patch::<Value>(&format!("/1.0/{path}"), &described).await.expect(path);
    }
    machine.client.patch::<Value>("/1.0/sources/site", &described).await.expect("the source");
    machine.client.patch::<Value>("/1.0/webhooks/chat", &described).await.expect("the webhook");
    let limits = json!({"config": {"limits.memory": "1GiB"}});
    machine.client.patch::<Value>("/1.0/profiles/default", &limits).await.expect("another key");
    let threshold = json!({"config": {"cluster.offline_threshold": "25"}});
    machine.client.patch::<Value>("/1.0", &threshold).await.expect("the configuration");
    for key in of_all_kinds() {
        assert_eq!(object(&machine, &key).spec.0.get(NOVELTY), Some(&novelty()), "{key} lost it");
    }
    let mut desired = Desired::default();
    for name in ["profile", "project"] {
        desired.objects.insert(Key::new(name, "default"), declared(spec(json!({"description": "applied"}))));
    }
    desired.objects.insert(Key::new("storage-pool", "default"), declared(spec(json!({"driver": "dir"}))));
    let request = ApplyRequest { desired, ..ApplyRequest::default() };
    machine.client.apply(&request).await.expect("a manifest");
    for key in of_all_kinds() {
        let object = object(&machine, &key);
        assert_eq!(object.spec.0.get(NOVELTY), Some(&novelty()), "{key} lost it");
        assert_eq!(object.phase, Phase::Created, "{key}");
    }
    let profile = object(&machine, &Key::new("profile", "default")).spec;
    assert_eq!((profile.text("description"), profile.config().value("limits.novelty")), ("applied", Some("7")));
    assert_eq!(object(&machine, &Key::new("teleporter", "t1")).spec, spec(json!({"warp": 9})));
    let board = machine.client.objects(&[]).await.expect("the objects");
    assert!(board.objects.iter().any(|object| object.key.kind.as_str() == "teleporter"));
    machine.client.delete::<Value>("/1.0/webhooks/chat").await.expect("it goes");
}

#[tokio::test(flavor = "multi_thread")]
async fn lxds_routes_ignore_unknown_fields_and_refuse_unknown_keys() {
    let machine = newer().await;
    let refused = |result: Result<Value, ClientError>| match result {
        Err(ClientError::Api { status, message, .. }) => (status, message),
        other => panic!("{other:?}"),
    };
    machine.client.post::<Value>("/1.0/profiles", &json!({"name": "p", "novelty": [1]})).await.expect("created");
    let echoed = json!({"description": "changed", "error": "", "status_code": 200, "metadata": {}});
    machine.client.put::<Value>("/1.0/profiles/p", &echoed).await.expect("changed");
    let stored = object(&machine, &Key::new("profile", "p")).spec;
    assert_eq!((stored.text("description"), stored.0.get("novelty"), stored.0.get("error")), ("changed", None, None));
    let held = || object(&machine, &Key::new("profile", "default")).spec.0.get("novelty").cloned();
    let before = held();
    machine.client.patch::<Value>("/1.0/profiles/default", &json!({"novelty": "mine"})).await.expect("ignored");
    assert!(before.is_some() && held() == before);
    let wrong = json!({"config": {"limits.other": "1"}});
    let (status, message) = refused(machine.client.patch("/1.0/profiles/default", &wrong).await);
    assert!(status == 400 && message.contains("limits.other"), "{status} {message}");
}
