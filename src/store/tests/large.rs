//! Many members, and many bytes.

use std::collections::BTreeMap;

use futures_util::future::join_all;

use super::kit::{Cluster, create, eventually, names, peer, profile, put, write};
use seedbed_model::{
    Change, Command, Condition, Generation, Key, Level, MemberId, Phase, PlacementPhase, PlacementPolicy,
    PlacementReport, Reply, Report, Revision, Stage, Timestamp,
};

const MEMBERS: u64 = 12;

async fn with_learners() -> Cluster {
    let mut cluster = Cluster::of_three().await;
    for id in 4..=MEMBERS {
        cluster.start(id).await;
        cluster.store(1).add_learner(peer(id), Level::NEWEST).await.expect("it follows");
    }
    cluster
}

#[tokio::test(flavor = "multi_thread")]
async fn the_reports_of_many_members_share_entries_and_none_is_lost() {
    let (cluster, key) = (with_learners().await, Key::new("network", "br0"));
    let members: Vec<String> = (2..=MEMBERS).map(|id| format!("node{id}")).collect();
    let Command::Write(mut define) = write("define", key.clone(), "", None) else { panic!("a write") };
    let placed: Vec<&str> = members.iter().map(String::as_str).collect();
    define.changes = vec![Change::Put(put(key.clone(), PlacementPolicy::Everywhere, Stage::Live, "", &placed))];
    let Ok(Reply::Applied { revision: uid }) = cluster.store(1).submit(Command::Write(define)).await else {
        panic!("it is stored")
    };
    let report = |id: u64| {
        let entry = PlacementReport {
            key: key.clone(),
            uid,
            member: format!("node{id}").into(),
            generation: Generation(1),
            phase: Some(PlacementPhase::Created),
            condition: Condition::ready(Timestamp(2)),
            computed: BTreeMap::new(),
            inputs: String::new(),
        };
        cluster.store(id).submit(Command::Report(Report { at: Timestamp(2), entries: vec![entry] }))
    };
    for reply in join_all((2..=MEMBERS).map(report)).await {
        assert!(matches!(reply, Ok(Reply::Applied { .. })), "{reply:?}");
    }
    for store in cluster.stores.values() {
        let Revision(last) = store.read_index().await.expect("it catches up");
        assert!(last - uid.0 < 6, "{} entries for eleven reports", last - uid.0);
        assert_eq!(store.get(&key).expect("it reads").map(|network| network.phase), Some(Phase::Created));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_paced_learner_reads_every_acknowledged_write_and_can_take_the_lead() {
    let cluster = with_learners().await;
    for number in 0..20 {
        let (writer, reader) = (1 + number % MEMBERS, MEMBERS - number % 9);
        create(cluster.store(writer), &format!("p{number}")).await;
        cluster.store(reader).read_index().await.expect("it catches up");
        for id in [writer, reader] {
            assert_eq!(names(cluster.store(id)).len() as u64, number + 1, "member {id}");
        }
    }
    cluster.store(1).hand_over(MemberId(MEMBERS)).await.expect("it takes over");
    create(cluster.store(MEMBERS), "last").await;
    eventually("all have everything", || cluster.stores.values().all(|store| names(store).len() == 21)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_few_large_entries_are_compacted_and_a_member_that_was_away_gets_a_snapshot() {
    let mut cluster = Cluster::of_three().await;
    cluster.stop(3).await;
    let (text, mut version) = ("x".repeat(1 << 20), None);
    for number in 0..20 {
        let command = write(&number.to_string(), profile("large"), &format!("{number}{text}"), version);
        cluster.store(1).submit(command).await.expect("it is stored");
        version = cluster.store(1).get(&profile("large")).expect("it reads").map(|it| it.version());
    }
    for id in [1, 2] {
        let log = &cluster.store(id).inner.log;
        eventually("the log is short", || log.last_before_newest(12 << 20).is_none()).await;
        assert!(log.last_before_newest(3 << 20).is_some(), "the newest entries stay");
    }
    cluster.start(3).await;
    let stored = || cluster.store(3).get(&profile("large")).ok().flatten().map(|it| it.version());
    eventually("it has caught up", || stored() == version).await;
}
