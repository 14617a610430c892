//! The reconciler of one member, without its store and its loop: it is given the state, works on what is due, and
//! returns reports. The simulator runs the same code.
//!
//! To drop it is the same as a crash between two steps. That is safe, because every attempt first observes the host.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::sync::watch;
use tokio::time::Instant;

use super::after_boot::AfterBoot;
use super::attempt::{FinishedAttempt, attempt};
use super::attempts::{Attempts, Next};
use super::backoff::wait_ms;
use super::input_watch::InputWatch;
use super::lister::Lister;
use super::status_update::StatusUpdate;
use super::task::{Decider, Registry, Task, TaskVersion, put_in_start_order};
use super::work_queue::{Trigger, WorkQueue};
use seedbed_host::{MemberServices, StepContext, StepsUnderWay};
use seedbed_kinds::{self as kinds, ActOutcome, Rng};
use seedbed_model::{
    AttemptMetrics, AttemptResult, Key, KindName, MemberName, Object, PlacementReport, ReasonCode, Timestamp,
};
use seedbed_plan::RolloutProgress;
use seedbed_store::StoreError;

/// How often an object that waits for others checks them.
const AWAIT_MS: u64 = 1_000;

/// Reconciles the objects of one member.
pub struct Controller {
    me: MemberName,
    services: MemberServices,
    registry: Registry,
    queue: WorkQueue<Task>,
    at_work: BTreeMap<Key, AtWork>,
    running: FuturesUnordered<Running>,
    attempts: Attempts,
    inputs: InputWatch,
    /// The objects on hold, which only users may change now.
    held: BTreeSet<Key>,
    is_unconfirmed: bool,
    /// The kinds in the rollouts that this member waits in: what others report of them may start its wave.
    kinds_in_waves: BTreeSet<KindName>,
    /// Whether it has yet to look at all objects of a confirmed state.
    is_starting: bool,
    after_boot: AfterBoot,
    reports: Vec<PlacementReport>,
    tally: AttemptMetrics,
    under_way: watch::Sender<StepsUnderWay>,
}

type Running = Pin<Box<dyn Future<Output = FinishedAttempt> + Send>>;

/// A running attempt.
struct AtWork {
    version: TaskVersion,
    since: Instant,
    cancel: watch::Sender<bool>,
    /// Whether the host has changed since it began.
    is_outdated: bool,
}

impl Controller {
    /// A controller without any memory. Long steps publish their progress in `under_way`.
    pub fn new(me: MemberName, services: MemberServices, under_way: watch::Sender<StepsUnderWay>) -> Self {
        Self::with_kinds(me, services, under_way, kinds::find)
    }

    /// The same with the kinds of a test.
    pub(super) fn with_kinds(
        me: MemberName,
        services: MemberServices,
        under_way: watch::Sender<StepsUnderWay>,
        registry: Registry,
    ) -> Self {
        Self {
            me,
            after_boot: AfterBoot::new(services.host.containers.as_ref()),
            services,
            registry,
            queue: WorkQueue::default(),
            at_work: BTreeMap::new(),
            running: FuturesUnordered::new(),
            attempts: Attempts::default(),
            inputs: InputWatch::default(),
            held: BTreeSet::new(),
            is_unconfirmed: false,
            kinds_in_waves: BTreeSet::new(),
            is_starting: true,
            reports: Vec::new(),
            tally: AttemptMetrics::default(),
            under_way,
        }
    }

    /// Sets the objects on hold: drift of these, and of no others, is only reported from now on.
    pub fn hold(&mut self, held: BTreeSet<Key>) {
        self.held = held;
    }

    /// Sets whether the state was as new as anywhere in the cluster since this member started. Until then, an object that
    /// may be on one member only is left as it is: another member may have it by now.
    pub fn confirm(&mut self, is_confirmed: bool) {
        self.is_unconfirmed = !is_confirmed;
    }

    /// Reads the state: queues the objects that are due, removes those that are no longer wanted, and cancels a long
    /// step when its object has changed. With [`Trigger::Resync`] all objects that are placed here are due.
    ///
    /// # Errors
    /// When the state cannot be read. The controller keeps what it knows.
    pub fn sync(&mut self, state: &dyn Lister, trigger: Trigger) -> Result<(), StoreError> {
        let objects = self.objects(state, trigger)?;
        self.cancel_removed(&objects, state)?;
        let now = self.services.host.clock.now();
        self.attempts.keep(&self.me, &objects, trigger);
        if trigger == Trigger::Resync {
            self.after_boot.list(&objects);
        }
        let mut tasks = self.tasks(&objects, state, trigger, now)?;
        if self.is_starting && trigger == Trigger::Resync && !self.is_unconfirmed {
            self.is_starting = false;
            put_in_start_order(&mut tasks);
        }
        let reports = objects.iter().filter_map(|object| self.attempts.unreported(&self.me, object, now));
        self.reports.extend(reports);
        self.enqueue(tasks, trigger);
        self.attempts.postpone(|key| !self.queue.has(key), now);
        if trigger == Trigger::Resync {
            let placed: BTreeSet<&Key> = objects.iter().map(|object| &object.key).collect();
            self.inputs.retain(|user| placed.contains(user));
        }
        Ok(())
    }

    /// Makes an object due, because its state on the host has changed.
    pub(super) fn observe_again(&mut self, key: &Key) {
        match self.at_work.get_mut(key) {
            Some(at_work) => at_work.is_outdated = true,
            None => self.attempts.repeat(key, self.services.host.clock.now()),
        }
    }

    /// Starts an attempt at every object that is ready.
    pub fn start(&mut self, state: &dyn Lister) {
        while let Some((key, mut task)) = self.queue.next() {
            if !self.is_current(&task, state) {
                self.queue.done(&key);
                continue;
            }
            self.after_boot.adjust(&mut task);
            let (cancel, cancelled) = watch::channel(false);
            let context = StepContext::new(key.clone(), self.under_way.clone(), cancelled);
            self.at_work.insert(
                key,
                AtWork { version: task.version.clone(), since: Instant::now(), cancel, is_outdated: false },
            );
            self.running.push(Box::pin(attempt(self.services.clone(), task, context)));
        }
        if !self.is_starting && !self.is_working() {
            self.after_boot.finish(self.services.host.containers.as_ref());
        }
    }

    /// Works until an attempt has ended. Returns at once when none is running. May be dropped and called again.
    pub async fn ended(&mut self, rng: &mut (dyn Rng + Send)) {
        if let Some(ended) = self.running.next().await {
            self.end(ended, rng);
        }
    }

    /// Cancels every step that can be cancelled. Others run to their end.
    pub fn cancel(&self) {
        for at_work in self.at_work.values() {
            at_work.cancel.send_replace(true);
        }
    }

    /// The kinds of all objects that are inputs of others here.
    pub fn input_kinds(&self) -> BTreeSet<KindName> {
        self.inputs.kinds() | &self.kinds_in_waves
    }

    /// Whether an attempt is running.
    pub fn is_working(&self) -> bool {
        !self.running.is_empty()
    }

    /// Whether an attempt that began within this time is still running: it may end soon, as most do.
    pub fn is_working_since(&self, within: Duration) -> bool {
        self.at_work.values().any(|it| it.since.elapsed() < within)
    }

    /// The time of the next attempt at an object that has failed.
    pub fn next_due(&self) -> Option<Timestamp> {
        // A queued object waits for others, not for a time.
        self.attempts.failing().filter(|(key, _)| !self.queue.has(key)).map(|(_, due)| due).min()
    }

    /// Takes the reports that have come up since the last call.
    pub fn take_reports(&mut self) -> Vec<PlacementReport> {
        std::mem::take(&mut self.reports)
    }

    /// Takes the metrics of the attempts since the last call.
    pub fn take_tally(&mut self) -> AttemptMetrics {
        std::mem::take(&mut self.tally)
    }

    /// The objects to check. After a resync these are all that are placed here. Otherwise they are those that need
    /// action, those whose last attempt failed (the store may not know that yet), and those with a changed input.
    fn objects(&self, state: &dyn Lister, trigger: Trigger) -> Result<Vec<Object>, StoreError> {
        if trigger == Trigger::Resync {
            return state.placed(&self.me);
        }
        let mut objects = state.work(&self.me)?;
        let known: BTreeSet<Key> = objects.iter().map(|object| object.key.clone()).collect();
        let mut more = self.inputs.stale(state, &self.me)?;
        more.extend(self.attempts.failing().map(|(key, _)| key.clone()));
        // Before the first attempt at an object, only a resync finds its changed input.
        for (key, task) in self.queue.iter() {
            if task.trigger == Trigger::Change && !known.contains(key) {
                more.insert(key.clone());
            }
        }
        for key in more.difference(&known) {
            objects.extend(state.get(key)?);
        }
        Ok(objects)
    }

    fn cancel_removed(&self, objects: &[Object], state: &dyn Lister) -> Result<(), StoreError> {
        for (key, at_work) in &self.at_work {
            let is_listed = objects.iter().any(|object| object.key == *key);
            let is_here = |object: Object| object.placements.contains_key(&self.me);
            if !is_listed && !state.get(key)?.is_some_and(is_here) {
                at_work.cancel.send_replace(true);
            }
        }
        Ok(())
    }

    fn tasks(
        &mut self,
        objects: &[Object],
        state: &dyn Lister,
        trigger: Trigger,
        now: Timestamp,
    ) -> Result<Vec<Task>, StoreError> {
        let waits = |object: &Object| object.management.waves.as_ref().is_some_and(|it| it.kept.contains_key(&self.me));
        // The current wave depends on all objects of the change, also on those of other members.
        let all = if objects.iter().any(waits) { state.in_waves()? } else { Vec::new() };
        self.kinds_in_waves = all.iter().map(|object| object.key.kind.clone()).collect();
        let (as_of, waves) = (state.revision(), RolloutProgress::of_all(&all));
        let Self { me, registry, held, is_unconfirmed, .. } = &*self;
        let (registry, is_unconfirmed) = (*registry, *is_unconfirmed);
        let decider = Decider { me, registry, state, as_of, held, is_unconfirmed, waves };
        let mut tasks = Vec::new();
        for object in objects {
            let task = decider.task(object, trigger)?;
            tasks.extend(task.filter(|task| self.attempts.is_due(&object.key, &task.version, trigger, now)));
        }
        Ok(tasks)
    }

    fn enqueue(&mut self, tasks: Vec<Task>, trigger: Trigger) {
        let wanted: BTreeSet<Key> = tasks.iter().map(|task| task.object.key.clone()).collect();
        let is_still_due = |key: &Key, task: &Task| {
            wanted.contains(key) || (trigger == Trigger::Change && task.trigger == Trigger::Resync)
        };
        self.queue.retain(is_still_due);
        for mut task in tasks {
            let key = &task.object.key;
            if let Some(at_work) = self.at_work.get(key) {
                let is_up_to_date = at_work.version == task.version && !*at_work.cancel.borrow();
                // The attempt may have observed the host before something was lost: after a resync another attempt
                // follows, and stays queued whatever else changes meanwhile.
                if is_up_to_date && trigger == Trigger::Change {
                    if self.queue.get(key).is_some_and(|waiting| waiting.version != task.version) {
                        self.queue.remove(key);
                    }
                    continue;
                }
                match is_up_to_date {
                    true => task.trigger = Trigger::Resync,
                    false => drop(at_work.cancel.send_replace(true)),
                }
            }
            let is_same = |waiting: &Task| waiting.version == task.version && waiting.trigger <= task.trigger;
            if !self.queue.get(key).is_some_and(is_same) {
                self.queue.add(key.clone(), task.trigger, task.gates.clone(), task);
            }
        }
    }

    /// Whether a decision is still valid. A changed object has been queued again by now. Only an object that is checked
    /// by a resync may have left this member without any event.
    fn is_current(&self, task: &Task, state: &dyn Lister) -> bool {
        if task.trigger == Trigger::Change {
            return true;
        }
        // If the object has failed meanwhile, its next attempt waits until it is due.
        let key = &task.object.key;
        if !self.attempts.is_due(key, &task.version, Trigger::Resync, self.services.host.clock.now()) {
            return false;
        }
        if task.as_of == state.revision() {
            return true;
        }
        let is_here = |object: Object| task.version.is_of(&object) && object.placements.contains_key(&self.me);
        // If the store does not answer, the decision stays valid.
        state.get(key).map_or(true, |object| object.is_some_and(is_here))
    }

    fn end(&mut self, ended: FinishedAttempt, rng: &mut dyn Rng) {
        let FinishedAttempt { task, outcome, took_ms } = ended;
        let (key, now) = (task.object.key.clone(), self.services.host.clock.now());
        self.queue.done(&key);
        let is_outdated = self.at_work.remove(&key).is_some_and(|at_work| at_work.is_outdated);
        let has_failed = matches!(&outcome, ActOutcome::Failed(error) if error.reason != ReasonCode::AwaitsOthers);
        let ending = if has_failed { AttemptResult::Failed } else { AttemptResult::Done };
        self.tally.record(&key.kind, ending, took_ms);
        if matches!(outcome, ActOutcome::Converged { .. } | ActOutcome::Gone) {
            self.after_boot.converged(&key);
        }
        if task.version.is_kept {
            if let ActOutcome::Failed(error) = outcome {
                tracing::warn!(object = %key, %error, "the version that this member keeps until its wave could not be restored");
            }
            return;
        }
        let (status, next) = match outcome {
            ActOutcome::Converged { computed, steps, notice } => {
                (StatusUpdate::done(&task, computed, &steps, notice, now), Next::AtResync)
            }
            ActOutcome::Drifted { steps } => (StatusUpdate::left_alone(&task, &steps), Next::AtResync),
            ActOutcome::Gone => (StatusUpdate::gone(), Next::AtResync),
            ActOutcome::Cancelled => return,
            ActOutcome::Failed(error) if !has_failed => {
                let due = Timestamp(now.0.saturating_add_unsigned(AWAIT_MS));
                (StatusUpdate::awaiting(&task, &error), Next::At { due, failures: 0 })
            }
            ActOutcome::Failed(error) => {
                tracing::warn!(object = %key, %error, "an attempt failed");
                let failures = self.attempts.failures(&task).saturating_add(1);
                let wait_ms = wait_ms(failures, error.lasting, rng);
                let due = Timestamp(now.0.saturating_add_unsigned(wait_ms));
                (StatusUpdate::failed(&task, &error, wait_ms), Next::At { due, failures })
            }
        };
        self.inputs.saw(&key, &task.work.local.inputs);
        if next == Next::AtResync {
            let freed = if status.phase.is_none() { task.gates.occupies.clone() } else { BTreeSet::new() };
            self.attempts.make_due(&key, &freed, now);
        }
        let object = task.object.clone();
        self.attempts.record(task, status, next);
        if is_outdated {
            self.observe_again(&key);
        }
        // No report is needed when a newer request is queued.
        if self.queue.get(&key).is_none_or(|waiting| waiting.trigger == Trigger::Resync) {
            self.reports.extend(self.attempts.unreported(&self.me, &object, now));
        }
    }
}
