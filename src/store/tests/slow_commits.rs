//! Commands that take long to commit, under a leader that stays in office.

use std::time::Duration;

use tokio::time::sleep;

use super::kit::{Cluster, create, eventually, peer, profile, write};
use crate::Timing;
use seedbed_model::{Level, MemberId, Reply};

async fn two_voters() -> Cluster {
    let timing = Timing { election_ms_min: 30_000, election_ms_max: 60_000, ..Timing::default() };
    let mut cluster = Cluster::alone_with(timing).await;
    cluster.start(2).await;
    let leader = cluster.store(1);
    leader.add_learner(peer(2), Level::NEWEST).await.expect("it follows");
    leader.set_voters([1, 2].map(MemberId).into()).await.expect("both vote");
    cluster
}

/// Submits a command on `member` and delays its commit. Returns how many entries the leader has appended for it.
async fn entries_for(member: u64, bytes: usize, delay_s: u64) -> u64 {
    let mut cluster = two_voters().await;
    let leader = cluster.store(1);
    let before = leader.last_log_index();

    cluster.net.limit_appends(Some(bytes));
    let release = async {
        eventually("the command is in the log", || leader.last_log_index() > before).await;
        sleep(Duration::from_secs(delay_s)).await;
        cluster.net.limit_appends(None);
    };
    let command = write("slow", profile("slow"), &"x".repeat(bytes), None);
    let (reply, ()) = tokio::join!(cluster.store(member).submit(command), release);
    assert!(matches!(reply, Ok(Reply::Applied { .. })), "{reply:?}");
    let entries = leader.last_log_index() - before;
    cluster.stop_all().await;
    entries
}

#[tokio::test(flavor = "multi_thread")]
async fn the_leader_appends_its_own_command_once() {
    assert_eq!(entries_for(1, 4 << 10, 3).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_sends_a_large_command_once() {
    assert_eq!(entries_for(2, 3 << 20, 3).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_command_may_outlast_the_deadline_of_a_small_one() {
    assert_eq!(entries_for(1, 3 << 20, Timing::default().wait().as_secs()).await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_link_does_not_block_the_log() {
    let mut cluster = two_voters().await;
    cluster.net.throttle(100_000);
    let reply = cluster.store(1).submit(write("slow", profile("slow"), &"x".repeat(200_000), None)).await;
    assert!(matches!(reply, Ok(Reply::Applied { .. })), "{reply:?}");
    create(cluster.store(2), "next").await;
    cluster.stop_all().await;
}
