//! The members hear each other, however busy the threads for clients are.

use std::sync::{Arc, Barrier};
use std::time::{Duration, Instant};

use tokio::runtime::{Builder, Runtime};

use super::{Machine, clustered};
use seedbed_store::Timing;

const THREADS: usize = 2;
/// Longer than several elections.
const BLOCKED: Duration = Duration::from_secs(4);

/// A machine with threads of its own for clients.
async fn with_own_runtime() -> (Runtime, Machine) {
    let runtime = Builder::new_multi_thread().worker_threads(THREADS).enable_all().build().expect("a runtime");
    let machine = runtime.spawn(Machine::start()).await.expect("a machine");
    (runtime, machine)
}

/// Blocks all threads of a runtime; returns when the last one is blocked.
fn block(runtime: &Runtime) {
    let all = Arc::new(Barrier::new(THREADS + 1));
    for _ in 0..THREADS {
        let all = Arc::clone(&all);
        runtime.spawn(async move {
            all.wait();
            std::thread::sleep(BLOCKED);
        });
    }
    all.wait();
}

fn leads(machine: &Machine) -> bool {
    machine.daemon.server().replica.store().leadership().borrow().is_me
}

fn term(machine: &Machine) -> u64 {
    machine.daemon.server().replica.store().leadership().borrow().term.0
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_whose_threads_are_all_at_work_for_clients_goes_on_to_lead() {
    assert!(Duration::from_millis(Timing::default().election_ms_max * 4) < BLOCKED, "it would lose the lead");
    let (runtime, first) = with_own_runtime().await;
    let machines = clustered([first, Machine::start().await, Machine::start().await]).await;
    machines[1].wait_online(3).await;
    assert!(leads(&machines[0]), "who has formed the cluster leads");
    let before = term(&machines[0]);
    block(&runtime);
    let begun = Instant::now();
    while begun.elapsed() < BLOCKED {
        tokio::time::sleep(Duration::from_millis(100)).await;
        assert!(machines.iter().all(|machine| term(machine) == before), "after {:?}", begun.elapsed());
        assert!(machines[1].daemon.server().replica.outdated().is_none(), "it does not hear the leader");
    }
    assert!(leads(&machines[0]));
    end(machines, runtime).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_whose_threads_are_all_at_work_for_clients_confirms_what_is_written() {
    let (runtime, second) = with_own_runtime().await;
    let [first, second, third] = clustered([Machine::start().await, second, Machine::start().await]).await;
    first.wait_online(3).await;
    let third = third.stop().await;
    block(&runtime);
    let begun = Instant::now();
    first.daemon.server().replica.store().read_index().await.expect("most voters answer");
    let put = serde_json::json!({"name": "written"});
    first.client.post::<serde_json::Value>("/1.0/profiles", &put).await.expect("it is written");
    assert!(begun.elapsed() < BLOCKED / 2, "after {:?}", begun.elapsed());
    let third = third.start().await;
    end([first, second, third], runtime).await;
}

async fn end(machines: [Machine; 3], runtime: Runtime) {
    for machine in machines {
        machine.stop().await;
    }
    runtime.shutdown_background();
}
