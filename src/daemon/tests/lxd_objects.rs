//! LXD's API of single kinds: names, choices and restrictions, compared with LXD 5.0.2.

use hyper::Method;
use serde_json::{Value, json};

use super::lxd_api::status;
use super::{Machine, three};

#[tokio::test(flavor = "multi_thread")]
async fn profiles_projects_and_networks_get_other_names() {
    let machine = Machine::start().await;
    let client = &machine.client;
    let network = json!({"name": "br7", "config": {"ipv4.address": "10.7.7.1/24", "ipv6.address": "none"}});
    for (path, body) in
        [("profiles", json!({"name": "web", "config": {"limits.cpu": "2"}})), ("projects", json!({"name": "shop"}))]
    {
        client.post::<Value>(&format!("/1.0/{path}"), &body).await.expect("created");
    }
    client.post::<Value>("/1.0/networks", &network).await.expect("created");
    for (path, name, expected) in [
        ("profiles/web", "www", 201),
        ("profiles/www", "default", 409),
        ("profiles/www", "a/b", 400),
        ("profiles/www", "", 400),
        ("profiles/default", "x", 403),
        ("profiles/nope", "x", 404),
        ("projects/default", "x", 403),
        ("projects/shop", "store", 202),
        ("networks/br7", "br8", 201),
        ("networks/nope", "br9", 404),
    ] {
        let (code, text) = status(client, Method::POST, &format!("/1.0/{path}"), json!({"name": name})).await;
        assert_eq!(code, expected, "{path} as {name:?}: {text}");
    }
    let shown: Value = client.get("/1.0/profiles/www").await.expect("shown");
    assert_eq!(shown["config"], json!({"limits.cpu": "2"}));
    let used: Value = client.get("/1.0/projects/store").await.expect("shown");
    assert_eq!(used["used_by"], json!(["/1.0/profiles/default?project=store"]));
    let shown: Value = client.get("/1.0/networks/br8").await.expect("shown");
    assert_eq!((&shown["status"], &shown["config"]["ipv4.address"]), (&json!("Created"), &json!("10.7.7.1/24")));
    for gone in ["profiles/web", "projects/shop", "networks/br7"] {
        assert_eq!(status(client, Method::GET, &format!("/1.0/{gone}"), Value::Null).await.0, 404, "{gone}");
    }
    client.post::<Value>("/1.0/profiles?project=store", &json!({"name": "one"})).await.expect("created");
    let (code, text) = status(client, Method::POST, "/1.0/projects/store", json!({"name": "mall"})).await;
    assert_eq!((code, text.contains("Only empty projects")), (400, true), "{text}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_address_that_is_left_to_the_system_is_chosen_at_a_change_too() {
    let machine = Machine::start().await;
    let client = &machine.client;
    let network = json!({"name": "br7", "config": {"ipv4.address": "none", "ipv6.address": "none"}});
    client.post::<Value>("/1.0/networks", &network).await.expect("created");
    let auto = json!({"config": {"ipv4.address": "auto", "ipv6.address": "none"}});
    client.put::<Value>("/1.0/networks/br7", &auto).await.expect("changed");
    let address = || async {
        let shown: Value = client.get("/1.0/networks/br7").await.expect("shown");
        shown["config"]["ipv4.address"].as_str().unwrap_or_default().to_owned()
    };
    let chosen = address().await;
    assert!(chosen.starts_with("10.") && chosen.ends_with(".1/24"), "{chosen}");
    client.put::<Value>("/1.0/networks/br7", &auto).await.expect("changed");
    assert_eq!(address().await, chosen, "what was chosen stays");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restricted_project_is_one() {
    let machine = Machine::start().await;
    let client = &machine.client;
    let project = json!({"name": "shop", "config": {"restricted": "true"}});
    client.post::<Value>("/1.0/projects", &project).await.expect("created");
    let raw = json!({"config": {"raw.lxc": "lxc.cap.drop = "}});
    let path = "/1.0/profiles/default?project=shop";
    let (code, text) = status(client, Method::PUT, path, raw.clone()).await;
    assert_eq!((code, text.contains("raw.lxc")), (400, true), "{text}");
    let nested = json!({"name": "nested", "config": {"security.nesting": "true"}});
    assert_eq!(status(client, Method::POST, "/1.0/profiles?project=shop", nested.clone()).await.0, 400);
    let open = json!({"config": {"restricted": "false"}});
    assert_eq!(status(client, Method::PATCH, "/1.0/projects/shop", open).await.0, 200);
    assert_eq!(status(client, Method::POST, "/1.0/profiles?project=shop", nested).await.0, 201);
    let (code, text) =
        status(client, Method::PATCH, "/1.0/projects/shop", json!({"config": {"restricted": "true"}})).await;
    assert_eq!((code, text.contains("profile/shop:nested")), (400, true), "{text}");
    let allow = json!({"config": {"restricted": "true", "restricted.containers.nesting": "allow"}});
    assert_eq!(status(client, Method::PATCH, "/1.0/projects/shop", allow).await.0, 200);
    assert_eq!(status(client, Method::PUT, path, raw).await.0, 400);
}

#[tokio::test(flavor = "multi_thread")]
async fn interfaces_that_nobody_manages_are_listed_beside_networks() {
    let machine = Machine::start().await;
    let links = machine.daemon.server().host.network.links().await.expect("links");
    let network = json!({"name": "br7", "config": {"ipv4.address": "none", "ipv6.address": "none"}});
    machine.client.post::<Value>("/1.0/networks", &network).await.expect("created");
    let all: Vec<Value> = machine.client.get("/1.0/networks?recursion=1").await.expect("networks");
    let managed = all.iter().filter(|network| network["managed"] == true).count();
    assert_eq!((managed, all.len()), (1, 1 + links.len()));
    for link in links {
        let shown: Value = machine.client.get(&format!("/1.0/networks/{}", link.name)).await.expect("shown");
        assert_eq!((&shown["managed"], &shown["type"]), (&json!(false), &json!(link.kind)));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_network_is_looked_for_in_the_project_of_the_request() {
    let machine = Machine::start().await;
    let client = &machine.client;
    for (path, body) in [
        ("networks", json!({"name": "br7", "config": {"ipv4.address": "none", "ipv6.address": "none"}})),
        ("projects", json!({"name": "inherits"})),
        ("projects", json!({"name": "own", "config": {"features.networks": "true"}})),
    ] {
        client.post::<Value>(&format!("/1.0/{path}"), &body).await.expect("created");
    }
    for (path, expected) in [
        ("br7", [200, 404, 404]),
        ("lo", [200, 404, 404]),
        ("br7/leases", [200, 404, 404]),
        ("br7/forwards", [200, 404, 404]),
        ("lo/state", [200, 200, 404]),
    ] {
        for (project, expected) in ["inherits", "own", "unknown"].into_iter().zip(expected) {
            let path = format!("/1.0/networks/{path}?project={project}");
            assert_eq!(status(client, Method::GET, &path, Value::Null).await.0, expected, "{path}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restricted_project_sees_and_changes_only_the_networks_that_it_may_use() {
    let machine = Machine::start().await;
    let client = &machine.client;
    let network = |name| json!({"name": name, "config": {"ipv4.address": "none", "ipv6.address": "none"}});
    for name in ["br7", "br8"] {
        client.post::<Value>("/1.0/networks", &network(name)).await.expect("created");
    }
    let cases = [("managed", "", "br7 br8"), ("allow", "br7, eth1", "br7 eth1"), ("block", "", ""), ("", "br8", "br8")];
    for (number, (nics, access, seen)) in cases.into_iter().enumerate() {
        let project = format!("p{number}");
        let config =
            json!({"restricted": "true", "restricted.devices.nic": nics, "restricted.networks.access": access});
        client.post::<Value>("/1.0/projects", &json!({"name": project, "config": config})).await.expect("created");
        let at = |path: &str| format!("/1.0/networks{path}?project={project}");
        let listed: Vec<Value> = client.get(&format!("{}&recursion=1", at(""))).await.expect("networks");
        assert_eq!(listed.iter().filter_map(|it| it["name"].as_str()).collect::<Vec<_>>().join(" "), seen);
        assert_eq!(client.get::<Vec<String>>(&at("")).await.expect("paths").len(), listed.len());
        for path in ["br7", "br7/state", "br7/leases", "br7/forwards", "br8", "eth1", "eth1/state", "lo"] {
            let expected = if seen.split(' ').any(|name| path.split('/').next() == Some(name)) { 200 } else { 404 };
            let answer = status(client, Method::GET, &at(&format!("/{path}")), Value::Null).await;
            assert_eq!(answer.0, expected, "{path} in {config}");
        }
    }
    for method in [Method::PUT, Method::PATCH, Method::POST, Method::DELETE] {
        let answer = status(client, method.clone(), "/1.0/networks/br7?project=p3", json!({"name": "br9"})).await;
        assert_eq!(answer.0, 404, "{method}");
    }
    assert_eq!(status(client, Method::POST, "/1.0/networks?project=p3", network("br9")).await.0, 403);
    assert_eq!(status(client, Method::DELETE, "/1.0/networks/br8?project=p3", Value::Null).await.0, 200);
    let blocked = json!({"config": {"restricted": "true", "restricted.devices.nic": "block"}});
    client.patch::<Value>("/1.0/projects/default", &blocked).await.expect("changed");
    for (query, is_listed) in [("", false), ("?all-projects=true", true)] {
        let paths: Vec<String> = client.get(&format!("/1.0/networks{query}")).await.expect("paths");
        assert_eq!(paths.contains(&"/1.0/networks/br7".to_owned()), is_listed, "{paths:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unmanaged_interface_is_shown_by_the_member_that_the_request_names() {
    let [first, second, _third] = three().await;
    let shown = async |target: &str| {
        status(&first.client, Method::GET, &format!("/1.0/networks/lo?target={target}"), Value::Null).await.0
    };
    assert_eq!([shown("node1").await, shown("node2").await, shown("node9").await], [200, 200, 404]);
    let _away = second.stop().await;
    assert_eq!(shown("node2").await, 503, "no other member answers in its place");
    let pool = status(&first.client, Method::GET, "/1.0/storage-pools/typo?target=node2", Value::Null).await;
    assert_eq!(pool.0, 404, "the store knows all pools");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_is_called_as_it_says_until_somebody_renames_it() {
    let machine = Machine::start().await;
    let client = &machine.client;
    let made = rcgen::generate_simple_self_signed(vec!["host".to_owned()]).expect("a certificate");
    use base64::Engine as _;
    let der = base64::engine::general_purpose::STANDARD.encode(made.cert.der());
    client.post::<Value>("/1.0/certificates", &json!({"type": "client", "certificate": der})).await.expect("added");
    let all: Vec<Value> = client.get("/1.0/certificates?recursion=1").await.expect("certificates");
    assert_eq!(all[0]["name"], "rcgen self signed cert");
    let path = format!("/1.0/certificates/{}", all[0]["fingerprint"].as_str().expect("a fingerprint"));
    for (method, body, code, name) in [
        (Method::PUT, json!({"name": "bob", "type": "client"}), 200, "bob"),
        (Method::PATCH, json!({}), 200, "bob"),
        (Method::PUT, json!({"name": "al", "type": "server"}), 403, "bob"),
        (Method::PUT, json!({"name": "al", "restricted": true, "projects": ["none"]}), 404, "bob"),
        (Method::PUT, json!({"name": "al", "restricted": true}), 200, "al"),
        (Method::PUT, json!({"type": "client"}), 200, ""),
    ] {
        let (found, text) = status(client, method.clone(), &path, body.clone()).await;
        assert_eq!(found, code, "{method} {body}: {text}");
        assert_eq!(client.get::<Value>(&path).await.expect("shown")["name"], name, "{method} {body}");
    }
}
