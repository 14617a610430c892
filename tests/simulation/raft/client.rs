//! Clients that write and read through any member, and repeat a request until they know what became of it.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use seedbed_kinds::Rng;
use seedbed_model::{
    Change, ClusterState, Command, Expect, Key, PlacementPolicy, Put, Reply, Revision, Spec, Stage, Timestamp, Write,
};
use tokio::time::{Instant, sleep};

use super::bugs::Flaw;
use super::history::{Act, Operation};
use super::member::Life;
use super::network::LATE_MAX;
use super::world::World;
use crate::rng::Seeded;

/// They share few objects, so that they meet.
const OBJECTS: u64 = 4;
/// The longest pause between two operations, in milliseconds.
const PAUSE_MS_MAX: u64 = 300;
/// The pause before a request is repeated.
const AGAIN: Duration = Duration::from_millis(30);

/// One client.
pub struct Client {
    world: Arc<World>,
    name: String,
    dice: Seeded,
    /// Numbers its requests.
    requests: u64,
}

impl Client {
    pub fn new(world: &Arc<World>, number: usize) -> Self {
        let name = format!("client {number}");
        Self { world: Arc::clone(world), dice: world.dice(&name), name, requests: 0 }
    }

    /// Works until the run is over, and ends with no request open.
    pub async fn work(mut self) {
        while !self.world.is_over() {
            sleep(Duration::from_millis(self.dice.below(PAUSE_MS_MAX))).await;
            match self.dice.below(10) {
                0..=5 => self.write().await,
                6..=8 => self.read().await,
                _ => self.glance(),
            }
        }
    }

    /// Writes something on every one of these members, each by itself.
    pub async fn write_through(mut self, lives: &[Arc<Life>]) {
        for life in lives {
            let (called, command) = (self.world.instant(), self.command(None));
            match life.store.submit(command.clone()).await {
                Ok(reply) => self.record(called, life, Act::Write { command, reply }),
                Err(error) => self.world.broken("recovery", format!("nothing can be written on {}: {error}", life.id)),
            }
        }
    }

    fn somebody(&mut self) -> Option<Arc<Life>> {
        let lives = self.world.lives();
        self.dice.pick(&lives).cloned()
    }

    async fn write(&mut self) {
        let known = self.somebody().and_then(|life| life.store.state().ok());
        let (called, mut command) = (self.world.instant(), self.command(known.as_ref()));
        let mut tries = 0;
        loop {
            if let Some(life) = self.somebody() {
                tries += 1;
                if tries == 2 {
                    self.world.count("requests repeated");
                }
                let reply = tokio::select! {
                    biased;
                    () = life.ended() => None,
                    reply = life.store.submit(command.clone()) => reply.ok(),
                };
                if let Some(reply) = reply {
                    return self.record(called, &life, Act::Write { command, reply });
                }
                match (self.world.flaw(), &mut command) {
                    (Flaw::SilenceIsRefusal, _) => return,
                    (Flaw::RetryIsNew, Command::Write(write)) => write.request.push('+'),
                    _ => {}
                }
            }
            sleep(AGAIN).await;
        }
    }

    /// Reads what is current. When that fails it says nothing.
    async fn read(&mut self) {
        let Some(life) = self.somebody() else { return };
        let called = self.world.instant();
        if self.world.flaw() != Flaw::CopyIsThePresent {
            let is_current = tokio::select! {
                biased;
                () = life.ended() => false,
                revision = life.store.read_index() => revision.is_ok(),
            };
            if !is_current {
                return;
            }
        }
        if let Ok(state) = life.store.state() {
            self.record(called, &life, Act::Read(state));
        }
    }

    /// Reads the copy of some member, which never goes back while that runs.
    fn glance(&mut self) {
        let Some(life) = self.somebody() else { return };
        let called = self.world.instant();
        let Ok(state) = life.store.state() else { return };
        let seen = life.seen.fetch_max(state.revision.0, Ordering::Relaxed);
        if seen > state.revision.0 {
            self.world.broken("reads", format!("member {} goes back from {seen} to {}", life.id, state.revision));
        }
        if let Some(age) = life.store.freshness().age {
            self.check_age(&life, age, state.revision);
        }
        self.record(called, &life, Act::Glance(state));
    }

    /// A copy that was the present so long ago has all that was known then. A leader's word may have been under way.
    fn check_age(&self, life: &Life, age: Duration, revision: Revision) {
        let Some(then) = Instant::now().checked_sub(age + LATE_MAX) else { return };
        let known = self.world.with(|state| state.told.iter().rev().find(|(at, _)| *at < then).copied());
        if let Some((_, known)) = known.filter(|(_, known)| *known > revision) {
            let (id, ms) = (life.id, age.as_millis());
            self.world
                .broken("freshness", format!("member {id} at {revision} is {ms} ms old, and {known} was known then"));
        }
    }

    fn record(&self, called: u64, life: &Life, act: Act) {
        let (told, what) = match &act {
            Act::Write { reply: Reply::Applied { revision }, .. } => (format!("has written {revision}"), "writes"),
            Act::Write { .. } => ("was refused".to_owned(), "writes refused"),
            Act::Read(state) => (format!("has read {}", state.revision), "reads"),
            Act::Glance(_) => ("looks".to_owned(), "glances"),
        };
        self.world.count(what);
        let who = format!("{} through {}", self.name, life.id);
        self.world.tell(format!("{who} {told}"));
        let answered = self.world.instant();
        let operation = Operation { who, called, answered, act };
        self.world.with(|state| {
            let newest = state.told.last().map_or(Revision(0), |(_, newest)| *newest);
            let told = operation.revision().unwrap_or_default();
            state.told.push((Instant::now(), newest.max(told)));
            state.operations.push(operation);
        });
    }

    /// A write of one object or of two; most only hold if the first is as this client knows it.
    fn command(&mut self, known: Option<&ClusterState>) -> Command {
        self.requests += 1;
        let request = format!("{} {}", self.name, self.requests);
        let first = self.dice.below(OBJECTS);
        let key = object(first);
        let mut changes = match self.dice.below(8) {
            0 => vec![Change::Forget { key: key.clone() }],
            _ => vec![put(key.clone(), &request)],
        };
        if self.dice.percent(20) {
            changes.push(put(object((first + 1) % OBJECTS), &request));
        }
        let version = |known: &ClusterState| known.get(&key).map(seedbed_model::Object::version);
        let expect = known.filter(|_| self.dice.percent(70)).map(|known| Expect::at(key.clone(), version(known)));
        let (at, by) = (Timestamp(self.dice.below(1 << 40).cast_signed()), self.name.clone());
        Command::Write(Write { request, at, by, origin: None, expect: expect.into_iter().collect(), changes })
    }
}

fn object(number: u64) -> Key {
    Key::new("profile", &format!("p{number}"))
}

fn put(key: Key, text: &str) -> Change {
    let spec = Spec([("description".to_owned(), text.into())].into_iter().collect());
    Change::Put(Put {
        key,
        placement_policy: PlacementPolicy::Record,
        stage: Stage::Live,
        spec,
        applied: None,
        management: None,
        references: Default::default(),
        placements: Default::default(),
    })
}

/// What a change of these clients touches.
pub fn keys(change: &Change) -> Option<&Key> {
    match change {
        Change::Put(put) => Some(&put.key),
        Change::Forget { key } => Some(key),
        _ => None,
    }
}
