//! The trial of an apply with `--rollback`. Nothing of Seedbed runs on the server, so the client probes.

use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use seedbed_kinds::instance::PowerState;
use seedbed_plan::{Plan, effective};
use seedbed_sync::TargetError;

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
    witnesses: Vec<(&'a Key, &'a Spec, ProbePolicy)>,
    /// A stop would delete these.
    ephemeral: Vec<Key>,
}

impl<'a> ClientTrial<'a> {
    /// Finds the declared instances that are to run, and whose checks pass now or that the plan changes.
    pub async fn begin(
        server: (&'a ServerLink, &'a ApplyControl),
        (desired, plan): (&'a Desired, &Plan),
        before: &ServerSnapshot,
    ) -> Self {
        let mut probes = Vec::new();
        for (instance, declared) in &desired.objects {
            let Ok(Some(policy)) = HealthCheck::of(&declared.spec).policy() else { continue };
            let earlier = before.objects.get(instance).and_then(|it| instance::power(&it.shared));
            let state = declared.spec.text("state");
            if state != "running" && !(state.is_empty() && earlier == Some(PowerState::Running)) {
                continue;
            }
            let (guest, is_changed) =
                (GuestAccess { client: &server.0.client, instance }, plan.changes.iter().any(|it| it.key == *instance));
            probes.push(async move {
                (is_changed || guest.probe(&policy.probe, policy.timeout).await.is_ok()).then_some((
                    instance,
                    &declared.spec,
                    policy,
                ))
            });
        }
        let ephemeral = before
            .objects
            .iter()
            .filter(|(_, it)| it.shared["ephemeral"] == true)
            .map(|(key, _)| key.clone())
            .collect();
        Self { server, witnesses: join_all(probes).await.into_iter().flatten().collect(), ephemeral }
    }

    /// Whether an object that is to be deleted is stopped for the verdict.
    pub fn stops_first(&self, key: &Key) -> bool {
        !self.witnesses.is_empty() && effective::is_instance(key) && !self.ephemeral.contains(key)
    }

    /// Fails unless the check of each witness passes, for its `min_healthy`. It has the time of a recovery to begin with that.
    pub async fn judge(&self) -> Result<(), TargetError> {
        let mut checks = Vec::new();
        for (key, spec, policy) in &self.witnesses {
            let policy = ProbePolicy {
                grace: ProbePolicy { min_healthy: Duration::ZERO, ..policy.clone() }.recovery_time(),
                ..policy.clone()
            };
            checks.push(async move {
                let runs = InstanceService::new(self.server, key, spec, Some(spec)).wait_for(policy).await?;
                if runs { Ok(()) } else { Err(failed(format!("{key} has stopped"))) }
            });
        }
        try_join_all(checks).await.map(drop)
    }
}
