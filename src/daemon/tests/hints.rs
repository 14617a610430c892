//! The commands in the daemon's messages are written for the client that has asked.

use serde_json::{Value, json};

use super::Machine;
use seedbed_api::paths;
use seedbed_model::{HintReader, ServerOptions};

/// The refusals of a read and of a write. A write runs in a task of its own.
async fn refusals(machine: &Machine) -> [String; 2] {
    let read = machine.client.get::<Value>(&format!("{}/999999", paths::HISTORY)).await;
    let write = machine.client.post::<Value>(paths::BACKUP_CHECK, &json!({"from": "see: seedbed list"})).await;
    [read, write].map(|answer| answer.expect_err("there is no such object").to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refusal_has_the_program_and_the_remote_of_its_client_only() {
    let machine = Machine::start().await;
    machine.bootstrap("node1").await;

    let reader = HintReader { is_lite: true, server: Some(ServerOptions::named("my prod")) };
    let [read, write] = reader.within(refusals(&machine)).await;
    assert!(read.ends_with(": seedbed-lite history --remote 'my prod'"), "{read}");
    let expected = "`see: seedbed list`; to see all: seedbed backup target list --remote 'my prod'";
    assert!(write.ends_with(expected), "{write}");

    let [read, write] = refusals(&machine).await;
    assert!(read.ends_with(": seedbed history"), "{read}");
    assert!(write.ends_with("to see all: seedbed backup target list"), "{write}");
}
