//! Members of different versions in one group, and the effect of entries of older levels.

use proptest::prelude::{Strategy, prop_oneof};
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::kit::{Cluster, create, eventually, peer};
use super::random::{aimed, report, write};
use crate::machine::apply::{Transition, transition};
use crate::raft::codec;
use crate::{MemoryState, StoreError};
use seedbed_model::{Change, Command, Key, Level, MemberId, Revision};

/// The level that a later version of this program would speak.
const NEXT: Level = Level(Level::NEWEST.0 + 1);

async fn upgrade(cluster: &mut Cluster, id: u64) {
    cluster.stop(id).await;
    cluster.start_at(id, NEXT).await.expect("it opens");
    // The leader may have changed with the restart. The leader's loop retries as well.
    for _ in 0..9000 {
        let leader = cluster.leader().await;
        if cluster.store(leader).set_level(MemberId(id), NEXT).await.is_ok() {
            return;
        }
        tokio::time::sleep(std::time::Duration::from_millis(20)).await;
    }
    panic!("the group does not store the level of member {id}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_group_switches_to_a_level_when_all_members_speak_it_and_none_can_be_downgraded() {
    let mut cluster = Cluster::of_three().await;
    for id in [2, 3, 1] {
        assert!(cluster.stores.values().all(|store| store.level() == Level::NEWEST), "before {id}");
        upgrade(&mut cluster, id).await;
        create(cluster.store(id), &format!("by {id}")).await;
    }
    let has_switched = || cluster.stores.values().all(|store| store.level() == NEXT);
    eventually("all have switched", has_switched).await;
    create(cluster.store(2), "new").await;
    let leader = cluster.leader().await;
    cluster.start(4).await;
    let refused = cluster.store(leader).add_learner(peer(4), Level::NEWEST).await.expect_err("it is too old");
    assert!(refused.to_string().contains("install a newer version there"), "{refused}");
    let other = if leader == 2 { 3 } else { 2 };
    let refused = cluster.store(leader).set_level(MemberId(other), Level::NEWEST).await;
    assert!(matches!(refused, Err(StoreError::Membership { .. })), "{refused:?}");
    cluster.stop(other).await;
    let refused = cluster.start_at(other, Level::NEWEST).await;
    assert!(matches!(refused, Err(StoreError::Level { level: NEXT, speaks: Level::NEWEST })), "{refused:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_member_may_be_downgraded_while_another_one_is_old() {
    let mut cluster = Cluster::of_three().await;
    upgrade(&mut cluster, 2).await;
    cluster.stop(2).await;
    cluster.start(2).await;
    let leader = cluster.leader().await;
    cluster.store(leader).set_level(MemberId(2), Level::NEWEST).await.expect("it speaks what all speak");
    create(cluster.store(2), "one").await;
}

/// One entry of a history, with a digest of what applying it did.
#[derive(Serialize, Deserialize)]
struct Line {
    did: String,
    command: serde_json::Value,
}

/// Applies an entry, and gives a digest of every object that it changed and of its reply.
fn apply(state: &mut MemoryState, revision: Revision, command: &Command) -> String {
    let Transition { objects, reply } = transition(&state.state, revision, command);
    let outcome = serde_json::to_string(&(objects.into_iter().collect::<Vec<_>>(), reply)).expect("JSON");
    state.apply(revision, command);
    let digest: [u8; 32] = Sha256::digest(outcome).into();
    let first = digest.first_chunk::<8>().expect("it is longer");
    format!("{:016x}", u64::from_be_bytes(*first))
}

/// The histories of all levels, as they were written when each of them was the newest.
const HISTORIES: [(Level, &str); 4] = [
    (Level(1), include_str!("../golden/history-1.jsonl")),
    // Level 2 adds settings, and has the commands of level 1.
    (Level(2), include_str!("../golden/history-1.jsonl")),
    // Level 3 adds records, and `PriorAction::Written`, which has a test of its own.
    (Level(3), include_str!("../golden/history-1.jsonl")),
    // Level 4 adds a record.
    (Level(4), include_str!("../golden/history-1.jsonl")),
];

#[test]
fn entries_of_every_level_do_what_they_did_when_it_was_the_newest() {
    assert_eq!(HISTORIES.last().map(|(level, _)| *level), Some(Level::NEWEST), "write the history of a new level");
    for (level, history) in HISTORIES {
        let mut state = MemoryState::default();
        for (revision, line) in (1..).zip(history.lines()) {
            let line: Line = serde_json::from_str(line).expect("a line");
            let mut bytes = vec![u8::try_from(level.0).expect("a byte")];
            serde_json::to_writer(&mut bytes, &line.command).expect("JSON");
            let command = codec::read_command(&bytes, Level::NEWEST).expect("it is read for ever");
            let did = apply(&mut state, Revision(revision), &command);
            assert_eq!(did, line.did, "entry {revision} of level {level}: {}", line.command);
        }
    }
}

/// Run by hand once for each new level, before it is released.
#[test]
#[ignore = "writes the history of the newest level"]
fn write_a_history() {
    let mut runner = TestRunner::deterministic();
    let any_command = prop_oneof![3 => write(), 2 => report()];
    let mut state = MemoryState::default();
    let mut lines = String::new();
    for revision in 1..=240 {
        // Each request gets an id of its own: no command here is a retry.
        let command = match aimed(any_command.new_tree(&mut runner).expect("a command").current(), &state) {
            Command::Write(write) => Command::Write(seedbed_model::Write { request: revision.to_string(), ..write }),
            report @ Command::Report(_) => report,
        };
        let did = apply(&mut state, Revision(revision), &command);
        let command = serde_json::to_value(&command).expect("JSON");
        lines += &format!("{}\n", serde_json::to_string(&Line { did, command }).expect("JSON"));
    }
    let file = format!("{}/golden/history-{}.jsonl", env!("CARGO_MANIFEST_DIR"), Level::NEWEST);
    std::fs::write(file, lines).expect("it is written");
}

#[test]
fn every_entry_says_at_which_level_it_was_written() {
    let command = super::kit::write("r", super::kit::profile("one"), "x", None);
    for level in [Level::NEWEST, NEXT] {
        let bytes = codec::propose(command.clone(), level).expect("it is small").bytes;
        assert_eq!(codec::read_command(&bytes, level), Ok(command.clone()));
        assert_eq!(codec::read_command(&bytes, Level::NEWEST).is_ok(), level == Level::NEWEST);
    }
}

#[test]
fn a_record_has_an_object_as_it_was_before_its_entry_or_as_the_entry_leaves_it() {
    let (mut state, key, record) = (MemoryState::default(), Key::new("profile", "web"), Key::new("record", "one"));
    state.apply(Revision(1), &super::kit::write("1", key.clone(), "old", None));
    let before = state.state.objects[&key].clone();
    let Command::Write(mut second) = super::kit::write("2", key.clone(), "new", None) else { panic!("a write") };
    let objects = ["update", "written"].map(|action| (key.clone(), action.to_owned())).into();
    second.expect.clear();
    second.changes.push(Change::Remember { key: record.clone(), objects });
    state.apply(Revision(2), &Command::Write(second));
    let (stored, after) = (&state.state.objects[&record].spec.0["objects"], &state.state.objects[&key]);
    assert_ne!(before.spec, after.spec);
    assert_eq!([&stored[0]["object"], &stored[1]["object"]], [&serde_json::json!(before), &serde_json::json!(after)]);
}
