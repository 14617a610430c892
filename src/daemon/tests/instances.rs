//! Instances: their member has them, and clients use them through any.

mod admission;

use bytes::Bytes;
use futures_util::{SinkExt as _, StreamExt as _};
use hyper::{Method, Request};
use serde_json::{Value, json};

use super::lxd_api::status;
use super::operations::path_of;
use super::{Machine, three};
use seedbed_api::{Operation, Socket, SocketMessage};
use seedbed_client::{ClientError, body};

const ALL: &str = "/1.0/instances";

/// An instance with an empty root.
fn plain(name: &str) -> Value {
    let root = json!({"type": "disk", "path": "/", "pool": "default"});
    json!({"name": name, "source": {"type": "none"}, "profiles": [], "devices": {"root": root}})
}

/// Sends a request, and waits for its operation.
async fn done(machine: &Machine, method: Method, path: &str, body: Value) -> Result<Operation, ClientError> {
    let answer = machine.client.send(method, path, Bytes::from(body.to_string())).await?;
    machine.client.wait(&answer.operation().expect("an operation")).await
}

async fn power(machine: &Machine, name: &str, action: &str) -> Result<Operation, ClientError> {
    let asked = json!({"action": action, "timeout": -1, "force": false});
    done(machine, Method::PUT, &format!("{ALL}/{name}/state"), asked).await
}

async fn get(machine: &Machine, path: &str) -> Value {
    machine.client.get(path).await.expect(path)
}

/// Three machines, and the instance `c1`, which runs on the last one.
async fn with_one() -> [Machine; 3] {
    let machines = three().await;
    done(&machines[0], Method::POST, &format!("{ALL}?target=node3"), plain("c1")).await.expect("made");
    power(&machines[1], "c1", "start").await.expect("started");
    machines
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_is_made_changed_and_deleted_through_any_member() {
    let [first, second, third] = three().await;
    let network = json!({"name": "lan", "config": {"ipv4.address": "10.7.8.1/24", "ipv6.address": "none"}});
    first.client.post::<Value>("/1.0/networks?everywhere=1", &network).await.expect("a network");
    let mut asked = plain("c1");
    asked["devices"]["eth0"] = json!({"type": "nic", "network": "lan"});
    let made = done(&first, Method::POST, &format!("{ALL}?target=node3"), asked.clone()).await.expect("made");
    assert_eq!(made.description, "Creating instance");
    assert_eq!(
        json!(made.resources),
        json!({"instances": [format!("{ALL}/c1")], "containers": ["/1.0/containers/c1"]})
    );
    let taken = status(&second.client, Method::POST, ALL, asked).await;
    assert!(taken.0 >= 400 && taken.1.contains("already exists"), "{taken:?}");

    let one = format!("{ALL}/c1");
    let shown = get(&second, &one).await;
    assert_eq!(
        (&shown["status"], &shown["location"], &shown["type"]),
        (&json!("Stopped"), &json!("node3"), &json!("container"))
    );
    assert_eq!(shown["expanded_devices"]["eth0"]["network"], "lan");
    let change = json!({"config": {"user.owner": "me"}});
    assert_eq!(status(&second.client, Method::PATCH, &one, change).await, (200, String::new()));
    assert_eq!(get(&third, &one).await["expanded_config"]["user.owner"], "me");

    assert_eq!(power(&second, "c1", "start").await.expect("started").description, "Starting instance");
    let again = power(&first, "c1", "start").await.expect_err("it runs");
    assert_eq!(again.to_string(), "The instance is already running");
    let full = get(&first, &format!("{one}?recursion=1")).await;
    assert_eq!((&full["status"], &full["state"]["network"]["eth0"]["state"]), (&json!("Running"), &json!("up")));
    assert_eq!(full["state"]["cpu"]["usage"], 1_000_000);
    for (action, expected) in [("freeze", "Frozen"), ("unfreeze", "Running"), ("restart", "Running")] {
        power(&first, "c1", action).await.expect(action);
        assert_eq!(get(&second, &format!("{one}/state")).await["status"], expected, "{action}");
    }
    let runs = done(&first, Method::DELETE, &one, Value::Null).await.expect_err("it runs");
    assert_eq!(runs.to_string(), "Instance is running");
    power(&third, "c1", "stop").await.expect("stopped");
    done(&first, Method::DELETE, &one, Value::Null).await.expect("deleted");
    assert_eq!(get(&second, ALL).await, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_for_a_group_is_placed_on_one_of_its_members() {
    let machines = three().await;
    let [first, second, _] = &machines;
    let groups = "/1.0/cluster/groups";
    assert_eq!(get(second, groups).await, json!([format!("{groups}/default")]));
    let ssd = json!({"name": "ssd", "description": "fast disks", "members": ["node2"]});
    assert_eq!(status(&first.client, Method::POST, groups, ssd.clone()).await, (201, String::new()));
    assert_eq!(status(&first.client, Method::POST, groups, ssd).await.0, 409);
    assert_eq!(get(second, "/1.0/cluster/members/node2").await["groups"], json!(["default", "ssd"]));
    // What LXD's client does to assign groups.
    let third = "/1.0/cluster/members/node3";
    let mut member = get(second, third).await;
    member["groups"] = json!(["ssd"]);
    assert_eq!(status(&second.client, Method::PUT, third, member.clone()).await, (200, String::new()));
    member["groups"] = json!(["sdd"]);
    assert_eq!(status(&second.client, Method::PUT, third, member).await.0, 404);
    let shown = get(first, &format!("{groups}/ssd")).await;
    assert_eq!((&shown["description"], &shown["members"]), (&json!("fast disks"), &json!(["node2", "node3"])));
    assert_eq!(get(first, &format!("{groups}/default")).await["members"], json!(["node1", "node2"]));

    for (name, member) in [("c1", "node2"), ("c2", "node3"), ("c3", "node2")] {
        done(first, Method::POST, &format!("{ALL}?target=@ssd"), plain(name)).await.expect(name);
        assert_eq!(get(second, &format!("{ALL}/{name}")).await["location"], member, "{name}");
    }
    assert_eq!(status(&first.client, Method::POST, &format!("{ALL}?target=@sdd"), plain("c4")).await.0, 404);

    let full = status(&first.client, Method::DELETE, &format!("{groups}/ssd"), Value::Null).await;
    assert!(full.0 == 400 && full.1.starts_with("Only empty cluster groups can be removed"), "{full:?}");
    let lonely = json!({"description": "", "members": []});
    let refused = status(&first.client, Method::PUT, &format!("{groups}/ssd"), lonely).await;
    assert!(refused.0 == 400 && refused.1.contains("at least one group: node3"), "{refused:?}");
    let renamed = status(&first.client, Method::POST, &format!("{groups}/ssd"), json!({"name": "flash"})).await;
    assert_eq!(renamed, (201, String::new()));
    assert_eq!(get(second, third).await["groups"], json!(["flash"]));
    let described = json!({"description": "slower ones"});
    assert_eq!(status(&second.client, Method::PATCH, &format!("{groups}/flash"), described).await.0, 200);
    assert_eq!(get(first, &format!("{groups}/flash")).await["members"], json!(["node2", "node3"]));
    assert_eq!(status(&first.client, Method::DELETE, &format!("{groups}/default"), Value::Null).await.0, 403);
}

#[tokio::test(flavor = "multi_thread")]
async fn lists_are_filtered_and_have_as_much_as_is_asked_for() {
    let machines = with_one().await;
    let [first, second, _] = &machines;
    first.client.post::<Value>("/1.0/projects", &json!({"name": "shop", "config": {}})).await.expect("a project");
    done(first, Method::POST, &format!("{ALL}?project=shop"), plain("c2")).await.expect("made");
    assert_eq!(get(second, ALL).await, json!([format!("{ALL}/c1")]));
    let everywhere = json!([format!("{ALL}/c1"), format!("{ALL}/c2?project=shop")]);
    assert_eq!(get(second, &format!("{ALL}?all-projects=true")).await, everywhere);
    let names = async |query: &str| {
        let all = get(second, &format!("{ALL}?all-projects=true&{query}")).await;
        let all = all.as_array().cloned().expect("a list");
        all.into_iter().map(|shown| (shown["name"].clone(), shown["state"]["pid"].clone())).collect::<Vec<_>>()
    };
    assert_eq!(names("recursion=1&filter=status%20eq%20stopped").await, [(json!("c2"), Value::Null)]);
    assert_eq!(names("recursion=2&filter=name%20eq%20c1").await, [(json!("c1"), json!(4242))]);
    let wrong = status(&second.client, Method::GET, &format!("{ALL}?filter=name%20is%20c1"), Value::Null).await;
    assert_eq!(wrong.0, 400, "{wrong:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_protected_is_not_deleted_and_what_is_ephemeral_goes_when_it_stops() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;
    for (name, ephemeral, protected) in [("c1", true, "false"), ("c2", false, "true")] {
        let mut asked = plain(name);
        asked["ephemeral"] = json!(ephemeral);
        asked["config"] = json!({"security.protection.delete": protected});
        done(&machine, Method::POST, ALL, asked).await.expect("made");
    }
    let protected = format!("{ALL}/c2");
    let refused = done(&machine, Method::DELETE, &protected, Value::Null).await.expect_err("protected");
    assert!(refused.to_string().starts_with("Instance is protected"), "{refused}");
    let free = json!({"config": {"security.protection.delete": ""}});
    assert_eq!(status(&machine.client, Method::PATCH, &protected, free).await.0, 200);
    done(&machine, Method::DELETE, &protected, Value::Null).await.expect("deleted");
    power(&machine, "c1", "start").await.expect("started");
    power(&machine, "c1", "stop").await.expect("stopped");
    assert_eq!(get(&machine, ALL).await, json!([]));
}

#[tokio::test(flavor = "multi_thread")]
async fn snapshots_are_made_restored_renamed_and_deleted_through_any_member() {
    let [first, second, third] = with_one().await;
    let (one, all) = (format!("{ALL}/c1"), format!("{ALL}/c1/snapshots"));
    for (name, expires_at) in [("", Value::Null), ("s1", json!("2100-01-01T00:00:00Z"))] {
        let asked = json!({"name": name, "stateful": false, "expires_at": expires_at});
        let made = done(&first, Method::POST, &all, asked).await.expect("made");
        assert_eq!(made.description, "Snapshotting instance");
    }
    assert_eq!(get(&second, &all).await, json!([format!("{all}/snap0"), format!("{all}/s1")]));
    let shown = get(&third, &format!("{all}/s1")).await;
    assert_eq!((&shown["name"], &shown["expires_at"]), (&json!("s1"), &json!("2100-01-01T00:00:00Z")));

    let change = json!({"config": {"user.owner": "me"}});
    assert_eq!(status(&second.client, Method::PATCH, &one, change).await, (200, String::new()));
    let asked = json!({"restore": "c1/s1", "stateful": false, "config": null, "devices": null, "profiles": null});
    let restored = done(&second, Method::PUT, &one, asked).await.expect("restored");
    assert_eq!(restored.description, "Restoring snapshot");
    let back = get(&third, &format!("{one}?recursion=1")).await;
    assert_eq!((&back["config"]["user.owner"], &back["status"]), (&Value::Null, &json!("Running")));
    assert_eq!(back["snapshots"].as_array().map(Vec::len), Some(2));

    done(&third, Method::PUT, &format!("{all}/s1"), json!({"expires_at": "0001-01-01T00:00:00Z"})).await.expect("kept");
    done(&first, Method::POST, &format!("{all}/s1"), json!({"name": "s2"})).await.expect("renamed");
    done(&second, Method::DELETE, &format!("{all}/snap0"), Value::Null).await.expect("deleted");
    let left = get(&first, &format!("{all}?recursion=1")).await;
    assert_eq!((&left[0]["name"], &left[0]["expires_at"]), (&json!("s2"), &json!("0001-01-01T00:00:00Z")));
    let gone = status(&second.client, Method::GET, &format!("{all}/snap0"), Value::Null).await;
    assert_eq!((gone, left.as_array().map(Vec::len)), ((404, "Instance snapshot not found".to_owned()), Some(1)));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_and_its_snapshots_are_copied_on_their_member() {
    let [first, second, _third] = with_one().await;
    power(&first, "c1", "stop").await.expect("stopped");
    done(&first, Method::POST, &format!("{ALL}/c1/snapshots"), json!({"name": "s1"})).await.expect("a snapshot");
    let copy = async |name: &str, source: Value| {
        let mut asked = json!({"type": "copy"});
        asked.as_object_mut().expect("an object").extend(source.as_object().cloned().expect("an object"));
        done(&second, Method::POST, ALL, json!({"name": name, "type": "container", "source": asked})).await
    };
    for (name, source, snapshots) in [
        ("c2", json!({"source": "c1"}), 1),
        ("c3", json!({"source": "c1", "instance_only": true}), 0),
        ("c4", json!({"source": "c1/s1"}), 0),
    ] {
        copy(name, source).await.unwrap_or_else(|error| panic!("{name}: {error}"));
        let shown = get(&first, &format!("{ALL}/{name}?recursion=1")).await;
        assert_eq!((&shown["status"], &shown["location"]), (&json!("Stopped"), &json!("node3")), "{name}");
        assert_eq!(shown["snapshots"].as_array().map(Vec::len), Some(snapshots), "{name}");
    }
    let asked = json!({"name": "c5", "source": {"type": "copy", "source": "c1", "project": "shop"}});
    assert_eq!(status(&second.client, Method::POST, ALL, asked).await.0, 404, "there is no such project");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_instance_gets_another_name_and_keeps_its_addresses_and_snapshots() {
    let [first, second, third] = with_one().await;
    done(&first, Method::POST, &format!("{ALL}/c1/snapshots"), json!({"name": "s1"})).await.expect("a snapshot");
    let runs = status(&second.client, Method::POST, &format!("{ALL}/c1"), json!({"name": "c2"})).await;
    assert_eq!(runs, (400, "Renaming of running instance not allowed".to_owned()));
    power(&first, "c1", "stop").await.expect("stopped");
    done(&second, Method::POST, &format!("{ALL}/c1"), json!({"name": "c2"})).await.expect("renamed");
    assert_eq!(get(&third, ALL).await, json!([format!("{ALL}/c2")]));
    let shown = get(&first, &format!("{ALL}/c2?recursion=1")).await;
    assert_eq!((&shown["status"], &shown["location"]), (&json!("Stopped"), &json!("node3")));
    assert_eq!(shown["snapshots"][0]["name"], "s1");
    power(&second, "c2", "start").await.expect("started");
    done(&first, Method::POST, &format!("{ALL}?target=node3"), plain("c1")).await.expect("the old name is free");
}

/// Runs a program in `c1`, whose client connects to these streams.
async fn run<const N: usize>(machine: &Machine, program: Value, names: [&str; N]) -> (Operation, [Socket; N]) {
    let mut asked = json!({"wait-for-websocket": true});
    asked.as_object_mut().expect("an object").extend(program.as_object().cloned().expect("an object"));
    let operation: Operation = machine.client.post(&format!("{ALL}/c1/exec"), &asked).await.expect("an operation");
    let streams = connected(machine, &operation, names).await;
    (operation, streams)
}

async fn connected<const N: usize>(machine: &Machine, operation: &Operation, names: [&str; N]) -> [Socket; N] {
    let mut streams = Vec::new();
    for name in names {
        streams.push(machine.client.websocket(&path_of(operation, name)).await.expect(name));
    }
    streams.try_into().unwrap_or_else(|_| panic!("as many streams as names"))
}

/// What a program says until its stream ends.
async fn said(stream: &mut Socket) -> String {
    let mut all = Vec::new();
    while let Some(Ok(message)) = stream.next().await {
        match message {
            SocketMessage::Binary(bytes) => all.extend_from_slice(&bytes),
            SocketMessage::Text(_) | SocketMessage::Close(_) => break,
            SocketMessage::Ping(_) | SocketMessage::Pong(_) | SocketMessage::Frame(_) => {}
        }
    }
    String::from_utf8(all).expect("text")
}

/// The end of an operation.
async fn result(machine: &Machine, operation: &Operation) -> Value {
    let ended = machine.client.wait(&format!("/1.0/operations/{}", operation.id)).await.expect("its end");
    json!(ended.metadata)
}

#[tokio::test(flavor = "multi_thread")]
async fn programs_are_fed_signalled_and_answered_through_another_member() {
    let [first, second, _third] = with_one().await;
    let (operation, [mut input, mut output, mut errors, _control]) =
        run(&first, json!({"command": ["cat"]}), ["0", "1", "2", "control"]).await;
    input.send(SocketMessage::binary("hello")).await.expect("sent");
    input.send(SocketMessage::text("")).await.expect("sent");
    assert_eq!((said(&mut output).await.as_str(), said(&mut errors).await.as_str()), ("hello", ""));
    assert_eq!(result(&second, &operation).await, json!({"return": 0}));

    let (operation, [_data, mut control]) =
        run(&second, json!({"command": ["sleep"], "interactive": true}), ["0", "control"]).await;
    for message in [
        json!({"command": "window-resize", "args": {"width": "100", "height": "30"}, "signal": 0}),
        json!({"command": "signal", "args": null, "signal": 15}),
    ] {
        control.send(SocketMessage::text(message.to_string())).await.expect("sent");
    }
    assert_eq!(result(&first, &operation).await, json!({"return": 143}));

    let (operation, streams) = run(&first, json!({"command": ["sleep"]}), ["0", "1", "2", "control"]).await;
    drop(streams);
    assert_eq!(result(&first, &operation).await, json!({"return": 137}), "it ends with its client");
}

#[tokio::test(flavor = "multi_thread")]
async fn programs_without_a_client_are_recorded_with_their_user_and_directory() {
    let [first, second, _third] = with_one().await;
    let exec = format!("{ALL}/c1/exec");
    for (program, expected) in [
        (json!({"command": ["id"], "user": 7, "group": 8}), "uid=7 gid=8\n"),
        (json!({"command": ["pwd"], "cwd": "/srv"}), "/srv\n"),
    ] {
        let mut asked = program;
        asked["record-output"] = json!(true);
        let ended = done(&first, Method::POST, &exec, asked).await.expect("its end");
        let metadata = ended.metadata.expect("metadata");
        assert_eq!(metadata["return"], 0);
        let path = metadata["output"]["1"].as_str().expect("a path");
        assert!(get(&first, &format!("{ALL}/c1/logs")).await.as_array().expect("a list").contains(&json!(path)));
        let log = second.client.send(Method::GET, path, Bytes::new()).await.expect("a log");
        assert_eq!(log.body, expected);
    }
    let missing = done(&first, Method::POST, &exec, json!({"command": ["nonsense"]})).await.expect_err("refused");
    assert_eq!(missing.to_string(), "Command not found");
    power(&first, "c1", "stop").await.expect("stopped");
    let stopped = status(&first.client, Method::POST, &exec, json!({"command": ["true"]})).await;
    assert_eq!(stopped, (400, "Instance is not running".to_owned()));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_console_is_used_and_what_it_has_shown_is_kept() {
    let [first, _second, _third] = with_one().await;
    let console = format!("{ALL}/c1/console");
    let asked = json!({"width": 80, "height": 24, "type": "console"});
    let operation: Operation = first.client.post(&console, &asked).await.expect("an operation");
    let [mut data, control] = connected(&first, &operation, ["0", "control"]).await;
    data.send(SocketMessage::binary("root\n")).await.expect("sent");
    let back = data.next().await.expect("an answer").expect("an answer");
    assert_eq!(back.into_data(), "root\n");
    drop((data, control));
    result(&first, &operation).await;
    let shown = first.client.send(Method::GET, &console, Bytes::new()).await.expect("a log");
    assert_eq!(shown.body, "c1 has started\r\n");
    assert_eq!(status(&first.client, Method::DELETE, &console, Value::Null).await.0, 200);
    assert_eq!(first.client.send(Method::GET, &console, Bytes::new()).await.expect("a log").body, "");
}

/// Writes a file of `c1` with these headers.
async fn push(machine: &Machine, path: &str, headers: &[(&str, &str)], content: &'static str) {
    let mut request = Request::post(format!("{ALL}/c1/files?path={path}"));
    for (name, value) in headers {
        request = request.header(*name, *value);
    }
    let request = request.body(body(Bytes::from_static(content.as_bytes()))).expect("a request");
    machine.client.upload(request).await.expect(path);
}

#[tokio::test(flavor = "multi_thread")]
async fn files_directories_and_links_are_written_read_and_deleted() {
    let [first, second, _third] = with_one().await;
    push(&first, "/srv", &[("x-lxd-type", "directory"), ("x-lxd-mode", "0750")], "").await;
    let owned = [("x-lxd-type", "file"), ("x-lxd-uid", "7"), ("x-lxd-gid", "8"), ("x-lxd-mode", "0600")];
    push(&first, "/srv/notes", &owned, "one\n").await;
    push(&second, "/srv/notes", &[("x-lxd-type", "file"), ("x-lxd-write", "append")], "two\n").await;
    push(&first, "/srv/link", &[("x-lxd-type", "symlink")], "notes").await;
    let read = async |path: &str| {
        let path = format!("{ALL}/c1/files?path={path}");
        let answer = second.client.send(Method::GET, &path, Bytes::new()).await.expect("a file");
        let told =
            ["type", "uid", "gid", "mode"].map(|name| answer.header(&format!("x-lxd-{name}")).map(str::to_owned));
        (told.map(Option::unwrap_or_default).join(" "), answer)
    };
    let (told, file) = read("/srv/notes").await;
    assert_eq!((told.as_str(), &file.body[..]), ("file 7 8 0600", b"one\ntwo\n".as_slice()));
    let (told, link) = read("srv/link").await;
    assert!(told.starts_with("symlink ") && link.body == "notes", "{told}");
    let (told, directory) = read("/srv").await;
    assert_eq!(told, "directory 0 0 0750");
    assert_eq!(directory.metadata::<Vec<String>>().expect("names"), ["link", "notes"]);

    let path = |path: &str| format!("{ALL}/c1/files?path={path}");
    let full = status(&first.client, Method::DELETE, &path("/srv"), Value::Null).await;
    assert_eq!(full.0, 400, "{full:?}");
    for file in ["/srv/link", "/srv/notes", "/srv"] {
        assert_eq!(status(&first.client, Method::DELETE, &path(file), Value::Null).await, (200, String::new()));
    }
    assert_eq!(status(&second.client, Method::GET, &path("/srv"), Value::Null).await.0, 404);
}
