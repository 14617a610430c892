//! A populated server survives an export, a plan, and an apply to an empty server.

use std::collections::BTreeMap;

use seedbed_test_support::repository_file;
use serde_json::{Value, json};

use crate::server::{Server, assert_has, with};

pub fn fill(server: &Server) {
    server.import_image("tiny");
    let script = repository_file("tests/remote/versions/populate.sh");
    server.sh(&format!("{} {} {}", script.display(), server.product, server.members()));
}

/// All that the server's own API shows, by path, without what differs between any two servers.
fn content(server: &Server) -> BTreeMap<String, Value> {
    let mut all = BTreeMap::new();
    let list = |path: &str, project: &str| {
        let answer = server.get(&format!("/1.0/{path}?recursion=1&project={project}"));
        let items = answer.as_array().into_iter().flatten().filter(|item| item["managed"] != false);
        let name = |item: &Value| item["name"].as_str().or(item["listen_address"].as_str()).expect("a name").to_owned();
        let named = items.map(|item| (format!("{path}/{}", name(item)), item.clone()));
        // An export has no snapshots.
        named.filter(|(_, item)| !name(item).starts_with("seedbed-") && !name(item).contains('/')).collect::<Vec<_>>()
    };
    let mut add = |project: &str, items: Vec<(String, Value)>| {
        all.extend(items.into_iter().map(|(path, item)| (format!("{project} {path}"), item)));
    };
    for project in ["default", "shop", "plain", "team"] {
        let mut paths =
            vec!["profiles", "instances", "storage-pools/data/volumes/custom", "storage-pools/bulk/volumes/custom"];
        if project == "default" {
            paths.extend([
                "projects",
                "storage-pools",
                "networks",
                "networks/br0/forwards",
                "network-acls",
                "network-zones",
            ]);
            paths.push("network-zones/example.test/records");
            paths.extend(server.is_incus.then_some("storage-pools/data/buckets"));
        }
        paths.into_iter().for_each(|path| add(project, list(path, project)));
    }
    for member in 1..=server.members() {
        let target = if server.is_clustered() { format!("?target=node{member}") } else { String::new() };
        let config = |path: &str| (path.to_owned(), server.get(&format!("/1.0{path}{target}"))["config"].clone());
        add(&target, ["", "/networks/br1", "/networks/lan", "/storage-pools/bulk"].map(config).to_vec());
    }
    let text = json!(all).to_string().replace(&server.path("").display().to_string(), "");
    let mut all: BTreeMap<String, Value> = serde_json::from_str(&text).expect("JSON");
    all.values_mut().for_each(remove_incidental);
    all
}

fn remove_incidental(value: &mut Value) {
    let Some(map) = value.as_object_mut() else { return };
    map.retain(|name, _| {
        !["used_by", "locations"].contains(&name.as_str()) && !name.ends_with("_at") && !name.starts_with("volatile.")
    });
    map.remove("user.seedbed.key");
    map.values_mut().for_each(remove_incidental);
}

/// Whether a line of an export names data or trust, which no export has.
pub fn names_omitted_kind(line: &str) -> bool {
    ["the imported images are", "the snapshots are", "the trust store is"].iter().any(|start| line.starts_with(start))
}

/// Exports a server as `site.yaml`, and returns the text. Its plan has nothing but adoptions.
#[track_caller]
pub fn export(server: &Server, remote: &str) -> String {
    let omissions = server.sh(&format!("seedbed export --remote {remote} >site.yaml"));
    assert!(omissions.lines().all(names_omitted_kind), "{omissions}");
    server.sh(&format!("seedbed plan site.yaml --remote {remote} --format json >plan.json"));
    let plan: Value = serde_json::from_str(&server.read("plan.json")).expect("JSON");
    let changes = plan["changes"].as_array().expect("a list");
    assert!(changes.len() > 20 && changes.iter().all(|change| change["action"] == "adopt"), "{plan}");
    server.read("site.yaml")
}

/// Applies an export to an empty server, which must then be the same as the original.
#[track_caller]
pub fn assert_rebuilds(original: &Server, export: &str, (empty, remote): (&Server, &str)) {
    empty.import_image("tiny");
    empty.write("site.yaml", export);
    empty.sh(&format!("seedbed apply site.yaml --remote {remote}; seedbed drift --remote {remote}"));
    assert_has(&empty.sh(&format!("seedbed plan site.yaml --remote {remote}")), &["nothing to change"]);
    let (before, after) = (content(original), content(empty));
    assert!(before.len() > 25, "{before:#?}");
    for path in before.keys().chain(after.keys()) {
        assert_eq!(before.get(path), after.get(path), "{path}");
    }
}

#[test]
fn a_populated_server_is_rebuilt_from_its_export() {
    with(|server| {
        fill(server);
        let text = export(server, "local");
        assert_rebuilds(server, &text, (&Server::start().expect("a second server"), "local"));
        a_server_stores_what_is_declared_in_its_own_spelling(server);
        what_the_server_would_refuse_does_not_pass_the_plan(server);
        server.sh("lxc storage set bulk volume.snapshots.expiry=2d");
        assert_has(&server.seedbed(0, "export"), &["may get these defaults of its pool: snapshots.expiry"]);
        if server.product == "incus7" {
            server.sh("lxc config set web systemd.credential.database=sesame");
            assert!(!server.seedbed(0, "export").contains("sesame"));
        }
        if server.is_clustered() {
            server.sh("lxc network create half --target node1; lxc storage create half dir --target node2");
            assert_eq!(export(server, "local").matches("\n  apply: ignore").count(), 2);
            server.seedbed(0, "apply site.yaml");
            for path in ["/1.0/networks/half", "/1.0/storage-pools/half"] {
                assert_eq!(server.get(path)["status"], "Pending");
            }
        }
    });
}

fn a_server_stores_what_is_declared_in_its_own_spelling(server: &Server) {
    let manifest = r#"network_acls: [{name: office, description: "kept\n", ingress: [{action: allow, description: "All of us\n"}]}]
network_forwards:
- {network: br0, name: 192.0.2.9, description: "Mail\n", ports: [{protocol: tcp, listen_port: 25, target_address: 10.9.0.9, description: " "}]}
networks: [{name: br0, config: {dns.domain: lab}}]
instances: [{name: fixed, image: tiny, config: {volatile.eth0.hwaddr: "02:00:00:aa:bb:07", volatile.cloud-init.instance-id: 5eedbed0-0000-4000-8000-000000000000}}]"#;
    server.apply(manifest, "");
    assert_eq!(server.get("/1.0/networks/br0")["config"].get("ipv4.nat"), None);
    assert_has(
        &export(server, "local"),
        &["02:00:00:aa:bb:07", "volatile.cloud-init.instance-id: 5eedbed0-0000-4000-8000-000000000000"],
    );
}

fn what_the_server_would_refuse_does_not_pass_the_plan(server: &Server) {
    let mut cases = vec![("profiles: [{name: new, config: {limits.memroy: 1GiB}}]", "did you mean `limits.memory`")];
    if server.is_incus {
        cases.push(("instances: [{name: new, image: 'ubuntu:24.04'}]", "images for LXD only"));
    } else {
        cases.push((
            "profiles: [{name: new, devices: {a: {type: nic, network: br0, security.acls: web}}}]",
            "of bridged interfaces",
        ));
        cases.push((
            "profiles: [{name: new, project: team, devices: {a: {type: disk, pool: data, source: shared, path: /a}}}]",
            "attaches no volume",
        ));
    }
    for (manifest, refusal) in cases {
        server.write("wrong.yaml", manifest);
        assert_has(&server.seedbed(1, "plan wrong.yaml"), &[refusal, "wrong.yaml:1"]);
    }
}
