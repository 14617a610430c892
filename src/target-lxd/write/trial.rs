//! The witnesses of an apply with `--rollback`. Nothing of Seedbed runs on the server, so the client probes them. The verdict on
//! these probes is [that of a cluster](TrialProgress::next_step).

use std::convert::Infallible;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::control::ApplyControl;
use super::guest::GuestAccess;
use super::service::{InstanceService, failed_check};
use crate::link::ServerLink;
use crate::mapping::instance::{self, STATE};
use crate::records::trial::{TrialContents, TrialWitness};
use crate::records::undo::UndoRecord;
use crate::snapshot::ServerSnapshot;
use seedbed_host::health::{HealthState, HealthTracker};
use seedbed_kinds::directives::SECRETS;
use seedbed_kinds::instance::PowerState;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_kinds::instance::service::{FILES, HEALTH};
use seedbed_model::{Desired, Key};
use seedbed_plan::{Action, Plan, PlannedChange, TrialClock, TrialProgress, TrialReach, TrialStep, effective};
use seedbed_target::{TargetError, WaitEnd};

/// How often the results of the probes are judged.
const JUDGING_INTERVAL: Duration = Duration::from_millis(20);

/// The verdict.
pub enum TrialEnd {
    Passed,
    Failed(String),
}

/// Finds the declared instances that are to run, and whose checks pass now or that the plan changes.
pub async fn contents(
    link: &ServerLink,
    desired: &Desired,
    (plan, reach): (&Plan, &TrialReach),
    (before, undo): (&ServerSnapshot, UndoRecord),
) -> TrialContents {
    let mut probes = Vec::new();
    for (key, declared) in &desired.objects {
        let Ok(Some(check)) = HealthCheck::of(&declared.spec).policy() else { continue };
        let change = plan.changes.iter().find(|change| change.key == *key);
        let stored_key = change.map_or_else(|| key.clone(), PlannedChange::stored_key);
        let power = before.objects.get(&stored_key).and_then(|answers| instance::power(&answers.shared));
        let has_run = power == Some(PowerState::Running);
        let state = declared.spec.text(STATE);
        if state != PowerState::Running.word() && !(state.is_empty() && has_run) {
            continue;
        }
        // Pruned instances are stopped after all turns, so no turn proves that a witness can do without them.
        let watch_time = if has_run { reach.watch_time(&stored_key, &declared.spec, false) } else { Duration::ZERO };
        let mut witness =
            TrialWitness { key: key.clone(), declared: declared.spec.clone(), is_changed: change.is_some() };
        witness.declared.0.retain(|field, _| [HEALTH, FILES, SECRETS].contains(&field.as_str()));
        let guest = GuestAccess { client: &link.client, instance: key };
        probes.push(async move {
            let counts = witness.is_changed || guest.probe(&check.probe, check.timeout).await.is_ok();
            counts.then_some((witness, watch_time))
        });
    }
    let (witnesses, times): (Vec<TrialWitness>, Vec<Duration>) = join_all(probes).await.into_iter().flatten().unzip();
    // A stop would delete an ephemeral instance.
    let is_lasting = |key: &Key| before.objects.get(key).is_some_and(|answers| answers.shared["ephemeral"] != true);
    let deleted = plan.changes.iter().filter(|change| change.action == Action::Delete).map(|change| &change.key);
    let stopped = deleted.filter(|key| !witnesses.is_empty() && effective::is_instance(key) && is_lasting(key));
    let stopped = stopped.cloned().collect();
    TrialContents { undo, witnesses, watch_time: times.into_iter().max().unwrap_or_default(), stopped }
}

/// Watches the witnesses of a trial whose changes are made. An error is no verdict: the server is out of reach, or the apply was
/// interrupted.
pub async fn judge(
    server: (&ServerLink, &ApplyControl),
    witnesses: &[TrialWitness],
    watch_time: Duration,
) -> Result<TrialEnd, TargetError> {
    let (_, control) = server;
    let unprobed =
        |witness: &TrialWitness| Mutex::new(TrialProgress::Pending(format!("{} has not answered", witness.key)));
    let results: Vec<Mutex<TrialProgress>> = witnesses.iter().map(unprobed).collect();
    let probing = try_join_all(witnesses.iter().zip(&results).map(|(witness, result)| probe(server, witness, result)));
    let begun = Instant::now();
    let judging = async {
        loop {
            let worst = results.iter().map(|result| result.lock().clone()).max().unwrap_or(TrialProgress::Done);
            match worst.next_step(watch_time, TrialClock { healthy_for: begun.elapsed(), is_late: control.is_late() }) {
                TrialStep::Pass => return Ok(TrialEnd::Passed),
                TrialStep::Undo(cause) => return Ok(TrialEnd::Failed(cause)),
                TrialStep::Wait | TrialStep::Watch => control.check()?,
            }
            sleep(JUDGING_INTERVAL).await;
        }
    };
    let keys: Vec<&Key> = witnesses.iter().map(|witness| &witness.key).collect();
    let line = format!("Watching the health check of {}.", seedbed_plan::some_of(keys.iter().map(ToString::to_string)));
    tokio::select! {
        Err(outage) = probing => Err(outage),
        verdict = control.waiting(WaitEnd::Superseded, "the verdict of its trial", control.reporting(line, judging)) => verdict,
    }
}

/// Keeps the `result` of one witness up to date.
async fn probe(
    server: (&ServerLink, &ApplyControl),
    TrialWitness { key, declared, is_changed }: &TrialWitness,
    result: &Mutex<TrialProgress>,
) -> Result<Infallible, TargetError> {
    let Ok(Some(policy)) = HealthCheck::of(declared).policy() else {
        *result.lock() = TrialProgress::Done;
        return std::future::pending().await;
    };
    let service = InstanceService::new(server, key, declared, Some(declared));
    let guest = GuestAccess { client: &server.0.client, instance: key };
    let mut tracker = HealthTracker::healthy(policy.clone(), Instant::now());
    loop {
        let outcome = guest.probe(&policy.probe, policy.timeout).await;
        let has_passed = outcome.is_ok();
        tracker.record(outcome, Instant::now());
        let progress = match tracker.report().state {
            HealthState::Healthy if has_passed => TrialProgress::Done,
            // This request fails if it is the server that does not answer.
            state => match (service.secrets_if_running().await?, state) {
                (None, _) => TrialProgress::Failed(format!("{key} has stopped")),
                (Some(secrets), HealthState::Unhealthy(failure)) => match failed_check(key, &failure, &secrets) {
                    cause if *is_changed => TrialProgress::Failed(cause),
                    cause => TrialProgress::Harmful(policy.recovery_time(), cause),
                },
                (Some(_), _) => TrialProgress::Pending(format!("the last probe of {key} has failed")),
            },
        };
        *result.lock() = progress;
        sleep(tracker.pause()).await;
    }
}
