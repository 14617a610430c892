//! The learners of a large cluster.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::kit::{Cluster, peer};
use seedbed_model::{Level, MemberId, millis};

#[tokio::test(flavor = "multi_thread")]
async fn a_learner_that_answers_late_is_heard_and_one_that_is_cut_off_is_not() {
    let mut cluster = Cluster::alone().await;
    for id in 2..=4 {
        cluster.start(id).await;
        cluster.store(1).add_learner(peer(id), Level::NEWEST).await.expect("it follows");
    }
    cluster.net.delay(2, Duration::from_millis(3 * cluster.timing.heartbeat_ms));
    cluster.net.cut(3, true);
    // Appends have a longer time limit than heartbeats, and must be over.
    sleep(Duration::from_secs(1)).await;
    let begun = Instant::now();
    let was_heard = |id: u64| {
        let waited_ms = millis(begun.elapsed());
        cluster.store(1).peers().iter().any(|it| it.peer.id.0 == id && it.silent_ms.is_some_and(|ms| ms < waited_ms))
    };
    while !was_heard(2) {
        assert!(begun.elapsed() < Duration::from_secs(30), "late answers do not count");
        sleep(Duration::from_millis(20)).await;
    }
    assert!(!was_heard(3));
    for store in cluster.stores.values() {
        store.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_join_waits_for_voters_that_are_late() {
    let mut cluster = Cluster::of_three().await;
    cluster.start(4).await;
    // The voters still get the heartbeats, and elect nobody else.
    let lease = Duration::from_millis(cluster.timing.election_ms_max);
    let delay_voters = |delay| [2, 3].into_iter().for_each(|id| cluster.net.delay(id, delay));
    delay_voters(lease);
    sleep(2 * lease).await;
    let recover = async {
        sleep(lease / 4).await;
        delay_voters(Duration::ZERO);
    };
    tokio::join!(cluster.store(1).add_learner(peer(4), Level::NEWEST), recover).0.expect("it follows");
    assert!(cluster.store(1).peers().iter().any(|it| it.peer.id == MemberId(4)));
    for store in cluster.stores.values() {
        store.shutdown().await;
    }
}
