//! A long step on one member, and its effect on everything else.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::sync::watch;

use super::three;
use seedbed_api::RunningStep;
use seedbed_client::Client;
use seedbed_fake::Faults;
use seedbed_host::StepContext;
use seedbed_model::Key;

/// Creates a pool on all members, and returns how long that took.
async fn make(client: &Client, name: &str) -> Duration {
    let (begun, pool) = (Instant::now(), json!({"name": name, "driver": "dir"}));
    for member in ["node1", "node2", "node3"] {
        client.post::<Value>(&format!("/1.0/storage-pools?target={member}"), &pool).await.expect("defined");
    }
    client.post::<Value>("/1.0/storage-pools", &pool).await.expect("created");
    begun.elapsed()
}

async fn median(client: &Client, name: &str) -> Duration {
    let mut took = Vec::new();
    for number in 0..7 {
        took.push(make(client, &format!("{name}{number}")).await);
    }
    took.sort();
    took[took.len() / 2]
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_step_on_one_member_delays_nothing_that_does_not_need_it() {
    let machines = three().await;
    let client = &machines[0].client;
    let usual = median(client, "before").await;
    // Longer than everything else together, however busy this machine is.
    let delay = usual * 40 + Duration::from_secs(1);
    let delay_ms = u64::try_from(delay.as_millis()).expect("it is short");
    let slow_at = json!({"storage.make slow": delay_ms}).to_string();
    std::fs::write(machines[1].dir.path().join(Faults::SLOW_FILE), slow_at).expect("a file");
    let slow = make(client, "slow");
    let others = async {
        // By then the slow pool is being created.
        tokio::time::sleep(usual * 3).await;
        (median(client, "during").await, Instant::now())
    };
    let begun = Instant::now();
    let (slow, (during, ended)) = tokio::join!(slow, others);
    println!("a pool takes {usual:?}, and {during:?} while another one takes {slow:?}");
    assert!(slow >= delay && ended - begun < delay, "the slow one did not take long: {slow:?}");
    assert!(during < usual * 5 + Duration::from_millis(250), "{usual:?} before, {during:?} beside the slow one");
}

#[tokio::test(flavor = "multi_thread")]
async fn any_member_tells_how_far_the_long_steps_of_all_are() {
    let [first, second, _third] = three().await;
    let key = Key::new("guest", "g");
    let (_cancel, cancelled) = watch::channel(false);
    let context = StepContext::new(key.clone(), second.daemon.server().steps.clone(), cancelled);
    context.report("unpacking", 1, Some(2));
    let expected = RunningStep { member: "node2".into(), key, text: "unpacking".to_owned(), done: 1, total: Some(2) };
    for machine in [&first, &second] {
        assert_eq!(machine.client.steps().await.expect("steps"), std::slice::from_ref(&expected));
    }
    drop(context);
    assert!(first.client.steps().await.expect("steps").is_empty());
}
