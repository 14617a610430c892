//! Single extensions of LXD's API: the table of `service/extensions.rs` names these tests.

use hyper::Method;
use serde_json::{Value, json};

use super::lxd_api::status;
use super::{Machine, three};

#[tokio::test(flavor = "multi_thread")]
async fn members_have_what_people_choose_and_what_they_are() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let path = "/1.0/cluster/members/node1";
    let shown: Value = machine.client.get(path).await.expect("shown");
    assert_eq!(shown["architecture"], std::env::consts::ARCH);
    let mut chosen = json!({
        "roles": shown["roles"], "failure_domain": "rack1", "description": "below the stairs", "groups": ["default"],
        "config": {"scheduler.instance": "manual", "user.owner": "me"},
    });
    chosen["roles"].as_array_mut().expect("roles").push(json!("event-hub"));
    assert_eq!(status(&machine.client, Method::PUT, path, chosen.clone()).await, (200, String::new()));
    let shown: Value = machine.client.get(path).await.expect("shown");
    for field in ["failure_domain", "description", "config"] {
        assert_eq!(shown[field], chosen[field], "{field}");
    }
    assert_eq!(shown["roles"], json!(["database-leader", "database", "event-hub"]));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_hardware_and_the_load_of_every_member_are_shown_through_any() {
    let machines = three().await;
    let client = &machines[0].client;
    for member in ["node1", "node2", "node3"] {
        let resources: Value = client.get(&format!("/1.0/resources?target={member}")).await.expect("its hardware");
        assert!(resources["cpu"]["total"].as_u64() > Some(0), "{member}: {resources}");
        for (part, list) in [("gpu", "cards"), ("network", "cards"), ("storage", "disks")] {
            assert!(resources[part][list].is_array(), "{member}: {part}: {resources}");
        }
        let state: Value = client.get(&format!("/1.0/cluster/members/{member}/state")).await.expect("its state");
        assert!(state["sysinfo"]["total_ram"].as_u64() > Some(0), "{member}: {state}");
        assert!(state["storage_pools"]["default"]["space"]["total"].as_u64() > Some(0), "{member}: {state}");
    }
    assert_eq!(status(client, Method::GET, "/1.0/cluster/members/node4/state", Value::Null).await.0, 404);
}

#[tokio::test(flavor = "multi_thread")]
async fn pools_and_networks_of_every_member_are_looked_at_through_any() {
    let machines = three().await;
    let client = &machines[0].client;
    let network = json!({"name": "br7", "config": {"ipv4.address": "10.7.7.1/24", "ipv6.address": "none"}});
    client.post::<Value>("/1.0/networks?everywhere=1", &network).await.expect("created");
    for member in ["node1", "node2", "node3"] {
        let usage: Value =
            client.get(&format!("/1.0/storage-pools/default/resources?target={member}")).await.expect("usage");
        assert!(usage["space"]["total"].as_u64().is_some_and(|total| total > 0), "{member}: {usage}");
        let state: Value = client.get(&format!("/1.0/networks/br7/state?target={member}")).await.expect("its state");
        assert_eq!(state["state"], "up", "{member}: {state}");
        let leases: Value = client.get(&format!("/1.0/networks/br7/leases?target={member}")).await.expect("leases");
        assert_eq!(leases, json!([]), "{member}");
        let server: Value = client.get(&format!("/1.0?target={member}")).await.expect("the server");
        assert_eq!(server["environment"]["server_name"], member);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_openapi_document_has_exactly_the_public_routes() {
    use std::collections::BTreeSet;
    use tower::ServiceExt as _;
    // Another name of instances, and the collections that are only there to be empty.
    const LEFT_OUT: [&str; 3] = ["containers", "virtual-machines", "network-zones"];
    let machine = super::Machine::start().await;
    let router = machine.daemon.router.clone();
    let send = async |method: &str, path: &str| {
        let request =
            hyper::Request::builder().method(method).uri(path).extension(seedbed_service::Caller::Local { uid: 0 });
        router.clone().oneshot(request.body(axum::body::Body::empty()).expect("a request")).await.expect("a response")
    };
    let parameter = regex::Regex::new(r"\{.*?\}").expect("a pattern");
    let mut served = BTreeSet::new();
    // A router tells its paths only to a debugger, and their methods in the response to one that they lack.
    for path in format!("{router:?}").split('"').filter(|text| text.starts_with("/1.0")) {
        let path = parameter.replace_all(path, "X");
        if !LEFT_OUT.contains(&path.split('/').nth(2).unwrap_or_default()) {
            let response = send("TRACE", &path).await;
            let methods = response.headers()["allow"].to_str().expect("text").split(',');
            served.extend(methods.filter(|it| *it != "HEAD").map(|it| format!("{} {path}", it.to_lowercase())));
        }
    }
    let body = axum::body::to_bytes(send("GET", "/1.0/openapi.json").await.into_body(), usize::MAX).await;
    let document: Value = serde_json::from_slice(&body.expect("a body")).expect("JSON");
    let mut described = BTreeSet::new();
    for (path, methods) in document["paths"].as_object().expect("paths") {
        let methods = methods.as_object().expect("methods").keys();
        described.extend(methods.map(|method| format!("{method} {}", parameter.replace_all(path, "X"))));
    }
    assert!(
        served == described,
        "src/http/openapi lacks {:#?} and invents {:#?}",
        &served - &described,
        &described - &served
    );
}
