//! The audit log: its entries for commands, and that changes of it are detected.

use std::collections::BTreeMap;

use futures_util::stream;
use openraft::storage::RaftStateMachine;
use openraft::{EntryPayload, Membership, RaftSnapshotBuilder};
use rusqlite::Connection;
use tempfile::TempDir;

use super::kit::{profile, put, spec, write};
use crate::BlockingIo;
use crate::failure::FatalFailure;
use crate::machine::{AuditQuery, StateMachine};
use crate::raft::codec;
use crate::raft::types::{Node, RaftEntry};
use seedbed_model::{
    AuditCheck, ChainedEntry, Change, Command, Condition, ConditionState, Config, Generation, Key, Level, Origin,
    PlacementPhase, PlacementPolicy, PlacementReport, Put, Report, Revision, Stage, Timestamp, Write,
};

/// A member's state, fed with commands as its log would.
struct Member {
    dir: TempDir,
    machine: StateMachine,
    index: u64,
}

impl Member {
    fn new() -> Self {
        let dir = TempDir::new().expect("a directory");
        let machine = StateMachine::open(dir.path(), Level::NEWEST, FatalFailure::default(), BlockingIo::Threads)
            .expect("a state");
        Self { dir, machine, index: 0 }
    }

    async fn apply(&mut self, batch: Vec<Command>) {
        let entry = |command| {
            self.index += 1;
            let payload = EntryPayload::Normal(codec::propose(command, Level::NEWEST).expect("it is small"));
            Ok((RaftEntry { log_id: codec::log_id(1, 1, self.index), payload }, None))
        };
        let entries: Vec<_> = batch.into_iter().map(entry).collect();
        self.machine.apply(stream::iter(entries)).await.expect("it applies");
    }

    async fn switch_to(&mut self, level: Level) {
        self.index += 1;
        let nodes = BTreeMap::from([(1, Node { addr: String::new(), level })]);
        let payload = EntryPayload::Membership(Membership::new(vec![[1].into()], nodes).expect("it is sound"));
        let entry = RaftEntry { log_id: codec::log_id(1, 1, self.index), payload };
        self.machine.apply(stream::iter([Ok((entry, None))])).await.expect("it applies");
    }

    fn list(&self, query: &AuditQuery) -> Vec<ChainedEntry> {
        self.machine.reads().audit(query).expect("it reads")
    }

    fn check(&self) -> AuditCheck {
        self.machine.reads().audit_check(Revision(1), Revision(u64::MAX)).expect("it reads")
    }

    fn restart(&mut self) {
        self.machine.close();
        self.machine = StateMachine::open(self.dir.path(), Level::NEWEST, FatalFailure::default(), BlockingIo::Threads)
            .expect("a state");
    }

    fn tamper(&self, sql: &str) {
        let changed = Connection::open(self.dir.path().join("state.db")).and_then(|it| it.execute(sql, []));
        assert_eq!(changed.expect("it is a database"), 1, "{sql}");
    }
}

fn written(request: &str, changes: Vec<Change>) -> Command {
    let (request, by) = (request.to_owned(), "unix:0".to_owned());
    Command::Write(Write { request, at: Timestamp(7), by, origin: None, expect: Vec::new(), changes })
}

fn pool(text: &str, source: &str) -> Put {
    let mut put = put(Key::new("storage-pool", "data"), PlacementPolicy::Everywhere, Stage::Live, text, &["n1"]);
    put.placements.insert("n1".into(), Config::from([("source", source)]));
    put
}

fn reported(state: ConditionState, reason: &str, since: i64) -> Command {
    let condition = Condition { state, reason: reason.to_owned(), message: String::new(), since: Timestamp(since) };
    let entry = PlacementReport {
        key: Key::new("storage-pool", "data"),
        uid: Revision(1),
        member: "n1".into(),
        generation: Generation(2),
        phase: Some(PlacementPhase::Created),
        condition,
        computed: BTreeMap::new(),
        inputs: String::new(),
    };
    Command::Report(Report { at: Timestamp(9), entries: vec![entry] })
}

fn texts(member: &Member) -> Vec<String> {
    let mut entries = member.list(&AuditQuery::default());
    entries.reverse();
    entries.iter().map(|it| serde_json::to_string(&it.entry).expect("JSON")).collect()
}

#[tokio::test]
async fn each_write_tells_who_did_what_to_which_keys_and_no_value() {
    let mut member = Member::new();
    let mut from = write("2", profile("p"), "new", None);
    if let Command::Write(write) = &mut from {
        write.origin = Some(Origin { address: "10.0.0.9:4".to_owned(), ..Origin::default() });
    }
    let refused = write("3", profile("p"), "other", None);
    let mut changed = spec("other");
    changed.set_config(&Config::from([("core.trust_password", "sekret")]));
    let changed = Put { spec: changed, ..pool("", "/dev/vdb") };
    member.apply(vec![written("1", vec![Change::Put(pool("a", "/dev/sda"))]), from.clone(), refused, from]).await;
    member.apply(vec![written("4", vec![Change::Put(changed), Change::Forget { key: profile("p") }])]).await;
    member.apply(vec![written("5", vec![Change::Delete { key: Key::new("storage-pool", "data") }])]).await;
    // These bytes are hashed on members of all versions.
    assert_eq!(
        texts(&member),
        [
            r#"{"at":7,"by":"unix:0","what":[{"did":"create","key":"storage-pool/data"}]}"#,
            r#"{"at":1,"by":"test","from":{"address":"10.0.0.9:4"},"what":[{"did":"create","key":"profile/p"}]}"#,
            r#"{"at":7,"by":"unix:0","what":[{"did":"delete","key":"profile/p"},{"did":"change","key":"storage-pool/data","names":["config","description","members.n1.source"]}]}"#,
            r#"{"at":7,"by":"unix:0","what":[{"did":"delete","key":"storage-pool/data"}]}"#,
        ]
    );
    assert_eq!(
        member.check().head,
        "a149d6173e546f2d520eadf078e91f51ea3a2e3f6fa7d05717e33b2c8a2feb27",
        "the chain of version one"
    );
    let of_profile = AuditQuery { key: Some("profile/p".to_owned()), ..AuditQuery::default() };
    assert_eq!(member.list(&of_profile).iter().map(|it| it.revision.0).collect::<Vec<_>>(), [5, 2]);
    let newest = AuditQuery { limit: 1, ..AuditQuery::default() };
    assert_eq!(member.list(&newest)[0].revision, Revision(6));
    let later = AuditQuery { since_ms: Some(2), ..AuditQuery::default() };
    assert_eq!(member.list(&later).len(), 3);
    member.machine.close();
}

#[tokio::test]
async fn what_is_only_defined_is_created_later() {
    let mut member = Member::new();
    let defined = |source| written(source, vec![Change::Put(Put { stage: Stage::Define, ..pool("a", source) })]);
    member.apply(vec![defined("x"), defined("y"), written("3", vec![Change::Put(pool("a", "y"))])]).await;
    let did: Vec<_> = member.list(&AuditQuery::default()).iter().map(|it| it.entry.what[0].did.word()).collect();
    assert_eq!(did, ["create", "define", "define"]);
    member.machine.close();
}

#[tokio::test]
async fn drift_and_its_repair_are_audited_each_time_and_no_other_report() {
    let mut member = Member::new();
    member.apply(vec![written("1", vec![Change::Put(pool("a", "x"))])]).await;
    member.apply(vec![written("2", vec![Change::Put(pool("b", "x"))])]).await;
    let ready = || reported(ConditionState::Ready, "Ready", 10);
    let healed = |since| reported(ConditionState::Ready, "Restored", since);
    let drifted = |reason| reported(ConditionState::Drifted, reason, 20);
    member
        .apply(vec![ready(), healed(11), healed(11), healed(12), drifted("Otherwise"), drifted("Gone"), ready()])
        .await;
    let did: Vec<_> =
        member.list(&AuditQuery::default()).into_iter().map(|it| (it.revision.0, it.entry.what)).collect();
    let did: Vec<_> = did.into_iter().rev().skip(2).map(|(at, what)| (at, what[0].did.word())).collect();
    assert_eq!(did, [(4, "healed"), (6, "healed"), (7, "drifted"), (9, "cleared")]);
    member.machine.close();
}

#[tokio::test]
async fn the_chain_is_the_same_however_entries_are_batched_and_after_restarts_and_snapshots() {
    let commands = || (0..40).map(|n| write(&n.to_string(), profile(&format!("p{n}")), "new", None));
    let (mut one, mut other) = (Member::new(), Member::new());
    one.apply(commands().collect()).await;
    for (n, command) in commands().enumerate() {
        other.apply(vec![command]).await;
        if n == 20 {
            other.restart();
        }
    }
    let (whole, same) = (one.check(), other.check());
    assert_eq!(whole, same);
    assert_eq!((whole.entries, whole.compared, whole.broken), (40, 40, None));
    let snapshot = one.machine.build_snapshot().await.expect("it is built");
    let mut third = Member::new();
    third.machine.install_snapshot(&snapshot.meta, snapshot.snapshot).await.expect("it is installed");
    third.index = one.index;
    for member in [&mut one, &mut third] {
        member.apply(vec![write("later", profile("later"), "new", None)]).await;
    }
    assert_eq!(one.check(), third.check());
    for member in [one, other, third] {
        member.machine.close();
    }
}

#[tokio::test]
async fn an_entry_that_was_changed_dropped_or_moved_is_named() {
    let text =
        |n: u64, word: &str| format!("UPDATE entries SET audit = replace(audit, 'test', '{word}') WHERE idx = {n}");
    for (sql, named) in [
        (text(3, "evil"), 3),
        ("UPDATE entries SET hash = zeroblob(32) WHERE idx = 4".to_owned(), 4),
        ("UPDATE entries SET audit = NULL WHERE idx = 5".to_owned(), 5),
        // The next entry does not continue the hash of the one before it any more.
        ("DELETE FROM entries WHERE idx = 2".to_owned(), 3),
        ("DELETE FROM entries WHERE idx = 1".to_owned(), 2),
    ] {
        let mut member = Member::new();
        member.apply((0..6).map(|n| write(&n.to_string(), profile(&format!("p{n}")), "new", None)).collect()).await;
        assert_eq!(member.check().broken, None);
        member.tamper(&sql);
        assert_eq!(member.check().broken.map(|it| it.revision.0), Some(named), "{sql}");
        member.machine.close();
    }
}

#[tokio::test]
async fn old_entries_go_and_the_chain_still_holds() {
    let mut member = Member::new();
    member.apply((0..3).map(|n| write(&n.to_string(), profile(&format!("p{n}")), "new", None)).collect()).await;
    // One step after the number of entries that are kept.
    member.index = 32_768 + 1_023;
    member.apply(vec![write("late", profile("late"), "new", None)]).await;
    let check = member.check();
    assert_eq!((check.entries, check.first.0, check.broken), (1, 33_792, None));
    member.restart();
    member.apply(vec![write("later", profile("later"), "new", None)]).await;
    assert_eq!((member.check().entries, member.check().broken), (2, None));
    member.machine.close();
}

/// A write whose audit entry has a little more than 1 MiB.
fn large(number: u64) -> Command {
    let mut command = write(&number.to_string(), profile(&format!("p{number}")), "new", None);
    if let Command::Write(write) = &mut command {
        write.by = "x".repeat(1 << 20);
    }
    command
}

#[tokio::test]
async fn the_audit_log_is_limited_in_bytes_however_entries_are_batched() {
    let (mut one, mut other) = (Member::new(), Member::new());
    for member in [&mut one, &mut other] {
        member.switch_to(Level(2)).await;
    }
    one.apply((2..40).map(large).collect()).await;
    for number in 2..40 {
        other.apply(vec![large(number)]).await;
        if number == 35 {
            other.restart();
        }
    }
    let check = one.check();
    assert_eq!(check, other.check());
    assert_eq!((check.entries, check.first.0, &check.broken), (31, 9, &None));

    let changed = |after| one.machine.reads().changes_since(Revision(after), &|_| true).expect("it reads");
    assert_eq!((changed(7), changed(8).map(|it| it.objects.len())), (None, Some(31)));

    one.apply(vec![written("0", vec![Change::Forget { key: profile("p2") }]), large(2)]).await;
    assert_eq!(one.machine.reads().get(&profile("p2")).expect("it reads"), None, "its receipt is kept");
    for member in [one, other] {
        member.machine.close();
    }
}

#[tokio::test]
async fn a_larger_audit_log_of_level_one_stays_and_stops_growing() {
    let mut member = Member::new();
    member.switch_to(Level(1)).await;
    member.apply((10..45).map(large).collect()).await;
    member.switch_to(Level(2)).await;
    member.restart();
    assert_eq!(member.check().entries, 35);
    member.apply((45..47).map(large).collect()).await;
    let check = member.check();
    assert_eq!((check.entries, check.first.0, check.broken), (35, 4, None));
    member.machine.close();
}
