//! The health checks of one member. They run in memory, and wake the reconciler only when a result changes.

mod probe;
mod tracker;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};
use tokio::time::{Instant, sleep, timeout};

use crate::Containers;
use crate::locks::NameMarks;
use seedbed_model::Key;

pub use probe::{CheckFailure, HealthProbe, run_command};
pub use tracker::{CheckReport, HealthState, HealthTracker, ProbePolicy};

/// How long an observation waits for the first result. A healthy instance is then never reported as starting.
const FIRST_RESULT_MAX: Duration = Duration::from_secs(1);

/// The running checks, by the names of their containers.
#[derive(Default)]
pub struct Probes {
    running: Mutex<BTreeMap<String, Arc<RunningCheck>>>,
    changed: Mutex<BTreeSet<Key>>,
    has_changed: Notify,
    /// The containers that are about to be stopped or changed.
    withdrawn: NameMarks,
}

/// How fit an instance is for requests, the best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum Fitness {
    /// It is healthy.
    Healthy,
    /// Its probes pass, but not for long enough.
    Unproven,
    /// It is about to be stopped or changed.
    Withdrawn,
    /// Its probes do not pass.
    Failing,
}

/// A check ends when this is dropped.
struct RunningCheck {
    instance: Key,
    tracker: Mutex<HealthTracker>,
}

impl Probes {
    /// The health of a running container. Its check begins, unless it runs with this policy already.
    pub async fn observe(
        self: &Arc<Self>,
        containers: &Arc<dyn Containers>,
        (instance, name): (&Key, &str),
        policy: ProbePolicy,
    ) -> CheckReport {
        if let Some(check) = self.get(name).filter(|check| *check.tracker.lock().policy() == policy) {
            return check.tracker.lock().report();
        }
        let tracker = Mutex::new(HealthTracker::new(policy, Instant::now()));
        let check = Arc::new(RunningCheck { instance: instance.clone(), tracker });
        self.running.lock().insert(name.to_owned(), Arc::clone(&check));
        let (first, has_result) = oneshot::channel();
        let owners = (Arc::downgrade(self), Arc::downgrade(&check));
        tokio::spawn(repeat(owners, Arc::clone(containers), name.to_owned(), first));
        let _a_later_result_wakes_the_reconciler = timeout(FIRST_RESULT_MAX, has_result).await;
        check.tracker.lock().report()
    }

    /// Whether the check of a container runs and passes.
    pub fn is_healthy(&self, name: &str) -> bool {
        self.get(name).is_some_and(|check| check.tracker.lock().is_serving())
    }

    /// Ends the check of a container, and forgets its results.
    pub fn forget(&self, name: &str) {
        self.running.lock().remove(name);
    }

    /// Withdraws containers from the names of their counts until the tokens are dropped, and gives clients the time to notice.
    pub async fn drain(&self, names: &[String]) -> Vec<Arc<()>> {
        let serving = names.iter().filter(|name| self.is_healthy(name));
        let time = serving.filter_map(|name| self.get(name)?.tracker.lock().policy().drain).max();
        let tokens = names.iter().map(|name| self.withdrawn.mark(name)).collect();
        if let Some(time) = time {
            sleep(time).await;
        }
        tokens
    }

    /// The containers that the names of counts announce.
    pub fn announced(&self) -> Vec<(String, Key, Fitness)> {
        let of_check = |(name, check): (&String, &Arc<RunningCheck>)| {
            let tracker = check.tracker.lock();
            let fitness = match tracker.report().state {
                _ if !tracker.is_serving() => Fitness::Failing,
                _ if self.withdrawn.has(name) => Fitness::Withdrawn,
                HealthState::Healthy => Fitness::Healthy,
                HealthState::Starting | HealthState::Unhealthy(_) => Fitness::Unproven,
            };
            tracker.policy().drain.map(|_| (name.clone(), check.instance.clone(), fitness))
        };
        self.running.lock().iter().filter_map(of_check).collect()
    }

    /// Records that a container is restarted because its check fails.
    pub fn record_restart(&self, name: &str) {
        self.get(name).into_iter().for_each(|check| check.tracker.lock().record_restart(Instant::now()));
    }

    /// Waits for instances whose health has changed. It may be dropped and called again.
    pub async fn changed(&self) -> BTreeSet<Key> {
        self.has_changed.notified().await;
        std::mem::take(&mut self.changed.lock())
    }

    fn get(&self, name: &str) -> Option<Arc<RunningCheck>> {
        self.running.lock().get(name).cloned()
    }
}

async fn repeat(
    (probes, check): (Weak<Probes>, Weak<RunningCheck>),
    containers: Arc<dyn Containers>,
    name: String,
    first: oneshot::Sender<()>,
) {
    let mut first = Some(first);
    while let Some(policy) = check.upgrade().map(|check| check.tracker.lock().policy().clone()) {
        let was_paused = containers.is_paused(&name);
        let result = policy.probe.run(containers.as_ref(), &name, policy.timeout).await;
        let Some((probes, check)) = probes.upgrade().zip(check.upgrade()) else { return };
        let counts = result.is_ok() || !(was_paused || containers.is_paused(&name));
        let has_changed = counts && check.tracker.lock().record(result, Instant::now());
        let is_awaited = first.take().is_some_and(|first| first.send(()).is_ok());
        if has_changed && !is_awaited {
            probes.changed.lock().insert(check.instance.clone());
            probes.has_changed.notify_one();
        }
        let pause = check.tracker.lock().pause();
        drop((probes, check));
        sleep(pause).await;
    }
}
