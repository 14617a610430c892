//! What the tasks of one run share: members, network, clock, and a record of what happened.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use seedbed_model::Revision;
use tokio::time::Instant;

use super::bugs::{self, Flaw};
use super::history::Operation;
use super::member::{Life, Member};
use super::network::Network;
use super::process::{Outcome, Run, Violation};
use crate::rng::Seeded;

/// One run. There is one thread, so that nobody ever waits for the lock.
pub struct World {
    pub run: Run,
    flaw: Flaw,
    pub begun: Instant,
    state: Mutex<State>,
}

/// What changes.
pub struct State {
    pub members: BTreeMap<u64, Member>,
    pub network: Network,
    pub operations: Vec<Operation>,
    /// The newest revision that anybody was told of, from an instant on.
    pub told: Vec<(Instant, Revision)>,
    /// For one of the planted bugs: the read index that each member gave first.
    pub read_indexes: BTreeMap<u64, Bytes>,
    /// Whether faults and clients come to their end.
    pub is_over: bool,
    instant: u64,
    counts: BTreeMap<String, u64>,
    trace: Vec<String>,
}

impl World {
    pub fn new(run: Run) -> Arc<Self> {
        let state = State {
            members: BTreeMap::new(),
            network: Network::new(Seeded::new(run.seed, "network")),
            operations: Vec::new(),
            told: Vec::new(),
            read_indexes: BTreeMap::new(),
            is_over: false,
            instant: 0,
            counts: BTreeMap::new(),
            trace: Vec::new(),
        };
        Arc::new(Self { flaw: bugs::flaw(&run.bug), run, begun: Instant::now(), state: Mutex::new(state) })
    }

    /// Looks at what changes, or changes it.
    pub fn with<T>(&self, work: impl FnOnce(&mut State) -> T) -> T {
        work(&mut self.state.lock().expect("a violation ends the process"))
    }

    pub fn flaw(&self) -> Flaw {
        self.flaw
    }

    pub fn dice(&self, purpose: &str) -> Seeded {
        Seeded::new(self.run.seed, purpose)
    }

    pub fn is_over(&self) -> bool {
        self.with(|state| state.is_over)
    }

    /// A new instant after all that were before.
    pub fn instant(&self) -> u64 {
        self.with(|state| {
            state.instant += 1;
            state.instant
        })
    }

    /// How long each copy of a message is under way.
    pub fn copies(&self, from: u64, to: u64) -> Vec<Duration> {
        let copies = self.with(|state| state.network.copies(from, to));
        self.count("messages");
        match copies.len() {
            0 => self.count("messages lost"),
            1 => {}
            _ => self.count("messages doubled"),
        }
        copies
    }

    /// The present life of a member.
    pub fn life(&self, id: u64) -> Option<Arc<Life>> {
        self.with(|state| state.members.get(&id)?.life.clone())
    }

    /// Whether a member still has the life with this number.
    pub fn is_alive(&self, id: u64, life: u64) -> bool {
        self.with(|state| state.members.get(&id).is_some_and(|member| member.present == Some(life)))
    }

    /// All members that run.
    pub fn lives(&self) -> Vec<Arc<Life>> {
        self.with(|state| state.members.values().filter_map(|member| member.life.clone()).collect())
    }

    /// The member that leads, as it believes itself.
    pub fn leader(&self) -> Option<Arc<Life>> {
        let leads = |life: &Arc<Life>| life.store.leadership().borrow().is_me;
        let term = |life: &Arc<Life>| life.store.leadership().borrow().term;
        self.lives().into_iter().filter(leads).max_by_key(term)
    }

    /// Counts something that happened.
    pub fn count(&self, what: &str) {
        self.with(|state| match state.counts.get_mut(what) {
            Some(count) => *count += 1,
            None => drop(state.counts.insert(what.to_owned(), 1)),
        });
    }

    /// Notes something that happened. The directory of a run is another one each time, and is left out.
    pub fn tell(&self, what: impl Display) {
        let line = format!("{:6} ms  {what}", self.begun.elapsed().as_millis());
        let line = line.replace(&*self.run.dir.to_string_lossy(), "");
        self.with(|state| state.trace.push(line));
    }

    /// Ends the run because a promise was broken.
    pub fn broken(&self, invariant: &str, detail: impl Display) -> ! {
        self.tell(format!("broken: {invariant}"));
        self.end(Some(Violation { invariant: invariant.to_owned(), detail: detail.to_string() }))
    }

    /// Ends the run.
    pub fn end(&self, violation: Option<Violation>) -> ! {
        let (counts, trace) = self.with(|state| (std::mem::take(&mut state.counts), std::mem::take(&mut state.trace)));
        self.run.end(&Outcome { violation, counts, trace })
    }
}
