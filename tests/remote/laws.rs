//! What holds for every kind of object.

use std::collections::BTreeMap;

use serde_json::Value;

use crate::server::{Server, assert_has, eventually, with};

/// The lists that hold everything which `by-hand.sh` makes.
const LISTS: [&str; 15] = [
    "projects?",
    "storage-pools?",
    "storage-pools/data/volumes/custom?",
    "storage-pools/bulk/volumes/custom?project=shop&",
    "networks?",
    "networks/br0/forwards?",
    "network-acls?",
    "network-zones?",
    "network-zones/example.test/records?",
    "profiles?",
    "profiles?project=shop&",
    "instances?",
    "instances?project=plain&",
    "cluster/groups?",
    "cluster/members?",
];

fn fill(server: &Server) {
    server.import_image("tiny");
    server.sh(&format!(
        "{} {}",
        seedbed_test_support::repository_file("tests/remote/by-hand.sh").display(),
        server.members()
    ));
}

/// The server's own answers, without what differs between any two servers.
fn content(server: &Server) -> BTreeMap<String, Value> {
    fn strip(value: &mut Value) {
        const OWN: [&str; 7] =
            ["used_by", "locations", "created_at", "last_used_at", "database", "message", "expanded_config"];
        match value {
            Value::Object(map) => {
                map.retain(|name, _| !OWN.contains(&name.as_str()) && !name.starts_with("volatile."));
                map.remove("user.seedbed.key");
                map.values_mut().for_each(strip);
            }
            Value::Array(items) => items.retain(|item| !item.as_str().is_some_and(|role| role.starts_with("database"))),
            _ => {}
        }
    }
    let mut all = BTreeMap::from([("server".to_owned(), server.get("/1.0")["config"].clone())]);
    for list in LISTS.into_iter().filter(|list| server.is_clustered() || !list.starts_with("cluster/")) {
        for item in server.get(&format!("/1.0/{list}recursion=1")).as_array().expect("a list") {
            let name = ["name", "listen_address", "server_name"]
                .iter()
                .find_map(|field| item[field].as_str())
                .expect("a name");
            if item["managed"] != false && !name.starts_with("seedbed-") && !name.contains('/') {
                let text = item.to_string().replace(&server.path("").display().to_string(), "");
                all.insert(format!("{list} {name}"), serde_json::from_str(&text).expect("JSON"));
            }
        }
    }
    for member in (1..=server.members()).filter(|_| server.is_clustered()) {
        for object in ["storage-pools/bulk", "networks/lan"] {
            all.insert(format!("{object} on {member}"), server.get(&format!("/1.0/{object}?target=node{member}")));
        }
    }
    all.values_mut().for_each(strip);
    all
}

#[track_caller]
fn assert_same(one: &BTreeMap<String, Value>, other: &BTreeMap<String, Value>) {
    for name in one.keys().chain(other.keys()) {
        assert_eq!(one.get(name), other.get(name), "{name}");
    }
}

#[test]
fn an_export_plans_nothing_and_rebuilds_the_server() {
    with(|server| {
        fill(server);
        let before = content(server);
        let omissions = server.seedbed(0, "export >site.yaml");
        assert!(omissions.lines().all(crate::versions::round_trip::names_omitted_kind), "{omissions}");
        server.seedbed(0, "validate site.yaml");
        server.seedbed(0, "plan site.yaml");
        assert_has(&server.seedbed(0, "drift site.yaml"), &["No drift"]);
        assert_has(&server.seedbed(0, "status"), &["network-acl/web", "instance/web"]);
        assert!(!server.sh("lxc profile list").contains("seedbed-"), "reading writes nothing");

        let export = server.read("site.yaml");
        server.apply(&export, "");
        assert_same(&before, &content(server));
        assert_eq!(server.seedbed(0, "export"), omissions + &export);

        let empty = Server::start().expect("a second server");
        empty.import_image("tiny");
        empty.apply(&export, "");
        assert_same(&before, &content(&empty));
        assert_has(&empty.seedbed(0, "drift"), &["No drift"]);

        server.seedbed(0, "remote release");
        assert!(!server.sh("lxc profile list").contains("seedbed-"));
        assert_same(&before, &content(server));
    });
}

#[test]
fn an_edit_by_hand_is_drift_with_its_key_until_the_next_apply() {
    with(|server| {
        fill(server);
        server.seedbed(0, "export >site.yaml");
        let (before, export) = (content(server), server.read("site.yaml"));
        server.sh("lxc config set web limits.memory=1GiB");
        assert_has(&server.seedbed(2, "drift site.yaml"), &["instance/web", "config.limits.memory", "64MiB", "1GiB"]);
        server.apply(&export, "");

        let on = if server.is_clustered() { format!("--target node{}", server.members()) } else { String::new() };
        server.sh(&format!(
            "lxc config unset user.site; lxc project set shop limits.containers=6; lxc storage set data volume.snapshots.expiry=2d
            lxc storage volume set data home user.owner=you {on}; lxc network acl rule add web ingress action=drop
            lxc network zone set example.test dns.nameservers=other.test; lxc network zone record delete example.test www
            lxc network set br1 ipv4.nat=false; lxc network forward set br0 192.0.2.7 target_address=10.9.0.8 {on}
            lxc profile device set docker tty mode=0600
            lxc profile set small limits.cpu=2 --project shop; lxc profile remove web docker"
        ));
        let report: Value = serde_json::from_str(&server.seedbed(2, "drift --format json")).expect("JSON");
        let name = |it: &Value| {
            format!("{} {}", it["key"]["name"].as_str().expect("a name"), it["field"].as_str().expect("a field"))
        };
        let mut found: Vec<String> = report["drift"].as_array().expect("a list").iter().map(name).collect();
        found.sort();
        let expected = [
            "br0/forwards/192.0.2.7 config.target_address",
            "br1 config.ipv4.nat",
            "data config.volume.snapshots.expiry",
            "data/custom/home config.user.owner",
            "docker devices.tty.mode",
            "example.test config.dns.nameservers",
            "example.test/records/www object",
            "server config.user.site",
            "shop config.limits.containers",
            "small config.limits.cpu",
            "web ingress",
            "web profiles",
        ];
        assert_eq!(found, expected);
        server.apply(&export, "");
        server.seedbed(0, "drift");
        assert_same(&before, &content(server));
    });
}

pub fn profiles(prefix: &str, count: usize) -> String {
    "profiles:\n".to_owned()
        + &(0..count).map(|it| format!("- {{name: {prefix}{it}, config: {{user.n: '{it}'}}}}\n")).collect::<String>()
}

#[test]
fn applies_at_once_lose_no_change() {
    with(|server| {
        for writer in 0..4 {
            server.write(
                &format!("{writer}.yaml"),
                &format!("{}- {{name: shared, config: {{user.w{writer}: x}}}}\n", profiles(&format!("w{writer}-"), 5)),
            );
        }
        // An apply whose plan has become stale says so with exit code 7.
        server.sh("for w in 0 1 2 3; do
              (set +e; while seedbed --remote local apply --merge $w.yaml; [ $? = 7 ]; do :; done) &
            done; wait");
        assert_eq!(server.get("/1.0/profiles/shared")["config"].as_object().expect("keys").len(), 4);
        let history: Value = serde_json::from_str(&server.seedbed(0, "history --format json")).expect("JSON");
        assert_eq!(history.as_array().expect("a list").len(), 4);
        let inventory = server.get("/1.0/profiles/seedbed-inventory")["config"]["user.seedbed.record"].clone();
        let inventory: Value = serde_json::from_str(inventory.as_str().expect("a text")).expect("JSON");
        assert_eq!(inventory["objects"].as_object().expect("a map").len(), 4 * 5 + 1);
    });
}

#[test]
fn the_next_apply_finishes_one_that_was_killed() {
    with(|server| {
        let manifest = profiles("p", 300);
        server.write("site.yaml", &manifest);
        let apply = server.spawn("apply.log", "apply site.yaml --source site");
        eventually("the first profile", || server.has("/1.0/profiles/p0"));
        drop(apply);
        assert_has(&server.seedbed(5, "apply site.yaml"), &["profile/p0 belongs to the source `site`"]);
        server.apply(&manifest, "--source site");
        assert_eq!(server.get("/1.0/profiles/p299")["config"]["user.n"], "299");
    });
}

#[test]
fn the_next_apply_finishes_one_whose_server_was_killed() {
    with(|server| {
        let manifest = profiles("p", 300);
        server.write("site.yaml", &manifest);
        let mut apply = server.spawn("apply.log", "apply site.yaml");
        eventually("the first profile", || server.has("/1.0/profiles/p0"));
        server.kill_member(1);
        let ended = apply.0.wait().expect("its end");
        assert_has(&server.read("apply.log"), &["done: profile/p0", "not done: ", "continues"]);
        assert_ne!(ended.code(), Some(0));
        server.start_member(1);
        server.apply(&manifest, "");
    });
}

#[test]
fn the_example_converges() {
    with(|server| {
        let example = std::fs::read_to_string(seedbed_test_support::repository_file("examples/lxd-or-incus/site.yaml"));
        server.apply(&example.expect("the example"), "");
        assert_eq!(server.get("/1.0/network-zones/example.test/records/www")["entries"][0]["ttl"], 60);
    });
}
