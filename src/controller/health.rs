//! The health checks that run beside the loop of a controller.

use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_model::Desired;
use seedbed_target::Target;
use seedbed_target::controller::ControllerReport;
use seedbed_target::health::{HealthOrders, HealthResults, LackingHealth};

/// How long the loop waits for the first probes of new checks.
const FIRST_PROBES_LIMIT: Duration = Duration::from_secs(1);

/// What is checked, and what was found. Clones share both.
#[derive(Clone, Default)]
pub struct HealthLink {
    orders: watch::Sender<HealthOrders>,
    results: watch::Sender<HealthResults>,
}

impl HealthLink {
    /// Checks the instances of this set from now on.
    pub fn follow(&self, set: &Desired) {
        let checked = set.objects.iter().filter(|(_, declared)| !HealthCheck::of(&declared.spec).is_empty());
        let instances = checked.map(|(key, declared)| (key.clone(), declared.spec.clone())).collect();
        if self.orders.borrow().instances != instances {
            self.orders.send_modify(|orders| orders.instances = instances);
            self.results.send_modify(|results| results.is_complete = false);
        }
    }

    /// Whether `on_failure` is carried out.
    pub fn allow_restarts(&self, may_restart: bool) {
        self.orders.send_if_modified(|orders| std::mem::replace(&mut orders.may_restart, may_restart) != may_restart);
    }

    /// The instances that are not healthy.
    pub fn lacking(&self) -> LackingHealth {
        self.results.borrow().lacking.clone()
    }

    /// The same; `None` while an instance has had no probe.
    pub async fn all_lacking(&self) -> Option<LackingHealth> {
        let mut results = self.results.subscribe();
        let complete = timeout(FIRST_PROBES_LIMIT, results.wait_for(|results| results.is_complete)).await;
        Some(complete.ok()?.ok()?.lacking.clone())
    }

    /// Waits until there are more verdicts than `known`, and returns their number. Cancel-safe.
    pub async fn next_verdict(&self, known: u64) -> Option<u64> {
        Some(self.results.subscribe().wait_for(|results| results.verdicts > known).await.ok()?.verdicts)
    }

    /// Runs the checks, puts their results into the report for the server, and tells the news.
    pub async fn run(
        &self,
        target: &dyn Target,
        reports: &watch::Sender<Option<ControllerReport>>,
        tell: impl Fn(&str),
    ) -> ! {
        let mut results = self.results.subscribe();
        let publish = async {
            while results.changed().await.is_ok() {
                let lacking = self.lacking();
                reports.send_if_modified(|report| {
                    let Some(report) = report.as_mut().filter(|report| report.lacking_health != lacking) else {
                        return false;
                    };
                    news(&report.lacking_health, &lacking).iter().for_each(|line| tell(line));
                    report.lacking_health = lacking;
                    true
                });
            }
        };
        tokio::join!(target.watch_health(self.orders.subscribe(), &self.results), publish).0
    }
}

/// A line for each instance that has become unhealthy, or is so no longer.
fn news(before: &LackingHealth, now: &LackingHealth) -> Vec<String> {
    let failure = |all: &LackingHealth, key: &str| all.get(key).and_then(|check| check.failure.clone());
    let newly_failing = now.keys().filter(|key| failure(before, key).is_none());
    let failures = newly_failing.filter_map(|key| Some(format!("{key} is unhealthy: {}", failure(now, key)?)));
    let ended = before.keys().filter(|key| failure(before, key).is_some() && !now.contains_key(*key));
    failures.chain(ended.map(|key| format!("{key} no longer fails its health check"))).collect()
}
