//! The loop of one member: it wakes when the state changes or something is due, passes the state to the controller, and
//! sends its reports. What is to be done, and in which order, is decided elsewhere.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::backoff::store_wait_ms;
use super::controller::Controller;
use super::reporter::{self, COALESCE, ReportBatch};
use super::work_queue::Trigger;
use seedbed_host::{Clock, Host, MemberServices, StepsUnderWay};
use seedbed_kinds::{self as kinds, Resource as _, Rng, SeededRng};
use seedbed_model::{AttemptMetrics, KindName, MemberName};
use seedbed_store::{Store, StoreError, TopicSubscription};

/// How often everything on the host is checked without an event: not every change on a host causes one. Losses do.
const RESYNC_EVERY: Duration = Duration::from_secs(60);

/// The least time between two looks at the state, so that a flood of writes costs few looks.
const REST: Duration = Duration::from_millis(2);

/// A look takes long when there is much to do: the pause after it is this many times as long.
const REST_FACTOR: u32 = 4;

/// After this time without a leader, the member acts on the state that it knows: its networks and mounts must come up.
/// What may be on one member only waits longer: see [`Controller::confirm`].
const CATCH_UP_MAX: Duration = Duration::from_secs(10);

/// What a member's loop publishes about its work. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Activity {
    /// The attempts since the daemon started, counted.
    pub tally: watch::Sender<AttemptMetrics>,
    /// The progress of long steps.
    pub under_way: watch::Sender<StepsUnderWay>,
}

/// Keeps this member's host in the stored state, until `shutdown` is true or its sender is dropped.
///
/// `clock` is the one that all members share: it decides when holds end. `me` is this member's name, which a join or a
/// rename changes. The loop begins with all objects that are placed here, because bridges and mounts do not outlive a
/// reboot.
pub async fn run_member(
    store: Store,
    services: MemberServices,
    clock: Arc<dyn Clock>,
    mut me: watch::Receiver<MemberName>,
    mut rng: Box<dyn Rng + Send>,
    activity: Activity,
    shutdown: watch::Receiver<bool>,
) {
    let (outbox, queued) = mpsc::unbounded_channel();
    let jitter = Box::new(SeededRng::new(rng.below(u64::MAX)));
    let reporter = reporter::run(store.clone(), Arc::clone(&services.host.clock), queued, jitter);
    let name = me.borrow_and_update().clone();
    let controller = Controller::new(name.clone(), services.clone(), activity.under_way.clone());
    let changes = WatchedChanges::new(&store, name);
    let now = Instant::now();
    let member = MemberLoop {
        store,
        services,
        clock,
        controller,
        changes,
        activity,
        outbox,
        resync_at: now,
        rest_until: now,
        store_failures: 0,
        is_confirmed: false,
    };
    tokio::select! {
        () = reporter => {}
        () = member.run(me, rng.as_mut(), shutdown) => {}
    }
}

/// Waits until the state here is as new as it was anywhere at the time of the call. After a power failure, the state of
/// a member may be older than its host: it would create again what it has removed.
async fn catch_up(store: &Store) {
    while let Err(error) = store.read_index().await {
        tracing::debug!(%error, "waiting for the cluster before the first check of the host");
        sleep(Duration::from_millis(200)).await;
    }
}

/// The changes that wake the loop: work of this member, holds, and inputs of its objects. Other changes cost it
/// nothing.
struct WatchedChanges {
    me: MemberName,
    inputs: BTreeSet<KindName>,
    changes: TopicSubscription,
}

impl WatchedChanges {
    fn new(store: &Store, me: MemberName) -> Self {
        Self::with_inputs(store, me, BTreeSet::new())
    }

    fn with_inputs(store: &Store, me: MemberName, inputs: BTreeSet<KindName>) -> Self {
        let kinds: Vec<&str> = inputs.iter().map(KindName::as_str).chain([kinds::hold::Hold::KIND]).collect();
        let changes = store.work_changes(&me).and(store.changes(&kinds));
        Self { me, inputs, changes }
    }

    /// Also watches objects of these kinds. True when a kind is new, because some of its objects may have changed
    /// already.
    fn follow(&mut self, store: &Store, inputs: BTreeSet<KindName>) -> bool {
        let is_new = !inputs.is_subset(&self.inputs);
        if is_new {
            *self = Self::with_inputs(store, self.me.clone(), inputs);
        }
        is_new
    }
}

struct MemberLoop {
    store: Store,
    services: MemberServices,
    clock: Arc<dyn Clock>,
    controller: Controller,
    changes: WatchedChanges,
    activity: Activity,
    outbox: mpsc::UnboundedSender<ReportBatch>,
    resync_at: Instant,
    /// The next look at the state is not before this.
    rest_until: Instant,
    /// The errors of the store in a row.
    store_failures: u32,
    /// Whether the state was as new as anywhere since the start.
    is_confirmed: bool,
}

impl MemberLoop {
    async fn run(
        mut self,
        mut me: watch::Receiver<MemberName>,
        rng: &mut (dyn Rng + Send),
        mut shutdown: watch::Receiver<bool>,
    ) {
        let store = self.store.clone();
        let mut catching_up = pin!(catch_up(&store));
        tokio::select! {
            caught_up = timeout(CATCH_UP_MAX, &mut catching_up) => self.is_confirmed = caught_up.is_ok(),
            _ = shutdown.wait_for(|stop| *stop) => {}
        }
        self.controller.confirm(self.is_confirmed);
        let Host { network, storage, containers, .. } = self.services.host.clone();
        let (probes, mut has_moved) = (Arc::clone(&self.services.cluster.probes), true);
        while !*shutdown.borrow_and_update() {
            let next_resync = self.next_resync(has_moved);
            if next_resync <= Instant::now() {
                self.changes.changes.mark_seen();
                has_moved = false;
                self.sync(rng);
            }
            self.controller.start(&self.store);
            self.publish();
            has_moved |= self.changes.follow(&self.store, self.controller.input_kinds());
            let next_resync = self.next_resync(has_moved);
            tokio::select! {
                () = self.controller.ended(rng), if self.controller.is_working() => {}
                _ = self.changes.changes.changed(), if !has_moved => has_moved = true,
                Ok(()) = me.changed() => {
                    let name = me.borrow_and_update().clone();
                    self.changes = WatchedChanges::new(&self.store, name.clone());
                    self.controller = Controller::new(name, self.services.clone(), self.activity.under_way.clone());
                    self.controller.confirm(self.is_confirmed);
                    self.resync_at = Instant::now();
                }
                () = network.disturbed() => self.resync_at = Instant::now(),
                () = storage.disturbed() => self.resync_at = Instant::now(),
                () = containers.disturbed() => self.resync_at = Instant::now(),
                keys = probes.changed() => keys.iter().for_each(|key| self.controller.observe_again(key)),
                () = &mut catching_up, if !self.is_confirmed => {
                    self.is_confirmed = true;
                    self.controller.confirm(true);
                    self.resync_at = Instant::now();
                }
                () = sleep_until(next_resync) => {}
                changed = shutdown.changed() => if changed.is_err() { break },
            }
        }
        // Attempts that have begun are finished, as long as the caller waits for them.
        self.controller.cancel();
        while self.controller.is_working() {
            self.controller.ended(rng).await;
        }
    }

    fn next_resync(&self, has_moved: bool) -> Instant {
        let now = Instant::now();
        let due = self.controller.next_due();
        let due = due.map(|due| now + Duration::from_millis(due.since_ms(self.services.host.clock.now())));
        let moved = has_moved.then_some(now);
        [due, moved].into_iter().flatten().fold(self.resync_at, Instant::min).max(self.rest_until)
    }

    fn sync(&mut self, rng: &mut dyn Rng) {
        let begun = Instant::now();
        let trigger = if self.resync_at <= begun { Trigger::Resync } else { Trigger::Change };
        let rest = match self.show(trigger) {
            Ok(()) => {
                self.store_failures = 0;
                match trigger {
                    Trigger::Change => REST.max(begun.elapsed() * REST_FACTOR),
                    Trigger::Resync => REST,
                }
            }
            Err(error) => {
                self.store_failures = self.store_failures.saturating_add(1);
                let wait_ms = store_wait_ms(self.store_failures, rng);
                tracing::warn!(%error, again_in_ms = wait_ms, "the state cannot be read");
                Duration::from_millis(wait_ms)
            }
        };
        if trigger == Trigger::Resync && self.store_failures == 0 {
            self.resync_at = begun + RESYNC_EVERY;
        }
        self.rest_until = Instant::now() + rest;
    }

    fn show(&mut self, trigger: Trigger) -> Result<(), StoreError> {
        let holds = self.store.list(kinds::hold::Hold::KIND)?;
        self.controller.hold(kinds::hold::held(&holds, self.clock.now()).into_keys().collect());
        self.controller.sync(&self.store, trigger)
    }

    fn publish(&mut self) {
        let reports = self.controller.take_reports();
        if !reports.is_empty() {
            // An attempt that has just begun may end in a moment: its report then shares the entry.
            let is_last = !self.controller.is_working_since(COALESCE);
            let delay_max = if is_last { Duration::ZERO } else { COALESCE };
            // The reporter ends with this loop.
            let _ = self.outbox.send(ReportBatch { reports, delay_max });
        }
        let counted = self.controller.take_tally();
        self.activity.tally.send_if_modified(|sum| {
            let has_more = !counted.is_empty();
            sum.merge(counted);
            has_more
        });
    }
}
