//! Turns the results of single probes into the health of an instance. Pure: the time is an argument.

use std::time::Duration;

use tokio::time::Instant;

use super::probe::{CheckFailure, HealthProbe};
use seedbed_model::Backoff;

/// The longest pause between two probes of an instance that is starting.
const STARTING_INTERVAL: Duration = Duration::from_secs(1);
/// An unhealthy instance has to pass so many probes in a row.
const RECOVERY_PASSES: u32 = 2;
/// The shortest time between two restarts. It doubles with each, up to the longest.
const RESTART_PAUSES: Backoff = Backoff { first: Duration::from_secs(10), longest: Duration::from_secs(300) };
/// A restart no longer counts when the instance is healthy so long afterwards.
const RESTARTS_EXPIRE: Duration = Duration::from_secs(600);

/// How an instance is checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProbePolicy {
    /// What is tried.
    pub probe: HealthProbe,
    /// The pause between two probes.
    pub interval: Duration,
    /// The time limit of one probe.
    pub timeout: Duration,
    /// So many failures in a row make the instance unhealthy.
    pub failures: u32,
    /// How long failures are excused after a start or a change, until the first probe passes.
    pub grace: Duration,
    /// How long all probes have to pass before the instance is healthy.
    pub min_healthy: Duration,
    /// Whether an unhealthy instance is restarted.
    pub restarts: bool,
    /// Only if the name of its count announces it: how long it is withdrawn before it is stopped or changed.
    pub drain: Option<Duration>,
}

impl ProbePolicy {
    /// The longest time between a fault of a healthy instance and the verdict.
    pub fn detection_time(&self) -> Duration {
        (self.interval + self.timeout) * self.failures
    }

    /// The longest time between the end of a fault and the verdict.
    pub fn recovery_time(&self) -> Duration {
        (self.interval + self.timeout) * RECOVERY_PASSES + self.min_healthy
    }
}

/// The health of an instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HealthState {
    /// Its probes have not passed, or not for long enough, since its start or its last change.
    Starting,
    /// Its probes pass.
    Healthy,
    /// The failure that made it unhealthy. Later ones are not kept, because each would cost an entry of the log.
    Unhealthy(CheckFailure),
}

/// What the reconciler needs to know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckReport {
    /// The health.
    pub state: HealthState,
    /// Whether the instance is to be restarted now.
    pub needs_restart: bool,
}

/// The recent results of one check.
pub struct HealthTracker {
    policy: ProbePolicy,
    report: CheckReport,
    passing_since: Option<Instant>,
    passes: u32,
    failures: u32,
    excused_until: Instant,
    restarts: u32,
    next_restart: Instant,
}

impl HealthTracker {
    /// A check without results.
    pub fn new(policy: ProbePolicy, now: Instant) -> Self {
        let report = CheckReport { state: HealthState::Starting, needs_restart: false };
        Self {
            excused_until: now + policy.grace,
            policy,
            report,
            passing_since: None,
            passes: 0,
            failures: 0,
            restarts: 0,
            next_restart: now,
        }
    }

    /// A check that has passed until now.
    pub fn healthy(policy: ProbePolicy, now: Instant) -> Self {
        let report = CheckReport { state: HealthState::Healthy, needs_restart: false };
        Self { report, excused_until: now, ..Self::new(policy, now) }
    }

    /// How the instance is checked.
    pub fn policy(&self) -> &ProbePolicy {
        &self.policy
    }

    /// The health now.
    pub fn report(&self) -> CheckReport {
        self.report.clone()
    }

    /// Whether it is healthy, or only lacks the time for that after a start.
    pub fn is_serving(&self) -> bool {
        self.report.state == HealthState::Healthy
            || self.report.state == HealthState::Starting && self.passing_since.is_some()
    }

    /// The pause before the next probe.
    pub fn pause(&self) -> Duration {
        match self.report.state {
            HealthState::Starting => self.policy.interval.min(STARTING_INTERVAL),
            HealthState::Healthy | HealthState::Unhealthy(_) => self.policy.interval,
        }
    }

    /// Records a result, and returns whether the report has changed.
    pub fn record(&mut self, result: Result<(), CheckFailure>, now: Instant) -> bool {
        let before = self.report();
        let is_unhealthy = matches!(before.state, HealthState::Unhealthy(_));
        match result {
            Ok(()) => {
                (self.passes, self.failures, self.report.needs_restart) = (self.passes.saturating_add(1), 0, false);
                let is_stable = now >= *self.passing_since.get_or_insert(now) + self.policy.min_healthy;
                if !is_unhealthy || self.passes >= RECOVERY_PASSES {
                    self.excused_until = now;
                    if is_stable {
                        self.report.state = HealthState::Healthy;
                    }
                }
                if now >= self.next_restart + RESTARTS_EXPIRE {
                    self.restarts = 0;
                }
            }
            Err(failure) => {
                self.passing_since = None;
                (self.passes, self.failures) = (0, self.failures.saturating_add(1));
                if self.failures >= self.policy.failures && now >= self.excused_until {
                    self.report.needs_restart = self.policy.restarts && now >= self.next_restart;
                    if !is_unhealthy {
                        self.report.state = HealthState::Unhealthy(failure);
                    }
                }
            }
        }
        self.report != before
    }

    /// Records a restart. The instance stays unhealthy until its probes pass, so a restart loop stores nothing.
    pub fn record_restart(&mut self, now: Instant) {
        self.restarts = self.restarts.saturating_add(1);
        self.next_restart = now + RESTART_PAUSES.after(self.restarts);
        self.failures = 0;
        self.excused_until = now + self.policy.grace;
        self.report.needs_restart = false;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tracker(grace_s: u64, restarts: bool, now: Instant) -> HealthTracker {
        let (second, grace) = (Duration::from_secs(1), Duration::from_secs(grace_s));
        let policy = ProbePolicy {
            drain: None,
            min_healthy: Duration::ZERO,
            probe: HealthProbe::Tcp(80),
            interval: second,
            timeout: second,
            failures: 3,
            grace,
            restarts,
        };
        HealthTracker::new(policy, now)
    }

    /// The state after each of the results, which are one second apart.
    fn states(grace_s: u64, results: &str) -> String {
        let start = Instant::now();
        let mut tracker = tracker(grace_s, false, start);
        let state = |(second, result): (u64, char)| {
            let result = if result == '+' { Ok(()) } else { Err(CheckFailure::new(second.to_string())) };
            tracker.record(result, start + Duration::from_secs(second));
            match tracker.report().state {
                HealthState::Starting => 's',
                HealthState::Healthy => 'h',
                HealthState::Unhealthy(_) => 'u',
            }
        };
        (0..).zip(results.chars()).map(state).collect()
    }

    #[test]
    fn single_results_do_not_change_the_health() {
        assert_eq!(states(0, "+--+--+---+-+-++"), "hhhhhhhhhuuuuuuh");
    }

    #[test]
    fn the_grace_period_ends_with_its_time_or_with_the_first_pass() {
        assert_eq!(states(5, "-------"), "sssssuu");
        assert_eq!(states(60, "-+---"), "shhhu");
    }

    #[test]
    fn restarts_back_off_and_change_no_state() {
        let start = Instant::now();
        let (mut tracker, mut restarts) = (tracker(0, true, start), Vec::new());
        for second in 0..1_000 {
            let now = start + Duration::from_secs(second);
            tracker.record(Err(CheckFailure::new(second.to_string())), now);
            if tracker.report().needs_restart {
                restarts.push(second);
                tracker.record_restart(now);
            }
        }
        assert_eq!(restarts, [2, 12, 32, 72, 152, 312, 612, 912]);
        assert_eq!(tracker.report().state, HealthState::Unhealthy(CheckFailure::new("2")));
    }
}
