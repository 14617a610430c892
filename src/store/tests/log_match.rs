//! Members whose disk was restored from an old copy.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use openraft::raft::AppendEntriesRequest;

use super::kit::{Cluster, create, eventually, names, timing};
use crate::raft::types::Vote;
use crate::raft::{codec, wire};
use crate::{DatabaseCopy, Rpc, StoreError, Timing};
use seedbed_model::{Level, LogFault, MemberId};

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("a directory");
    for entry in std::fs::read_dir(from).expect("the files") {
        let entry = entry.expect("a file");
        std::fs::copy(entry.path(), to.join(entry.file_name())).expect("it is copied");
    }
}

/// Restores the third member from a copy that is older than `between` writes of the others, which it had confirmed.
async fn put_back(cluster: &mut Cluster, between: usize) {
    let (dir, image) = (cluster.dir(3), cluster.dir(3).with_extension("image"));
    create(cluster.store(1), "before").await;
    eventually("it arrives", || names(cluster.store(3)) == ["before"]).await;
    cluster.stop(3).await;
    copy(&dir, &image);
    cluster.start(3).await;
    for number in 0..between {
        create(cluster.store(3), &format!("p{number:02}")).await;
    }
    cluster.stop(3).await;
    std::fs::remove_dir_all(&dir).expect("it goes");
    copy(&image, &dir);
    cluster.start(3).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_was_put_back_is_named_and_gets_everything_again() {
    let short = Timing { snapshot_after_entries: 20, keep_entries: 2, ..timing() };
    // Once from the log, once as a snapshot.
    for timing in [timing(), short] {
        let has_snapshots = timing.snapshot_after_entries == 20;
        let mut cluster = Cluster::alone_with(timing).await;
        for id in [2, 3] {
            cluster.start(id).await;
            cluster.store(1).add_learner(super::kit::peer(id), Level::NEWEST).await.expect("it follows");
        }
        cluster.store(1).set_voters([1, 2, 3].map(MemberId).into()).await.expect("all vote");
        put_back(&mut cluster, 30).await;
        if has_snapshots {
            cluster.store(1).snapshot().await.expect("it is taken");
        }
        assert!(cluster.store(1).leadership().borrow().is_me, "the first one still leads");
        cluster.store(3).read_index().await.expect("it catches up");
        assert_eq!(names(cluster.store(3)).len(), 31);
        create(cluster.store(3), "after").await;
        let fault = |id: u64| {
            let peers = cluster.store(1).peers();
            peers.into_iter().find(|status| status.peer.id == MemberId(id)).and_then(|status| status.fault)
        };
        let named = |fault: LogFault| matches!(fault, LogFault::PutBack { is_healed: true, .. });
        eventually("it is named, and has everything again", || fault(3).is_some_and(named)).await;
        assert_eq!(fault(2), None);
    }
}

/// The leader has changed by the time the member comes back.
#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_was_put_back_is_named_by_a_new_leader_that_knows_what_it_had_confirmed() {
    let mut cluster = Cluster::of_three().await;
    let (dir, image) = (cluster.dir(3), cluster.dir(3).with_extension("image"));
    create(cluster.store(1), "before").await;
    eventually("it arrives", || names(cluster.store(3)) == ["before"]).await;
    cluster.stop(3).await;
    copy(&dir, &image);
    cluster.start(3).await;
    for number in 0..30 {
        create(cluster.store(3), &format!("p{number:02}")).await;
    }
    let confirmed = || -> BTreeMap<MemberId, u64> {
        let peers = cluster.store(1).peers().into_iter();
        peers.filter_map(|status| Some((status.peer.id, status.confirmed?))).collect()
    };
    let all = cluster.store(1).last_log_index();
    eventually("all is confirmed", || confirmed().get(&MemberId(3)).is_some_and(|index| *index >= all)).await;
    let confirmed = confirmed();
    cluster.stop(3).await;
    cluster.store(2).remember_confirmed(&confirmed);
    cluster.store(1).transfer_leadership(MemberId(2)).await.expect("the second one leads");
    std::fs::remove_dir_all(&dir).expect("it goes");
    copy(&image, &dir);
    cluster.start(3).await;
    let fault = |id: u64| {
        let peers = cluster.store(2).peers();
        peers.into_iter().find(|status| status.peer.id == MemberId(id)).and_then(|status| status.fault)
    };
    let named = |fault: LogFault| matches!(fault, LogFault::PutBack { is_healed: true, .. });
    eventually("it is named, and has everything again", || fault(3).is_some_and(named)).await;
    assert_eq!(fault(1), None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_that_applied_what_its_leader_does_not_have_stops_and_says_so() {
    let cluster = Cluster::of_three().await;
    create(cluster.store(1), "acknowledged").await;
    let (store, last) = (cluster.store(3), cluster.store(1).last_log_index());
    // A read shows the entry a moment before the applied index does.
    let applied = || store.inner.machine.progress().borrow().applied;
    eventually("it is applied", || applied().is_some_and(|it| it.index >= last)).await;
    let request = |term: u64, entry_term: u64| AppendEntriesRequest {
        vote: Vote::new_committed(term, 2),
        prev_log_id: Some(codec::log_id(entry_term, 2, last)),
        entries: Vec::new(),
        leader_commit: None,
    };
    // A late append of an earlier leader proves nothing.
    let late = wire::append(MemberId(3), &request(0, 0)).expect("it is written");
    store.answer(Rpc::Append, late).await.expect("it is told of the newer leader");
    let body = wire::append(MemberId(3), &request(99, 98)).expect("it is written");
    let refused = store.answer(Rpc::Append, body).await.expect_err("it does not follow");
    assert!(matches!(refused, StoreError::Stopped { .. }), "{refused:?}");
    let why = tokio::time::timeout(Duration::from_secs(90), store.stopped()).await.expect("it stops").to_string();
    assert!(why.contains("another one of term 98") && why.contains("cluster resync"), "{why}");
    store.list("profile").expect_err("its copy is not shown as the present");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_does_not_overwrite_what_only_its_receiver_has_applied() {
    let mut cluster = Cluster::alone_with(Timing { keep_entries: 0, ..timing() }).await;
    for id in [2, 3] {
        cluster.start(id).await;
        cluster.store(1).add_learner(super::kit::peer(id), Level::NEWEST).await.expect("it follows");
    }
    cluster.store(1).set_voters([1, 2, 3].map(MemberId).into()).await.expect("all vote");
    create(cluster.store(1), "before").await;
    eventually("it arrives", || [2, 3].iter().all(|id| names(cluster.store(*id)) == ["before"])).await;
    let (dir, image) = (cluster.dir(2), cluster.dir(2).with_extension("image"));
    cluster.stop(2).await;
    copy(&dir, &image);
    cluster.start(2).await;
    cluster.stop(3).await;
    create(cluster.store(1), "forgotten").await;
    cluster.stop_all().await;

    // The restored member and the one that lags go on without the write, until their logs have no entry of its age.
    std::fs::remove_dir_all(&dir).expect("it goes");
    copy(&image, &dir);
    cluster.start(2).await;
    cluster.start(3).await;
    let leader = cluster.leader().await;
    for number in 0..10 {
        create(cluster.store(leader), &format!("p{number}")).await;
    }
    for id in [2, 3] {
        cluster.store(id).read_index().await.expect("it catches up");
        cluster.store(id).snapshot().await.expect("it is taken");
        eventually("the log is purged", || cluster.store(id).inner.metrics().purged.is_some_and(|it| it.index > 10))
            .await;
    }
    cluster.start(1).await;
    let stopped = tokio::time::timeout(Duration::from_secs(30), cluster.store(1).stopped()).await;
    let why = stopped.expect("it stops").to_string();
    assert!(why.contains("has a snapshot without it") && why.contains("cluster resync"), "{why}");
    let is_refused = |id: u64| {
        let first = cluster.store(id).peers().into_iter().find(|status| status.peer.id == MemberId(1));
        matches!(first.and_then(|status| status.fault), Some(LogFault::Refused { .. }))
    };
    eventually("the leader names it", || is_refused(2) || is_refused(3)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_copy_with_all_that_a_member_has_confirmed_supersedes_its_database() {
    let mut cluster = Cluster::alone_with(timing()).await;
    let database = cluster.dir(1);
    let copy_now = || {
        let dir = tempfile::tempdir().expect("a directory");
        DatabaseCopy::of_whole_log(&database, dir.path(), Level::NEWEST).expect("a copy")
    };
    create(cluster.store(1), "first").await;
    let old = copy_now();
    create(cluster.store(1), "second").await;
    cluster.stop(1).await;
    assert!(!old.supersedes(&database).expect("it reads"));
    assert!(copy_now().supersedes(&database).expect("it reads"));
}
