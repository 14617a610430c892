//! Long steps delay only what needs them, report their progress, and end when they are no longer wanted.

use std::time::Duration;

use serde_json::json;

use super::bench::Bench;
use super::guest;
use crate::Trigger;
use seedbed_host::StepProgress;
use seedbed_model::{Change, Key, PlacementPolicy};

const FIVE_MINUTES: Duration = Duration::from_secs(300);

fn pool(name: &str) -> Key {
    Key::new("storage-pool", name)
}

fn guest(name: &str) -> Key {
    Key::new(guest::GUEST, name)
}

#[tokio::test(start_paused = true)]
async fn a_step_of_five_minutes_delays_nothing_that_does_not_need_it() {
    let mut bench = Bench::new();
    bench.machine.faults.slow("storage.make", "slow", FIVE_MINUTES);
    let mut quick = Vec::new();
    bench.put(&pool("slow"), PlacementPolicy::Everywhere, &json!({"driver": "dir"}));
    for n in 0..30 {
        quick.extend([pool(&format!("p{n}")), Key::new("network", &format!("br{n}"))]);
    }
    for key in &quick {
        let config = json!({"ipv4.address": "none", "ipv6.address": "none"});
        let spec = if key.kind.as_str() == "network" { json!({"config": config}) } else { json!({"driver": "dir"}) };
        bench.put(key, PlacementPolicy::Everywhere, &spec);
    }
    bench.put(&guest("on-slow"), PlacementPolicy::Everywhere, &json!({"pool": "slow"}));
    bench.put(&guest("on-quick"), PlacementPolicy::Everywhere, &json!({"pool": "p1"}));
    quick.push(guest("on-quick"));
    bench.settle().await;
    let late: Vec<_> = quick.iter().filter(|key| bench.converged[key] > Duration::from_millis(100)).collect();
    assert!(late.is_empty(), "they waited for a pool that they do not need: {late:?}");
    assert!(bench.converged[&pool("slow")] >= FIVE_MINUTES);
    assert!(bench.converged[&guest("on-slow")] >= FIVE_MINUTES, "it needs the pool");
}

#[tokio::test(start_paused = true)]
async fn an_object_that_is_added_during_a_long_step_does_not_wait_for_it() {
    let mut bench = Bench::new();
    bench.machine.faults.slow("storage.make", "slow", FIVE_MINUTES);
    bench.put(&pool("slow"), PlacementPolicy::Everywhere, &json!({"driver": "dir"}));
    bench.sync(Trigger::Resync);
    bench.work(Duration::from_secs(60)).await;
    bench.put(&pool("later"), PlacementPolicy::Everywhere, &json!({"driver": "dir"}));
    // An update of an object at work is made after the running attempt, never beside it.
    bench.put(&pool("slow"), PlacementPolicy::Everywhere, &json!({"driver": "dir", "description": "new"}));
    bench.settle().await;
    let minute = Duration::from_secs(60);
    assert!((minute..minute * 2).contains(&bench.converged[&pool("later")]), "{:?}", bench.converged);
    let done = bench.converged[&pool("slow")];
    assert!(done >= FIVE_MINUTES && done < FIVE_MINUTES * 2, "it was made once: {done:?}");
}

#[tokio::test(start_paused = true)]
async fn a_long_step_says_how_far_it_is_and_is_cancelled_when_its_object_changes_or_goes() {
    let mut bench = Bench::new();
    let key = guest("cancelled");
    bench.put(&key, PlacementPolicy::Everywhere, &json!({"seconds": 300}));
    bench.sync(Trigger::Change);
    bench.work(Duration::from_millis(100_500)).await;
    let progress = StepProgress { text: "unpacking".to_owned(), done: 100, total: Some(300) };
    assert_eq!(bench.under_way.borrow().get(&key), Some(&progress));
    bench.put(&key, PlacementPolicy::Everywhere, &json!({"seconds": 10}));
    bench.settle().await;
    let done = bench.converged[&key];
    assert!(done > Duration::from_secs(110) && done < Duration::from_secs(112), "{done:?}");
    assert!(bench.under_way.borrow().is_empty());
    bench.put(&Key::new("profile", "other"), PlacementPolicy::Record, &json!({"description": "other"}));
    bench.put(&key, PlacementPolicy::Everywhere, &json!({"seconds": 300, "profile": "other"}));
    bench.sync(Trigger::Change);
    assert_eq!(bench.work(Duration::from_secs(1)).await, []);
    bench.write(Change::Delete { key: key.clone() });
    bench.settle().await;
    assert!(bench.store.state.get(&key).is_none() && guest::seen("cancelled").is_none());
}

#[tokio::test(start_paused = true)]
async fn a_resync_while_an_object_is_created_is_followed_by_another_attempt_at_it() {
    let mut bench = Bench::new();
    let key = guest("looked-after");
    bench.put(&key, PlacementPolicy::Everywhere, &json!({"seconds": 300}));
    bench.sync(Trigger::Change);
    bench.work(Duration::from_secs(60)).await;
    // The host has lost something, perhaps of this object.
    bench.sync(Trigger::Resync);
    bench.put(&pool("other"), PlacementPolicy::Everywhere, &json!({"driver": "dir"}));
    bench.settle().await;
    let tally = bench.controller.take_tally();
    let attempts = tally.attempts().filter(|(kind, _, _)| kind.as_str() == guest::GUEST);
    assert_eq!(attempts.map(|(_, _, timing)| timing.count).sum::<u64>(), 2, "it was made, and looked at again");
}
