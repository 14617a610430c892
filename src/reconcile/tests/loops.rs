//! Both loops on a real store of one member, with a fake machine.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::{me, pool_spec};
use crate::background::LoopStatuses;
use crate::leader::run_leader_with_timeout;
use crate::{Activity, run_member};
use seedbed_fake::FakeHost;
use seedbed_host::HostError;
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::registry::fixed_rng::Lowest;
use seedbed_model::{
    Change, Command, Config, Key, Level, MemberId, Object, Phase, PlacementPolicy, Put, Stage, Timestamp, Write,
};
use seedbed_store::{BlockingIo, BoxFuture, Peer, Rpc, Store, StoreOptions, Timing, Transport, TransportError};

/// The transport of a single member, which has no peers.
struct Nobody;

impl Transport for Nobody {
    fn call(&self, _: &Peer, _: Rpc, _: Bytes, _: Duration) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        Box::pin(async { Err(TransportError::Unreachable("there is nobody".to_owned())) })
    }

    fn send_snapshot(
        &self,
        _: &Peer,
        _: Bytes,
        _: PathBuf,
        _: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        Box::pin(async { Err(TransportError::Unreachable("there is nobody".to_owned())) })
    }
}

struct Alone {
    machine: FakeHost,
    store: Store,
    stop: watch::Sender<bool>,
    loops: Vec<JoinHandle<()>>,
    activity: Activity,
    _name: watch::Sender<seedbed_model::MemberName>,
    _dir: TempDir,
}

impl Alone {
    async fn new() -> Self {
        Self::with_join_timeout(Duration::from_secs(3600)).await
    }

    async fn with_join_timeout(join_timeout: Duration) -> Self {
        let dir = TempDir::new().expect("a directory");
        let address = "127.0.0.1:1".to_owned();
        let me_peer = Peer { id: MemberId(1), address };
        let options = StoreOptions {
            dir: dir.path().join("database"),
            me: me_peer,
            level: Level::NEWEST,
            timing: Timing::default(),
            io: BlockingIo::Threads,
        };
        let store = Store::open(options, Arc::new(Nobody)).await.expect("a store");
        store.bootstrap().await.expect("it leads");
        let machine = FakeHost::new();
        let (stop, stopped) = watch::channel(false);
        let (name, named) = watch::channel(me());
        let host = machine.member();
        let clock = Arc::clone(&host.host.clock);
        let activity = Activity::default();
        let loops = vec![
            tokio::spawn(run_member(
                store.clone(),
                host,
                Arc::clone(&clock),
                named,
                Box::new(Lowest),
                activity.clone(),
                stopped.clone(),
            )),
            tokio::spawn(run_leader_with_timeout(
                store.clone(),
                clock,
                Box::new(Lowest),
                LoopStatuses::default(),
                join_timeout,
                stopped,
            )),
        ];
        Self { machine, store, stop, loops, activity, _name: name, _dir: dir }
    }

    async fn write(&self, change: Change) {
        let request = format!("{change:?}");
        let write = Write {
            request,
            at: Timestamp(0),
            by: "test".to_owned(),
            origin: None,
            expect: Vec::new(),
            changes: vec![change],
        };
        self.store.submit(Command::Write(write)).await.expect("it is stored");
    }

    async fn put_pool(&self) {
        let placements = BTreeMap::from([(me(), Config::default())]);
        let (key, placement_policy, stage, spec) = (data(), PlacementPolicy::Everywhere, Stage::Live, pool_spec());
        let references = Default::default();
        self.write(Change::Put(Put {
            key,
            placement_policy,
            stage,
            spec,
            applied: None,
            management: None,
            references,
            placements,
        }))
        .await;
    }

    /// Waits until the pool meets the condition.
    async fn until(&self, is_so: impl Fn(Option<&Object>) -> bool) {
        let mut applied = self.store.applied();
        while !is_so(self.store.get(&data()).expect("it can be read").as_ref()) {
            applied.changed().await.expect("the store lives");
        }
    }

    async fn end_loops(&mut self) {
        self.stop.send_replace(true);
        for running in self.loops.drain(..) {
            running.await.expect("a loop ends when it is told to");
        }
    }

    async fn end(mut self) {
        self.end_loops().await;
        self.store.shutdown().await;
    }
}

fn data() -> Key {
    Key::new("storage-pool", "data")
}

#[tokio::test]
async fn a_pool_is_made_kept_and_removed() {
    let alone = Alone::new().await;
    alone.put_pool().await;
    alone.until(|pool| pool.is_some_and(Object::is_converged)).await;
    assert!(alone.machine.storage.observed("data").is_some());
    alone.write(Change::Delete { key: data() }).await;
    alone.until(|pool| pool.is_none()).await;
    assert_eq!(alone.machine.storage.observed("data"), None);
    alone.end().await;
}

#[tokio::test]
async fn a_loss_on_the_host_is_repaired_at_once_and_not_at_the_next_resync() {
    let alone = Alone::new().await;
    alone.put_pool().await;
    alone.until(|pool| pool.is_some_and(Object::is_converged)).await;
    alone.machine.storage.disturb("data", |seen| seen.mounted = false);
    let is_back = async {
        while !alone.machine.storage.observed("data").expect("a pool").mounted {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(90), is_back).await.expect("it is mounted again");
    alone.end().await;
}

#[tokio::test]
async fn a_failure_heals_by_itself() {
    let alone = Alone::new().await;
    let full = HostError::passing("create storage pool `data`", "DiskFull", "no space left on device");
    alone.machine.fail("storage.make", "data", 1, full);
    alone.put_pool().await;
    alone.until(|pool| pool.is_some_and(|pool| pool.phase == Phase::Errored)).await;
    alone.machine.clock.advance_ms(250);
    alone.until(|pool| pool.is_some_and(Object::is_converged)).await;
    let tally = alone.activity.tally.borrow().clone();
    let counted: Vec<_> = tally.attempts().map(|(_, ending, timing)| (ending.word(), timing.count)).collect();
    assert_eq!(counted, [("done", 1), ("failed", 1)]);
    alone.end().await;
}

fn member(name: &str, stage: Stage, id: u64) -> Change {
    let spec = serde_json::json!({"id": id, "address": "", "certificate": ""});
    let spec = seedbed_model::Spec(spec.as_object().expect("an object").clone());
    let (key, placement_policy) = (Key::member(&name.into()), PlacementPolicy::Record);
    let (references, placements) = Default::default();
    Change::Put(Put { key, placement_policy, stage, spec, applied: None, management: None, references, placements })
}

#[tokio::test]
async fn a_join_that_nobody_ends_is_forgotten_and_members_are_not() {
    let alone = Alone::with_join_timeout(Duration::ZERO).await;
    alone.write(member("node1", Stage::Live, 1)).await;
    alone.write(member("node2", Stage::Define, 0)).await;
    let mut applied = alone.store.applied();
    while alone.store.get(&Key::member(&"node2".into())).expect("it can be read").is_some() {
        applied.changed().await.expect("the store lives");
    }
    assert!(alone.store.get(&Key::member(&"node1".into())).expect("it can be read").is_some());
    alone.end().await;
}

fn hold(name: &str, until: i64) -> Change {
    let spec = serde_json::json!({"key": format!("profile/{name}"), "until": until});
    let spec = seedbed_model::Spec(spec.as_object().expect("an object").clone());
    let (key, placement_policy, stage) = (Key::new("hold", name), PlacementPolicy::Record, Stage::Live);
    let (references, placements) = Default::default();
    Change::Put(Put { key, placement_policy, stage, spec, applied: None, management: None, references, placements })
}

#[tokio::test]
async fn a_hold_that_ended_long_ago_is_dropped_and_others_are_not() {
    let alone = Alone::new().await;
    alone.machine.clock.advance_ms(200_000_000);
    alone.write(hold("kept", 150_000_000)).await;
    alone.write(hold("old", 1)).await;
    alone.write(member("node1", Stage::Live, 1)).await;
    let mut applied = alone.store.applied();
    while alone.store.get(&Key::new("hold", "old")).expect("it can be read").is_some() {
        applied.changed().await.expect("the store lives");
    }
    assert!(alone.store.get(&Key::new("hold", "kept")).expect("it can be read").is_some());
    alone.end().await;
}

/// An apply that waits to be confirmed, with the time of a clock that shows `at`.
fn pending(at: i64, given_ms: i64) -> Change {
    let pending =
        PendingConfirmation { at: Timestamp(at), until: Timestamp(at + given_ms), ..PendingConfirmation::default() };
    let (key, placement_policy, stage) = (PendingConfirmation::key(), PlacementPolicy::Record, Stage::Live);
    let spec = seedbed_model::Spec::of(&pending).expect("a spec");
    let (references, placements) = Default::default();
    Change::Put(Put { key, placement_policy, stage, spec, applied: None, management: None, references, placements })
}

/// Waits until the apply is rolled back, and returns how long that took.
async fn taken_back(alone: &Alone, given_ms: i64) -> Duration {
    let begun = tokio::time::Instant::now();
    let mut applied = alone.store.applied();
    while alone.store.get(&PendingConfirmation::key()).expect("it can be read").is_some() {
        assert!(begun.elapsed() < Duration::from_secs(60), "it is not taken back, given {given_ms} ms");
        let _ = tokio::time::timeout(Duration::from_millis(100), applied.changed()).await;
    }
    begun.elapsed()
}

#[tokio::test]
async fn an_unconfirmed_apply_is_rolled_back_at_its_deadline_whichever_clock_has_stamped_it() {
    let alone = Alone::new().await;
    alone.write(member("node1", Stage::Live, 1)).await;
    alone.machine.clock.advance_ms(100_000_000);
    for skew in [-7_200_000, 7_200_000] {
        alone.write(pending(100_000_000 + skew, 700)).await;
        let took = taken_back(&alone, 700).await;
        assert!(took >= Duration::from_millis(650), "{took:?} with a clock that differs by {skew} ms");
    }
    alone.end().await;
}

/// A network that waits for a member. All waiting objects are created in one entry, and no entry can hold four of
/// these.
fn waiting(name: &str) -> Change {
    let spec = serde_json::json!({"description": "x".repeat(2_300_000)});
    let spec = seedbed_model::Spec(spec.as_object().expect("an object").clone());
    let (key, placement_policy, stage) = (Key::new("network", name), PlacementPolicy::Everywhere, Stage::Define);
    let applied = Some(seedbed_model::Spec::default());
    let (references, placements) = Default::default();
    Change::Put(Put { key, placement_policy, stage, spec, applied, management: None, references, placements })
}

#[tokio::test]
async fn a_duty_that_always_fails_stops_neither_the_rollback_nor_the_duties_after_it() {
    const NAMES: [&str; 4] = ["a", "b", "c", "d"];
    let mut alone = Alone::new().await;
    alone.end_loops().await;
    alone.machine.clock.advance_ms(200_000_000);
    alone.write(member("node1", Stage::Live, 1)).await;
    for name in NAMES {
        alone.write(waiting(name)).await;
    }
    alone.write(hold("old", 1)).await;
    alone.write(pending(200_000_000, 300)).await;
    let (stop, stopped) = watch::channel(false);
    let (store, clock) = (alone.store.clone(), Arc::clone(&alone.machine.host().clock));
    let leader = tokio::spawn(run_leader_with_timeout(
        store,
        clock,
        Box::new(Lowest),
        LoopStatuses::default(),
        Duration::from_secs(3600),
        stopped,
    ));
    taken_back(&alone, 300).await;
    let mut applied = alone.store.applied();
    while alone.store.get(&Key::new("hold", "old")).expect("it can be read").is_some() {
        applied.changed().await.expect("the store lives");
    }
    for name in NAMES {
        let network = alone.store.get(&Key::new("network", name)).expect("it can be read").expect("it is there");
        assert_eq!(network.phase, Phase::Pending, "the duty has not failed: the test says nothing");
    }
    stop.send_replace(true);
    leader.await.expect("it ends when it is told to");
    alone.store.shutdown().await;
}

#[tokio::test]
async fn the_rollback_needs_none_of_the_leaders_other_duties() {
    let mut alone = Alone::new().await;
    alone.end_loops().await;
    alone.write(member("node1", Stage::Live, 1)).await;
    alone.write(pending(0, 300)).await;
    let (stop, stopped) = watch::channel(false);
    let clock = Arc::clone(&alone.machine.host().clock);
    let only = tokio::spawn(crate::open_applies::run(
        alone.store.clone(),
        clock,
        Box::new(Lowest),
        LoopStatuses::default(),
        stopped,
    ));
    taken_back(&alone, 300).await;
    stop.send_replace(true);
    only.await.expect("it ends when it is told to");
    alone.store.shutdown().await;
}

/// The time from the request for an object until it has converged, of the fastest tenth: a busy machine delays some, a timer all.
async fn p10_of_creation(alone: &Alone, kind: &str, placement_policy: PlacementPolicy, spec: &str) -> Duration {
    let spec: seedbed_model::Spec = serde_json::from_str(spec).expect("a spec");
    let is_placed = placement_policy != PlacementPolicy::Record;
    let mut took = Vec::new();
    for n in 0..60 {
        let put = Put {
            key: Key::new(kind, &format!("o{n}")),
            placement_policy,
            stage: Stage::Live,
            spec: spec.clone(),
            applied: None,
            management: None,
            references: Default::default(),
            placements: is_placed.then(|| (me(), Config::default())).into_iter().collect(),
        };
        let (key, begun) = (put.key.clone(), std::time::Instant::now());
        let mut applied = alone.store.applied();
        alone.write(Change::Put(put)).await;
        while !alone.store.get(&key).expect("it can be read").is_some_and(|object| object.is_converged()) {
            applied.changed().await.expect("the store lives");
        }
        took.push(begun.elapsed());
    }
    took.sort();
    took[took.len() / 10]
}

#[tokio::test]
async fn a_quick_change_takes_little_longer_than_its_two_entries() {
    let alone = Alone::new().await;
    let entry = p10_of_creation(&alone, "profile", PlacementPolicy::Record, "{}").await;
    let pool = p10_of_creation(&alone, "storage-pool", PlacementPolicy::Everywhere, r#"{"driver": "dir"}"#).await;
    let spec = r#"{"config": {"ipv4.address": "none", "ipv6.address": "none"}}"#;
    let bridge = p10_of_creation(&alone, "network", PlacementPolicy::Everywhere, spec).await;
    println!("p10: one entry {entry:?}, a pool {pool:?}, a bridge {bridge:?}");
    // A report that waited for others would take 50 ms more.
    let most = entry * 4 + Duration::from_millis(20);
    assert!(pool.max(bridge) < most, "an entry {entry:?}, a pool {pool:?}, a bridge {bridge:?}");
    alone.end().await;
}
