//! Events: a client gets every event once, whichever member it subscribes to.

use std::cell::Cell;
use std::time::Duration;

use futures_util::StreamExt as _;
use serde_json::{Map, Value, json};
use tokio::time::timeout;

use super::{Machine, three};
use seedbed_api::{Event, Lifecycle, Socket, SocketMessage};
use seedbed_client::Force;
use seedbed_model::MemberName;

async fn listen(machine: &Machine) -> Socket {
    machine.client.websocket("/1.0/events?all-projects=1").await.expect("events")
}

async fn next(socket: &mut Socket) -> Event {
    loop {
        match timeout(Duration::from_secs(60), socket.next()).await.expect("an event").expect("an event") {
            Ok(SocketMessage::Text(text)) => return serde_json::from_str(&text).expect("an event"),
            other => assert!(other.is_ok(), "{other:?}"),
        }
    }
}

/// The next lifecycle events of this kind of object as (action, source), up to the one with this action.
async fn until(socket: &mut Socket, action: &str) -> Vec<(String, String)> {
    let (kind, _) = action.rsplit_once('-').expect("a kind");
    let mut told = Vec::new();
    while told.last().is_none_or(|(last, _)| last != action) {
        let event = next(socket).await;
        if event.kind == "lifecycle" {
            let lifecycle: Lifecycle = serde_json::from_value(event.metadata).expect("a lifecycle event");
            told.extend(Some((lifecycle.action, lifecycle.source)).filter(|(action, _)| action.starts_with(kind)));
        }
    }
    told
}

/// Starts an operation on this member, and waits for its end.
async fn work(machine: &Machine, description: &'static str) {
    let server = machine.daemon.server();
    let begun = server.operations.start(server.subject(description), async |_| Ok(Map::new()));
    let mut operation = server.operations.find(&begun.id).expect("an operation");
    operation.wait_for(|operation| operation.status_code.is_final()).await.expect("it ends");
}

/// Returns when the listener gets events of this member.
async fn wait_heard(socket: &mut Socket, machine: &Machine) {
    let heard = async { while next(socket).await.metadata["description"] != "Calling" {} };
    tokio::pin!(heard);
    for _ in 0..1200 {
        work(machine, "Calling").await;
        if timeout(Duration::from_millis(50), &mut heard).await.is_ok() {
            return;
        }
    }
    panic!("nothing is heard of that member");
}

#[tokio::test(flavor = "multi_thread")]
async fn operations_of_every_member_are_heard_once_on_any() {
    let [first, second, third] = three().await;
    let mut sockets = [listen(&first).await, listen(&third).await];
    for socket in &mut sockets {
        wait_heard(socket, &second).await;
    }
    assert_heard_once(&mut sockets, &second).await;
    let away = second.stop().await;
    let second = away.start().await;
    // The other members only connect again a moment later.
    assert_heard_once(&mut sockets, &second).await;
}

/// Does some work on `node2`, of which every listener hears once and in order.
async fn assert_heard_once(sockets: &mut [Socket], second: &Machine) {
    work(second, "Testing").await;
    work(second, "Ending").await;
    for socket in sockets {
        let mut states = Vec::new();
        loop {
            let event = next(socket).await;
            match event.metadata["description"].as_str() {
                Some("Testing") => states.push((event.location, event.metadata["status"].clone())),
                // A member that passed events on twice would have done so by then.
                Some("Ending") if event.metadata["status"] == "Success" => break,
                _ => {}
            }
        }
        let of = |status: &str| ("node2".to_owned(), json!(status));
        assert_eq!(states, [of("Running"), of("Success")]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_was_removed_says_that_it_is_in_no_cluster() {
    let [first, second] = [Machine::start().await, Machine::start().await];
    first.bootstrap("node1").await;
    let section = second.join_section("node2", &first, "sekret");
    second.init(second.join_desired(), section).await.expect("a join");
    first.wait_online(2).await;
    let mut socket = listen(&second).await;
    first.client.remove_member(&MemberName::from("node2"), Force::No).await.expect("removed");
    let heard = until(&mut socket, "cluster-disabled").await;
    assert_eq!(heard.last(), Some(&("cluster-disabled".to_owned(), "/1.0/cluster/node2".to_owned())));
}

#[tokio::test(flavor = "multi_thread")]
async fn every_committed_change_is_told_as_lxd_does_whoever_made_it() {
    let [first, _second, third] = three().await;
    let mut socket = listen(&third).await;
    let of = |action: &str, source: &str| (action.to_owned(), source.to_owned());
    let client = &first.client;
    client.post::<Value>("/1.0/profiles", &json!({"name": "web"})).await.expect("created");
    client.post::<Value>("/1.0/profiles/web", &json!({"name": "www"})).await.expect("renamed");
    client.patch::<Value>("/1.0/profiles/www", &json!({"description": "x"})).await.expect("changed");
    client.delete::<Value>("/1.0/profiles/www").await.expect("deleted");
    assert_eq!(
        until(&mut socket, "profile-deleted").await,
        [
            of("profile-created", "/1.0/profiles/web"),
            of("profile-renamed", "/1.0/profiles/www"),
            of("profile-updated", "/1.0/profiles/www"),
            of("profile-deleted", "/1.0/profiles/www"),
        ]
    );
    for target in ["node1", "node2", "node3"] {
        let path = format!("/1.0/storage-pools?target={target}");
        client.post::<Value>(&path, &json!({"name": "data", "driver": "dir"})).await.expect("defined");
    }
    client.post::<Value>("/1.0/storage-pools", &json!({"name": "data", "driver": "dir"})).await.expect("created");
    assert_eq!(
        until(&mut socket, "storage-pool-created").await,
        [of("storage-pool-created", "/1.0/storage-pools/data")]
    );
    client.post::<Value>("/1.0/seedbed/apply", &json!({"yaml": "profiles: [{name: applied}]"})).await.expect("applied");
    assert_eq!(until(&mut socket, "profile-created").await, [of("profile-created", "/1.0/profiles/applied")]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_gets_the_changes_since_it_came_and_none_of_a_time_without_listeners() {
    let [first, _second, _third] = three().await;
    let create = async |name: &str| first.client.post::<Value>("/1.0/profiles", &json!({"name": name})).await;
    for round in 0..3 {
        create(&format!("before{round}")).await.expect("created");
        let mut socket = listen(&first).await;
        create(&format!("after{round}")).await.expect("created");
        let expected = ("profile-created".to_owned(), format!("/1.0/profiles/after{round}"));
        assert_eq!(until(&mut socket, "profile-created").await, [expected]);
        leave(socket, &first).await;
    }
}

/// Closes the socket of the only listener, and waits until the member has none.
async fn leave(socket: Socket, machine: &Machine) {
    drop(socket);
    let has_left = async {
        while machine.daemon.server().events.has_subscribers() {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(Duration::from_secs(60), has_left).await.expect("the listener is gone");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_listener_that_comes_amid_changes_misses_no_later_one() {
    let machine = Machine::start().await;
    let begun = Cell::new(0);
    let write = async {
        loop {
            let profile = json!({"name": format!("p{}", begun.replace(begun.get() + 1))});
            machine.client.post::<Value>("/1.0/profiles", &profile).await.expect("a profile");
        }
    };
    let come_and_go = async {
        for _ in 0..20 {
            let mut socket = listen(&machine).await;
            let first = begun.get();
            let mut heard = Vec::new();
            while heard.len() < 3 {
                let (_, source) = until(&mut socket, "profile-created").await.remove(0);
                let number: u32 = source.trim_start_matches("/1.0/profiles/p").parse().expect("a number");
                heard.extend((number >= first).then_some(number));
            }
            assert_eq!(heard, [first, first + 1, first + 2]);
            leave(socket, &machine).await;
        }
    };
    tokio::select! {
        () = write => {}
        () = come_and_go => {}
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_listener_hears_of_its_project_and_of_the_types_that_it_wants() {
    let machine = Machine::start().await;
    let client = &machine.client;
    for refused in ["?type=gossip", "?all-projects=1&project=shop"] {
        let refused = client.websocket(&format!("/1.0/events{refused}")).await.expect_err("refused");
        assert_eq!(refused.status(), Some(400), "{refused}");
    }
    client.post::<Value>("/1.0/projects", &json!({"name": "shop"})).await.expect("created");
    // Events come a moment after their entries, and in order. Those of the project must have passed.
    let mut all = listen(&machine).await;
    client.post::<Value>("/1.0/profiles", &json!({"name": "mark"})).await.expect("created");
    client.delete::<Value>("/1.0/profiles/mark").await.expect("deleted");
    until(&mut all, "profile-deleted").await;
    let mut shop = client.websocket("/1.0/events?type=lifecycle&project=shop").await.expect("events");
    let mut default = client.websocket("/1.0/events?type=operation").await.expect("events");
    client.post::<Value>("/1.0/profiles", &json!({"name": "web"})).await.expect("created");
    client.post::<Value>("/1.0/profiles?project=shop", &json!({"name": "web"})).await.expect("created");
    work(&machine, "Testing").await;
    let heard = next(&mut shop).await;
    assert_eq!((heard.project.as_str(), &heard.metadata["source"]), ("shop", &json!("/1.0/profiles/web?project=shop")));
    assert_eq!(next(&mut default).await.metadata["description"], "Testing");
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_changes_are_told_once_each() {
    let machine = Machine::start().await;
    let mut socket = listen(&machine).await;
    let client = &machine.client;
    let write = |writer: usize| async move {
        for number in 0..25 {
            let profile = json!({"name": format!("p{writer}-{number}")});
            client.post::<Value>("/1.0/profiles", &profile).await.expect("a profile");
        }
    };
    futures_util::future::join_all((0..8).map(write)).await;
    client.delete::<Value>("/1.0/profiles/p0-0").await.expect("deleted");
    assert_eq!(until(&mut socket, "profile-deleted").await.len(), 8 * 25 + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_client_of_a_member_in_a_large_cluster_misses_nothing() {
    let mut machines = Vec::from(three().await);
    for number in 4..=10 {
        let next = Machine::start().await;
        let section = next.join_section(&format!("node{number}"), &machines[0], "sekret");
        next.init(next.join_desired(), section).await.expect("a join");
        machines.push(next);
    }
    // It has never had a reason to subscribe to the others.
    let mut sockets = [listen(&machines[9]).await];
    assert_heard_once(&mut sockets, &machines[1]).await;
}
