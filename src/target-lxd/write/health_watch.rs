//! The health checks of a controller between its applies, and the restarts of `on_failure`.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use serde_json::Value;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::calls::CallSubject;
use super::checks::Prober;
use super::control::ApplyControl;
use super::executor::execute;
use super::guest::GuestAccess;
use crate::link::{READ_LIMIT, ServerLink};
use crate::mapping::instance;
use crate::paths;
use crate::records::inventory::Inventory;
use crate::records::lease::{LockName, ServerLock};
use seedbed_host::health::{CheckFailure, HealthState, ProbePolicy};
use seedbed_kinds::hold;
use seedbed_kinds::instance::PowerState;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::instance::service::{HEALTH, files, output};
use seedbed_model::{Key, Spec, Timestamp, decode};
use seedbed_target::TargetError;
use seedbed_target::health::{CheckResult, HealthOrders, HealthResults, LackingHealth};

/// How often it looks for the probes that are due.
const TICK: Duration = Duration::from_millis(200);
const PARALLEL_PROBES: usize = 16;

struct HealthWatch<'a> {
    link: &'a ServerLink,
    control: &'a ApplyControl,
    instances: BTreeMap<Key, WatchedInstance>,
    may_restart: bool,
}

struct WatchedInstance {
    declared: Spec,
    policy: ProbePolicy,
    /// When it is looked at again, unless it has results.
    idle_until: Instant,
    /// When a restart that could not be made is tried again.
    restart_after: Instant,
    /// Its health at the last tick.
    state: Option<HealthState>,
    since: Timestamp,
    /// The values that no message may show.
    secrets: Vec<String>,
}

/// Runs until it is dropped.
pub async fn run(
    (link, control): (&ServerLink, &ApplyControl),
    mut orders: watch::Receiver<HealthOrders>,
    results: &watch::Sender<HealthResults>,
) -> ! {
    let mut watch = HealthWatch { link, control, instances: BTreeMap::new(), may_restart: false };
    orders.mark_changed();
    loop {
        if orders.has_changed().unwrap_or(false) {
            watch.obey(&orders.borrow_and_update());
        }
        watch.probe_due().await;
        let verdicts = results.borrow().verdicts + watch.take_verdicts();
        let is_complete = !orders.has_changed().unwrap_or(false);
        let found = HealthResults { lacking: watch.lacking(), is_complete, verdicts };
        results.send_if_modified(|last| std::mem::replace(last, found.clone()) != found);
        watch.restart_unhealthy().await;
        sleep(TICK).await;
    }
}

impl HealthWatch<'_> {
    fn obey(&mut self, orders: &HealthOrders) {
        let mut earlier = std::mem::take(&mut self.instances);
        for (key, declared) in &orders.instances {
            let Ok(Some(policy)) = HealthCheck::of(declared).policy() else { continue };
            let known = earlier.remove(key).filter(|known| known.declared == *declared);
            let new = || WatchedInstance {
                declared: declared.clone(),
                policy,
                idle_until: Instant::now(),
                restart_after: Instant::now(),
                state: None,
                since: Timestamp::default(),
                secrets: output::secret_values(files::of(declared).values(), &declared.config(), Some(declared)),
            };
            self.instances.insert(key.clone(), known.unwrap_or_else(new));
        }
        self.may_restart = orders.may_restart;
    }

    async fn probe_due(&mut self) {
        let (link, control, now) = (self.link, self.control, Instant::now());
        let mut probes = Vec::new();
        for (key, watched) in &mut self.instances {
            if control.checks.get(key, &watched.policy).map_or(watched.idle_until, |(_, due)| due) <= now {
                probes.push(watched.probe(key, link, control));
            }
        }
        stream::iter(probes).buffer_unordered(PARALLEL_PROBES).collect::<()>().await;
    }

    /// Returns how many instances have become healthy or unhealthy since the last call.
    fn take_verdicts(&mut self) -> u64 {
        let mut count = 0;
        for (key, watched) in &mut self.instances {
            let state = self.control.checks.get(key, &watched.policy).map(|(report, _)| report.state);
            if state != watched.state {
                count += u64::from(matches!(state, Some(HealthState::Healthy | HealthState::Unhealthy(_))));
                (watched.state, watched.since) = (state, Timestamp(jiff::Timestamp::now().as_millisecond()));
            }
        }
        count
    }

    fn lacking(&self) -> LackingHealth {
        let of_instance = |(key, watched): (&Key, &WatchedInstance)| {
            let failure = match watched.state.as_ref()? {
                HealthState::Healthy => return None,
                HealthState::Starting => None,
                // Every client may read the record with this text.
                HealthState::Unhealthy(failure) => {
                    Some(output::shown(&CheckFailure::new(failure.cause.clone()), &watched.secrets))
                }
            };
            Some((key.to_string(), CheckResult { failure, since: watched.since }))
        };
        self.instances.iter().filter_map(of_instance).collect()
    }

    /// One instance at a time, so that the others are probed in between.
    async fn restart_unhealthy(&mut self) {
        let (link, control) = (self.link, self.control);
        let is_due = |(key, watched): &(&Key, &mut WatchedInstance)| {
            watched.restart_after <= Instant::now()
                && control.checks.get(key, &watched.policy).is_some_and(|(report, _)| report.needs_restart)
        };
        let Some((key, watched)) = self.instances.iter_mut().find(is_due).filter(|_| self.may_restart) else { return };
        if let Err(error) = restart(key, &watched.declared, link, control).await {
            control.report(&format!("warning: cannot restart {key}, which is unhealthy: {error}"));
        }
        watched.restart_after = Instant::now() + watched.policy.interval;
    }
}

impl WatchedInstance {
    async fn probe(&mut self, key: &Key, link: &ServerLink, control: &ApplyControl) {
        self.idle_until = Instant::now() + self.policy.interval;
        let answer = link.client.with_timeout(READ_LIMIT).get::<Value>(&paths::of_object(key, None)).await;
        let Some(answer) = answer.ok().filter(|answer| instance::power(answer) == Some(PowerState::Running)) else {
            return control.checks.forget(key);
        };
        let config = decode::value(&answer["expanded_config"]).unwrap_or_default();
        self.secrets = output::secret_values(files::of(&self.declared).values(), &config, Some(&self.declared));
        control.checks.note_start(key, answer["last_used_at"].as_str().unwrap_or_default());
        let result =
            GuestAccess { client: &link.client, instance: key }.probe(&self.policy.probe, self.policy.timeout).await;
        control.checks.record(key, &self.policy, result, Prober::Watch);
    }
}

/// Restarts an instance, unless an apply is at work, the instance is held, or no apply has begun to try this check.
async fn restart(key: &Key, declared: &Spec, link: &ServerLink, control: &ApplyControl) -> Result<(), TargetError> {
    let name = LockName::of_applies(link.home().await?);
    let Ok(lock) = ServerLock::try_acquire(&link.client.with_timeout(READ_LIMIT), name, &link.holder).await? else {
        return Ok(());
    };
    let work = async {
        let snapshot = link.snapshot().await?;
        let inventory = Inventory::of(&snapshot)?;
        let applied = inventory.get(key).and_then(|entry| entry.last_applied());
        let is_applied =
            applied.is_some_and(|applied| applied.0.get(HEALTH) == inventory.digests(key, declared).0.get(HEALTH));
        let holds: Vec<_> = inventory.hold_records().collect();
        let is_awaited = inventory.service(key).awaits_health;
        if !is_applied && !is_awaited || hold::held(&holds, snapshot.at).contains_key(key) {
            return Ok(());
        }
        control.report(&format!("Restarting {key}, because its health check fails."));
        control.checks.note_restart(key);
        let call = CallSubject { key, is_clustered: snapshot.info.is_clustered }.action("restart");
        Ok(execute(&link.client, &call).await?)
    };
    lock.during(work).await
}
