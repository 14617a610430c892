//! One simulated member: a machine that lasts, a copy of the state that lags, and a loop that can die.

use seedbed_host::StepsUnderWay;
use seedbed_model::{ClusterState, Key, MemberName, Object, PlacementReport, Revision, Timestamp};
use seedbed_reconcile::{Controller, Lister, Trigger, UnsentReports};
use seedbed_store::StoreError;
use tokio::sync::watch;

use crate::bugs::Bug;
use crate::log::Log;
use crate::machine::{Machine, poll_once};
use crate::rng::Seeded;

/// One member of the simulated cluster.
pub struct Member {
    pub name: MemberName,
    pub machine: Machine,
    /// The state as this member has applied it.
    pub replica: ClusterState,
    n_applied: usize,
    /// It does nothing before it has applied so many entries: what the cluster knew when it started.
    n_needed: usize,
    /// What is lost in a crash; `None` while the daemon does not run.
    mind: Option<Mind>,
    has_looked_at_all: bool,
    seed: u64,
    n_starts: u64,
    /// How often it died while it worked on something.
    pub n_torn: u64,
}

#[derive(Default)]
struct Mind {
    /// Made at the first look.
    controller: Option<Controller>,
    unsent: UnsentReports,
    dice: Option<Seeded>,
}

/// What [`seedbed_reconcile::run_member`] reads from the store, as a bug lets the member see it.
struct Seen<'a> {
    state: &'a ClusterState,
    bug: &'static Bug,
}

impl Lister for Seen<'_> {
    fn revision(&self) -> Revision {
        self.state.revision
    }

    fn get(&self, key: &Key) -> Result<Option<Object>, StoreError> {
        let found = self.state.get(key).cloned();
        Ok((self.bug.objects)(found.into_iter().collect()).pop())
    }

    fn work(&self, member: &MemberName) -> Result<Vec<Object>, StoreError> {
        Lister::work(self.state, member).map(self.bug.objects)
    }

    fn in_waves(&self) -> Result<Vec<Object>, StoreError> {
        self.state.in_waves().map(self.bug.objects)
    }

    fn placed(&self, member: &MemberName) -> Result<Vec<Object>, StoreError> {
        Lister::placed(self.state, member).map(self.bug.objects)
    }
}

/// The state as a member sees it that takes the running instances of others for its own.
fn with_all_instances_on(member: &MemberName, state: &ClusterState) -> ClusterState {
    let mut state = state.clone();
    let runs = |object: &&mut Object| object.spec.text("state") == "running" && object.has_arrived();
    for instance in state.objects.values_mut().filter(runs) {
        let Some(mut placement) = instance.placements.values().next().cloned() else { continue };
        (placement.observed, placement.applied_generation, placement.config) = Default::default();
        instance.placements.entry(member.clone()).or_insert(placement);
    }
    state
}

impl Member {
    pub fn new(name: &MemberName, seed: u64) -> Self {
        Self {
            name: name.clone(),
            machine: Machine::new(),
            replica: ClusterState::default(),
            n_applied: 0,
            n_needed: 0,
            mind: None,
            has_looked_at_all: false,
            seed,
            n_starts: 0,
            n_torn: 0,
        }
    }

    pub fn is_up(&self) -> bool {
        self.mind.is_some()
    }

    pub fn is_busy(&self) -> bool {
        self.mind.as_ref().and_then(|mind| mind.controller.as_ref()).is_some_and(Controller::is_working)
    }

    /// Starts the daemon with nothing in mind. First it asks the cluster how far the log is.
    pub fn start(&mut self, log: &Log) {
        self.n_needed = log.len();
        self.n_starts += 1;
        let dice = Seeded::new(self.seed, &format!("{} {}", self.name, self.n_starts));
        self.mind = Some(Mind { dice: Some(dice), ..Mind::default() });
        self.has_looked_at_all = false;
    }

    /// Kills it, wherever it is. What it did to its machine stays.
    pub fn crash(&mut self) {
        self.n_torn += u64::from(self.is_busy());
        self.mind = None;
    }

    /// The power fails: the last entries that were applied were not on disk yet, and mounts and bridges are gone.
    pub fn lose_power(&mut self, log: &Log, n_entries: usize, now: Timestamp) {
        self.crash();
        let n_applied = self.n_applied.saturating_sub(n_entries);
        (self.replica, self.n_applied) = (ClusterState::default(), 0);
        self.catch_up(log, n_applied);
        self.machine.fake.reboot();
        self.machine.rebooted_at = Some(now);
    }

    /// Applies some entries of the log.
    pub fn catch_up(&mut self, log: &Log, n_entries: usize) {
        for entry in log.after(self.n_applied).iter().take(n_entries) {
            entry.apply_to(&mut self.replica);
            self.n_applied += 1;
        }
    }

    /// Runs the loop a little: it looks at the state, and everything that it works on goes a step further. Returns what it
    /// has to report.
    pub fn run(&mut self, trigger: Trigger, bug: &'static Bug) -> Vec<PlacementReport> {
        if self.n_applied < self.n_needed && !bug.hasty {
            return Vec::new();
        }
        // Everything is looked at once the last look at everything has been worked off.
        let trigger = match self.is_busy() {
            true => Trigger::Change,
            false if !self.has_looked_at_all => Trigger::Resync,
            false => trigger,
        };
        let Some(Mind { controller, unsent, dice: Some(dice) }) = &mut self.mind else { return Vec::new() };
        self.has_looked_at_all = true;
        let controller = controller.get_or_insert_with(|| {
            let under_way = watch::Sender::new(StepsUnderWay::new());
            Controller::new(self.name.clone(), self.machine.host(bug.covets), under_way)
        });
        if bug.acts {
            let mistaken = bug.ignores_placement.then(|| with_all_instances_on(&self.name, &self.replica));
            let seen = Seen { state: mistaken.as_ref().unwrap_or(&self.replica), bug };
            controller.sync(&seen, trigger).expect("memory can be read");
            controller.start(&seen);
            let _ = poll_once(&mut Box::pin(controller.ended(dice)));
            controller.start(&seen);
        }
        let objects = match trigger {
            Trigger::Resync => Lister::placed(&self.replica, &self.name),
            Trigger::Change => Lister::work(&self.replica, &self.name),
        };
        let objects = objects.expect("memory can be read");
        unsent.add((bug.reports)(&self.name, &objects, controller.take_reports()));
        unsent.take()
    }

    /// The reports were not taken, and the member knows.
    pub fn not_sent(&mut self, reports: &[PlacementReport]) {
        if let Some(mind) = &mut self.mind {
            mind.unsent.put_back(reports.to_vec());
        }
    }
}
