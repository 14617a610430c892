//! Changes of the voters that were interrupted between their two entries.

use super::kit::{Cluster, create, eventually, peer};
use crate::{Role, Store};
use seedbed_model::{Level, MemberId};

fn with_role(store: &Store, role: Role) -> Vec<u64> {
    store.peers().iter().filter(|it| it.role == role).map(|it| it.peer.id.0).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_was_about_to_lose_its_vote_does_not_remove_itself() {
    let mut cluster = Cluster::of_three().await;
    for id in [4, 5, 6] {
        cluster.start(id).await;
        cluster.store(1).add_learner(peer(id), Level::NEWEST).await.expect("it follows");
    }
    // The first entry cannot be committed without the fourth, and nobody is left to write the second.
    cluster.net.cut(4, true);
    tokio::select! {
        done = cluster.store(1).set_voters([1, 4].map(MemberId).into()) => panic!("{done:?}"),
        () = eventually("the joint configuration", || with_role(cluster.store(2), Role::Voter) == [1, 2, 3, 4]) => {}
    }
    cluster.net.cut(4, false);
    let next = cluster.store(2);
    create(next, "before").await;
    cluster.store(cluster.leader().await).transfer_leadership(MemberId(2)).await.expect("it leads");
    create(next, "after").await;
    for id in [5, 6] {
        next.remove(MemberId(id)).await.expect("it is removed");
    }
    eventually("only these two are gone", || {
        with_role(next, Role::Voter) == [1, 2, 4] && with_role(next, Role::Learner) == [3]
    })
    .await;
    cluster.stop_all().await;
}
