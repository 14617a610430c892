//! Custom volumes: each is on one member, and every member answers for all.

use hyper::Method;
use serde_json::{Value, json};

use super::lxd_api::status;
use super::{Machine, three};

/// The volumes of a pool of directories, which every member has.
const ALL: &str = "/1.0/storage-pools/default/volumes";

async fn get(machine: &Machine, path: &str) -> Value {
    machine.client.get(path).await.expect(path)
}

/// Makes a volume of the pool `default`, as `lxc storage volume create` does.
async fn create(machine: &Machine, name: &str, query: &str) -> (u16, String) {
    let body =
        json!({"name": name, "type": "custom", "content_type": "filesystem", "config": {}, "source": {"type": ""}});
    status(&machine.client, Method::POST, &format!("{ALL}/custom{query}"), body).await
}

fn good() -> (u16, String) {
    (200, String::new())
}

/// Name, type and member of each volume in a list.
fn told(list: &Value) -> Vec<String> {
    let all = list.as_array().expect("a list").iter();
    let text = |volume: &Value, field: &str| volume[field].as_str().unwrap_or_default().to_owned();
    all.map(|it| format!("{} {} {}", text(it, "type"), text(it, "name"), text(it, "location"))).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn several_members_have_volumes_of_one_name_and_a_request_says_which() {
    let [first, second, third] = three().await;
    assert_eq!(create(&first, "home", "?target=node2").await, good());
    assert_eq!(create(&third, "home", "").await, good());
    let taken = create(&second, "home", "").await;
    assert_eq!((taken.0, taken.1.as_str()), (409, "Volume by that name already exists"));
    assert_eq!(create(&first, "home", "?target=ghost").await.0, 404);
    assert_eq!(told(&get(&first, &format!("{ALL}?recursion=1")).await), ["custom home node2", "custom home node3"]);
    assert_eq!(get(&first, ALL).await[0], format!("{ALL}/custom/home?target=node2"));

    let one = format!("{ALL}/custom/home");
    let several = status(&second.client, Method::GET, &one, Value::Null).await;
    let text =
        "More than one cluster member has a volume named \"home\". Please target a specific member: node2, node3";
    assert_eq!((several.0, several.1.as_str()), (500, text));
    assert_eq!(status(&second.client, Method::DELETE, &one, Value::Null).await.0, 500);
    let there = format!("{one}?target=node3");
    let change = json!({"description": "of node3", "config": {"user.owner": "me"}});
    assert_eq!(status(&first.client, Method::PUT, &there, change).await, good());
    let shown = get(&second, &there).await;
    assert_eq!((&shown["description"], &shown["config"]["user.owner"]), (&json!("of node3"), &json!("me")));
    assert_eq!((&shown["name"], &shown["content_type"]), (&json!("home"), &json!("filesystem")));
    assert_eq!(get(&second, &format!("{one}?target=node2")).await["description"], "");
    assert_eq!(status(&first.client, Method::DELETE, &there, Value::Null).await, good());
    assert_eq!(get(&third, &one).await["location"], "node2", "the only one needs no member");
    assert_eq!(status(&third.client, Method::DELETE, &one, Value::Null).await, good());
    assert_eq!(
        status(&first.client, Method::GET, &one, Value::Null).await,
        (404, "Storage volume not found".to_owned())
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn volumes_of_all_projects_are_filtered_and_their_member_counts_what_is_in_them() {
    let [first, second, third] = three().await;
    let pool = json!({"name": "fast", "driver": "btrfs"});
    first.client.post::<Value>("/1.0/storage-pools?everywhere=1", &pool).await.expect("a pool");
    first.client.post::<Value>("/1.0/projects", &json!({"name": "shop", "config": {}})).await.expect("a project");
    let all = "/1.0/storage-pools/fast/volumes";
    for (query, name) in [("target=node3", "home"), ("target=node3&project=shop", "wares")] {
        let body = json!({"name": name, "config": {"size": "1GiB"}});
        assert_eq!(status(&first.client, Method::POST, &format!("{all}/custom?{query}"), body).await, good());
    }
    let names = async |query: &str| told(&get(&second, &format!("{all}?recursion=1&{query}")).await);
    assert_eq!(names("").await, ["custom home node3"]);
    assert_eq!(names("project=shop").await, ["custom wares node3"]);
    assert_eq!(names("all-projects=true").await, ["custom home node3", "custom wares node3"]);
    assert_eq!(names("all-projects=true&filter=name%20eq%20wa.*").await, ["custom wares node3"]);
    for machine in [&first, &third] {
        assert_eq!(get(machine, &format!("{all}/custom/home/state")).await, json!({"usage": {"used": 0}}));
    }
    let pool = get(&first, "/1.0/storage-pools/fast").await;
    assert_eq!(pool["used_by"][0], format!("{all}/custom/home?target=node3"));
    let used = status(&first.client, Method::DELETE, "/1.0/storage-pools/fast", Value::Null).await;
    assert!(used.0 == 400 && used.1.contains("storage-volume/fast/custom/home@node3"), "{used:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_size_that_nobody_can_keep_to_is_refused_before_anything_is_stored() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    let body = json!({"name": "home", "config": {"size": "1GiB"}});
    let refused = status(&machine.client, Method::POST, &format!("{ALL}/custom"), body).await;
    assert!(refused.0 == 400 && refused.1.contains("the driver `dir` cannot limit a volume to 1GiB"), "{refused:?}");
    assert_eq!(get(&machine, ALL).await, json!([]));
    assert_eq!(create(&machine, "home", "").await, good());
    let limit = json!({"config": {"size": "1GiB"}});
    let refused = status(&machine.client, Method::PATCH, &format!("{ALL}/custom/home"), limit).await;
    assert!(refused.0 == 400 && refused.1.contains("cannot limit"), "{refused:?}");
    for (method, path, body, expected) in [
        (Method::POST, "custom", json!({"name": "a/b"}), 400),
        (Method::POST, "container", json!({"name": "c1"}), 400),
        (Method::POST, "custom", json!({"name": "disk", "content_type": "block"}), 501),
        (
            Method::POST,
            "custom",
            json!({"name": "b", "source": {"type": "copy", "name": "home", "refresh": true}}),
            501,
        ),
        (Method::DELETE, "container/c1", Value::Null, 400),
    ] {
        let (code, text) = status(&machine.client, method.clone(), &format!("{ALL}/{path}"), body).await;
        assert_eq!(code, expected, "{method} {path}: {text}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_volume_is_attached_on_its_member_and_not_deleted_while_it_is_in_use() {
    let [first, second, third] = three().await;
    assert_eq!(create(&first, "home", "?target=node2").await, good());
    let root = json!({"type": "disk", "path": "/", "pool": "default"});
    let home = json!({"type": "disk", "path": "/home", "pool": "default", "source": "home"});
    let instance = |name: &str, devices: Value| json!({"name": name, "source": {"type": "none"}, "profiles": [], "devices": devices});
    let made = async |machine: &Machine, path: &str, body: Value| {
        let body = bytes::Bytes::from(body.to_string());
        let answer = machine.client.send(Method::POST, path, body).await?;
        machine.client.wait(&answer.operation().expect("an operation")).await
    };
    // Nobody says where it is to be: it goes where its volume is.
    let asked = instance("c1", json!({"root": root, "home": home}));
    made(&third, "/1.0/instances", asked.clone()).await.expect("made");
    assert_eq!(get(&first, "/1.0/instances/c1").await["location"], "node2");
    let elsewhere = made(&third, "/1.0/instances?target=node1", instance("c2", asked["devices"].clone())).await;
    assert!(elsewhere.expect_err("refused").to_string().contains("node1 does not have its volumes"));
    made(&third, "/1.0/instances?target=node1", instance("c2", json!({"root": root}))).await.expect("made");
    let attach = json!({"devices": {"home": home}});
    let refused = status(&second.client, Method::PATCH, "/1.0/instances/c2", attach).await;
    assert!(refused.1.contains("is on node2, and the instance on node1"), "{refused:?}");

    let one = format!("{ALL}/custom/home");
    assert_eq!(get(&third, &one).await["used_by"], json!(["/1.0/instances/c1"]));
    let used = status(&third.client, Method::DELETE, &one, Value::Null).await;
    assert!(used.0 == 400 && used.1.contains("used by instance/c1"), "{used:?}");
    assert_eq!(get(&third, &format!("{ALL}/container/c1/state")).await, json!({"usage": {}}), "nobody counts there");
    let volumes = told(&get(&third, &format!("{ALL}?recursion=1")).await);
    assert_eq!(volumes, ["custom home node2", "container c1 node2", "container c2 node1"]);
    let (shown, detached) = (get(&first, "/1.0/instances/c1").await, json!({"root": root}));
    let put = json!({"profiles": [], "config": shown["config"], "devices": detached});
    assert_eq!(status(&first.client, Method::PUT, "/1.0/instances/c1", put).await.0, 202);
    assert_eq!(status(&third.client, Method::DELETE, &one, Value::Null).await, good());
}
