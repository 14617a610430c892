//! The recent results of the health checks of one client. Its applies and its watch share them, so that a wait which has ended
//! early goes on where it was, and so that a change begins the grace anew for both.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use seedbed_host::health::{CheckFailure, CheckReport, HealthTracker, ProbePolicy};
use seedbed_model::Key;

/// The watch leaves an instance to an apply that waits for it, unless that is so late with its next probe.
const APPLY_LEAD: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct HealthChecks(Mutex<BTreeMap<Key, KnownCheck>>);

struct KnownCheck {
    tracker: HealthTracker,
    /// When the watch probes next.
    due: Instant,
    /// The start of the instance that the results are about, once the watch has read it.
    started_at: Option<String>,
}

/// Who has made a probe.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Prober {
    Apply,
    Watch,
}

impl HealthChecks {
    /// Records a probe. Returns the health, and the pause before the next probe.
    pub fn record(
        &self,
        instance: &Key,
        policy: &ProbePolicy,
        result: Result<(), CheckFailure>,
        by: Prober,
    ) -> (CheckReport, Duration) {
        let now = Instant::now();
        let mut all = self.0.lock();
        let known = all.remove(instance).filter(|check| check.tracker.policy() == policy);
        let new = || KnownCheck { tracker: HealthTracker::new(policy.clone(), now), due: now, started_at: None };
        let check = all.entry(instance.clone()).or_insert(known.unwrap_or_else(new));
        check.tracker.record(result, now);
        let pause = check.tracker.pause();
        check.due = now + pause + if by == Prober::Apply { APPLY_LEAD } else { Duration::ZERO };
        (check.tracker.report(), pause)
    }

    /// Earlier results say nothing of an instance that has changed or stopped.
    pub fn forget(&self, instance: &Key) {
        self.0.lock().remove(instance);
    }

    /// Forgets the results from before this start.
    pub fn note_start(&self, instance: &Key, started_at: &str) {
        let mut all = self.0.lock();
        let earlier = all.get_mut(instance).and_then(|check| check.started_at.replace(started_at.to_owned()));
        if earlier.is_some_and(|earlier| earlier != started_at) {
            all.remove(instance);
        }
    }

    /// Records a restart for `on_failure`, after which the instance stays unhealthy until it passes.
    pub fn note_restart(&self, instance: &Key) {
        if let Some(check) = self.0.lock().get_mut(instance) {
            check.tracker.record_restart(Instant::now());
            check.started_at = None;
        }
    }

    /// The health of an instance under this check, and when its next probe is due.
    pub fn get(&self, instance: &Key, policy: &ProbePolicy) -> Option<(CheckReport, Instant)> {
        let all = self.0.lock();
        let check = all.get(instance).filter(|check| check.tracker.policy() == policy)?;
        Some((check.tracker.report(), check.due))
    }
}
