//! One member with a state in memory, which applies its reports at once by the rules of the store.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::Instant;

use super::{guest, me};
use crate::{Controller, Trigger};
use seedbed_fake::FakeHost;
use seedbed_host::StepsUnderWay;
use seedbed_kinds::registry::fixed_rng::Lowest;
use seedbed_model::{
    Change, Command, Config, Key, Object, PlacementPolicy, PlacementReport, Put, Report, Revision, Spec, Stage,
    Timestamp, Write,
};
use seedbed_store::MemoryState;

pub struct Bench {
    pub machine: FakeHost,
    pub store: MemoryState,
    pub controller: Controller,
    pub under_way: watch::Sender<StepsUnderWay>,
    begun: Instant,
    /// When each object was first converged.
    pub converged: BTreeMap<Key, Duration>,
}

impl Bench {
    pub fn new() -> Self {
        let (machine, under_way) = (FakeHost::new(), watch::Sender::default());
        let controller = Controller::with_kinds(me(), machine.member(), under_way.clone(), guest::registry);
        let (store, begun, converged) = (MemoryState::default(), Instant::now(), BTreeMap::new());
        Self { machine, store, controller, under_way, begun, converged }
    }

    pub fn commit(&mut self, command: &Command) {
        let revision = Revision(self.store.state.revision.0 + 1);
        self.store.apply(revision, command);
    }

    pub fn write(&mut self, change: Change) {
        let request = format!("request {}", self.store.state.revision.0);
        let (at, by) = (Timestamp(0), "test".to_owned());
        self.commit(&Command::Write(Write { request, at, by, origin: None, expect: vec![], changes: vec![change] }));
    }

    pub fn put(&mut self, key: &Key, placement_policy: PlacementPolicy, spec: &serde_json::Value) {
        let spec = Spec(spec.as_object().expect("an object").clone());
        let is_placed = placement_policy != PlacementPolicy::Record;
        let placements = is_placed.then(|| (me(), Config::default())).into_iter().collect();
        let (key, stage) = (key.clone(), Stage::Live);
        self.write(Change::Put(Put {
            key,
            placement_policy,
            stage,
            spec,
            applied: None,
            management: None,
            references: Default::default(),
            placements,
        }));
    }

    /// Starts all attempts that are ready, as the member's loop does.
    pub fn sync(&mut self, trigger: Trigger) {
        self.controller.sync(&self.store.state, trigger).expect("memory can be read");
        self.controller.start(&self.store.state);
    }

    /// Works until one attempt has ended, or for `limit`.
    pub async fn work(&mut self, limit: Duration) -> Vec<PlacementReport> {
        let _ = tokio::time::timeout(limit, self.controller.ended(&mut Lowest)).await;
        let entries = self.controller.take_reports();
        if !entries.is_empty() {
            self.commit(&Command::Report(Report { at: Timestamp(0), entries: entries.clone() }));
        }
        let (objects, now) = (self.store.state.objects.values(), self.begun.elapsed());
        for key in objects.filter(|object| object.is_converged()).map(|object| object.key.clone()) {
            self.converged.entry(key).or_insert(now);
        }
        entries
    }

    /// Works until there is nothing more to do.
    pub async fn settle(&mut self) {
        self.sync(Trigger::Change);
        while self.controller.is_working() {
            self.work(Duration::MAX).await;
            self.sync(Trigger::Change);
        }
    }

    pub fn object(&self, key: &Key) -> &Object {
        &self.store.state.objects[key]
    }
}
