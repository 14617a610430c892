//! The trial of an apply with `--rollback`. Nothing of Seedbed runs on the server, so the client probes.

use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use seedbed_kinds::instance::PowerState;
use seedbed_plan::{Plan, TrialReach, effective};
use seedbed_target::TargetError;
use tokio::time::Instant;

use super::control::ApplyControl;
use super::guest::GuestAccess;
use super::service::{InstanceService, failed};
use crate::link::ServerLink;
use crate::mapping::instance;
use crate::snapshot::ServerSnapshot;
use seedbed_host::health::ProbePolicy;
use seedbed_kinds::instance::service::health::HealthCheck;
use seedbed_model::{Desired, Key, Spec};

/// The instances that are judged after all changes.
pub struct ClientTrial<'a> {
    server: (&'a ServerLink, &'a ApplyControl),
    witnesses: Vec<Witness<'a>>,
    /// A stop would delete these.
    ephemeral: Vec<Key>,
}

struct Witness<'a> {
    key: &'a Key,
    spec: &'a Spec,
    check: ProbePolicy,
    /// How long the verdict waits for its check to fail.
    watch_time: Duration,
}

impl<'a> ClientTrial<'a> {
    /// Finds the declared instances that are to run, and whose checks pass now or that the plan changes.
    pub async fn begin(
        server: (&'a ServerLink, &'a ApplyControl),
        desired: &'a Desired,
        plan: &Plan,
        reach: &TrialReach,
        before: &ServerSnapshot,
    ) -> Self {
        let mut probes = Vec::new();
        for (key, declared) in &desired.objects {
            let Ok(Some(check)) = HealthCheck::of(&declared.spec).policy() else { continue };
            let change = plan.changes.iter().find(|change| change.key == *key);
            let stored_key = change.map_or_else(|| key.clone(), |change| change.stored_key());
            let power = before.objects.get(&stored_key).and_then(|answers| instance::power(&answers.shared));
            let has_run = power == Some(PowerState::Running);
            let state = declared.spec.text("state");
            if state != "running" && !(state.is_empty() && has_run) {
                continue;
            }
            // Pruned instances are stopped after all turns, so no turn proves that a witness can do without them.
            let watch_time =
                if has_run { reach.watch_time(&stored_key, &declared.spec, false) } else { Duration::ZERO };
            let is_changed = change.is_some();
            let guest = GuestAccess { client: &server.0.client, instance: key };
            probes.push(async move {
                let counts = is_changed || guest.probe(&check.probe, check.timeout).await.is_ok();
                counts.then_some(Witness { key, spec: &declared.spec, check, watch_time })
            });
        }
        let ephemeral = before
            .objects
            .iter()
            .filter(|(_, answers)| answers.shared["ephemeral"] == true)
            .map(|(key, _)| key.clone())
            .collect();
        Self { server, witnesses: join_all(probes).await.into_iter().flatten().collect(), ephemeral }
    }

    /// Whether an object that is to be deleted is stopped for the verdict.
    pub fn stops_first(&self, key: &Key) -> bool {
        !self.witnesses.is_empty() && effective::is_instance(key) && !self.ephemeral.contains(key)
    }

    /// Fails unless the check of each witness passes, for its `min_healthy` and until the watch time of all is over. It has the
    /// time of a recovery to begin with that. As on a cluster, the deadline of the trial ends the watch.
    pub async fn judge(&self) -> Result<(), TargetError> {
        let (_, control) = self.server;
        let watch_time = self.witnesses.iter().map(|witness| witness.watch_time).max().unwrap_or_default();
        let watched_until = Instant::now() + control.within_trial(watch_time);
        let mut checks = Vec::new();
        for Witness { key, spec, check, .. } in &self.witnesses {
            let grace = ProbePolicy { min_healthy: Duration::ZERO, ..check.clone() }.recovery_time();
            let check = ProbePolicy { grace, ..check.clone() };
            checks.push(async move {
                let service = InstanceService::new(self.server, key, spec, Some(spec));
                let runs = service.watch(check, watched_until).await?;
                if runs { Ok(()) } else { Err(failed(format!("{key} has stopped"))) }
            });
        }
        try_join_all(checks).await.map(drop)
    }
}
