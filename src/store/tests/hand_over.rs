//! The first moments of a leader.

use std::time::Duration;

use super::kit::{Cluster, peer};
use crate::Timing;
use seedbed_model::{Level, MemberId};

#[tokio::test(flavor = "multi_thread")]
async fn a_new_leader_changes_the_voters_before_it_has_a_lease() {
    let timing = Timing { election_ms_min: 30_000, election_ms_max: 60_000, ..Timing::default() };
    let mut cluster = Cluster::alone_with(timing).await;
    cluster.start(2).await;
    cluster.store(1).add_learner(peer(2), Level::NEWEST).await.expect("it follows");
    cluster.net.delay(1, Duration::from_millis(300));

    let mut leadership = cluster.store(2).leadership();
    let take_vote = async {
        leadership.wait_for(|now| now.is_me).await.expect("it is elected");
        cluster.store(2).set_voters([MemberId(2)].into()).await
    };
    let (handed, changed) = tokio::join!(cluster.store(1).hand_over(MemberId(2)), take_vote);

    handed.expect("the leadership is transferred");
    changed.expect("the old leader loses its vote");
    cluster.stop_all().await;
}
