//! Operations: every member can show, cancel and connect to the operations of all members.

use std::time::Duration;

use futures_util::{SinkExt as _, StreamExt as _};
use hyper::Method;
use serde_json::{Map, Value, json};

use super::lxd_api::status;
use super::{Machine, three};
use seedbed_api::{Operation, OperationStatus, SocketMessage};
use seedbed_service::operations::Subject;
use seedbed_service::operations::handle::Cancel;

/// An operation that returns what it is sent, as `exec` would, and counts it.
fn echo(machine: &Machine) -> Operation {
    let server = machine.daemon.server();
    let subject = Subject { cancel: Cancel::AtOnce, ..server.subject("Executing command") };
    let operation = server.operations.connect(subject, &["0", "control"], async |handle, mut clients| {
        let (_control, mut data) = (clients.take("control").await?, clients.take("0").await?);
        let mut total = 0;
        while let Some(Ok(SocketMessage::Binary(bytes))) = data.next().await {
            total += bytes.len();
            handle.show("received", total);
            data.send(SocketMessage::Binary(bytes)).await.expect("a client");
        }
        Ok(Map::from_iter([("return".to_owned(), json!(0))]))
    });
    operation.expect("an operation")
}

/// The path of a websocket of an operation.
pub(super) fn path_of(operation: &Operation, name: &str) -> String {
    let secret = &operation.metadata.as_ref().expect("secrets")["fds"][name];
    format!("/1.0/operations/{}/websocket?secret={}", operation.id, secret.as_str().expect("a secret"))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_websocket_of_one_member_is_reached_through_another() {
    let [first, second, _third] = three().await;
    let operation = echo(&second);
    let shown = format!("/1.0/operations/{}", operation.id);
    let known: Operation = first.client.get(&shown).await.expect("shown");
    assert_eq!((known.location.as_str(), known.metadata), ("node2", None), "secrets are the caller's");
    let wrong = first.client.websocket(&format!("{shown}/websocket?secret=0")).await;
    assert_eq!(wrong.err().and_then(|error| error.status()), Some(403));
    let _control = first.client.websocket(&path_of(&operation, "control")).await.expect("connected");
    let mut data = first.client.websocket(&path_of(&operation, "0")).await.expect("connected");
    for size in [1, 1 << 20] {
        data.send(SocketMessage::Binary(vec![7; size].into())).await.expect("sent");
        let back = data.next().await.expect("an answer").expect("an answer");
        assert_eq!(back.len(), size);
    }
    data.send(SocketMessage::text("")).await.expect("sent");
    let ended: Operation = first.client.get(&format!("{shown}/wait?timeout=60")).await.expect("its end");
    assert_eq!(ended.status_code, OperationStatus::Success, "{ended:?}");
    assert_eq!(json!(ended.metadata), json!({"received": (1 << 20) + 1, "return": 0}));
}

#[tokio::test(flavor = "multi_thread")]
async fn work_is_listed_and_ended_through_any_member() {
    let [first, second, third] = three().await;
    let server = second.daemon.server();
    let subject = Subject { cancel: Cancel::AtOnce, ..server.subject("Creating instance") };
    let operation = server.operations.start(subject, async |_| {
        tokio::time::sleep(Duration::from_secs(3600)).await;
        Ok(Map::new())
    });
    let path = format!("/1.0/operations/{}", operation.id);
    for machine in [&first, &second, &third] {
        let all: Value = machine.client.get("/1.0/operations?recursion=1").await.expect("operations");
        assert_eq!((&all["running"][0]["id"], &all["running"][0]["location"]), (&json!(operation.id), &json!("node2")));
        let paths: Value = machine.client.get("/1.0/operations").await.expect("operations");
        assert_eq!(paths["running"], json!([path]));
    }
    assert_eq!(status(&third.client, Method::DELETE, &path, Value::Null).await.0, 200);
    let ended: Operation = first.client.get(&format!("{path}/wait?timeout=60")).await.expect("its end");
    assert_eq!(ended.status_code, OperationStatus::Cancelled);
    let (code, text) = status(&third.client, Method::DELETE, &path, Value::Null).await;
    assert_eq!((code, text.as_str()), (400, "Only running operations can be cancelled"));
    second.daemon.stop().await;
    assert_eq!(status(&first.client, Method::GET, &path, Value::Null).await.0, 503, "its member is away");
}
