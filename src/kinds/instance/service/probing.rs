//! The health of an instance on its member.

use super::output;
use crate::instance::InstanceSpec;
use crate::instance::names::machine_name;
use crate::registry::{Local, Notice};
use seedbed_host::health::{CheckReport, HealthState};
use seedbed_host::{MemberServices, Power};
use seedbed_model::ReasonCode;

/// The health of an instance that has a check and runs. Any other is not probed.
pub async fn observe(member: &MemberServices, local: &Local<InstanceSpec>, power: Power) -> Option<CheckReport> {
    let (probes, name) = (&member.cluster.probes, machine_name(&local.key));
    let Some(policy) = local.spec.health_in_force().policy().ok().flatten().filter(|_| power == Power::Running) else {
        probes.forget(&name);
        return None;
    };
    Some(probes.observe(&member.host.containers, (&local.key, &name), policy).await)
}

/// What the member reports of an instance that is not healthy.
pub fn notice(local: &Local<InstanceSpec>, health: &CheckReport) -> Option<Notice> {
    let (reason, message) = match &health.state {
        HealthState::Healthy => return None,
        HealthState::Starting => {
            let time = local
                .spec
                .health_in_force()
                .policy()
                .ok()
                .flatten()
                .map(|it| it.min_healthy)
                .filter(|it| !it.is_zero());
            let time = time.map(|it| format!(" for {it:?}")).unwrap_or_default();
            (ReasonCode::Starting, format!("its health check has not passed{time} yet"))
        }
        HealthState::Unhealthy(failure) => (
            ReasonCode::Unhealthy,
            format!("its health check fails: {}", output::shown(failure, &output::secrets_of(local))),
        ),
    };
    Some(Notice { reason: reason.as_str(), message })
}
