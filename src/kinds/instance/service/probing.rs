//! The health of an instance on its member.

use super::output;
use crate::data::machine_name;
use crate::instance::steps::Step;
use crate::instance::{InstanceSpec, PowerState};
use crate::registry::{Local, Notice};
use seedbed_host::health::{CheckReport, HealthState};
use seedbed_host::{ContainerStep, MemberServices, ObservedContainer, Power};
use seedbed_model::ReasonCode;
use std::sync::Arc;

/// The health of an instance that has a check and runs. Any other is not probed.
pub async fn observe(member: &MemberServices, local: &Local<InstanceSpec>, power: Power) -> Option<CheckReport> {
    let (probes, name) = (&member.cluster.probes, machine_name(&local.key));
    let Some(policy) = local.spec.health.policy().ok().flatten().filter(|_| power == Power::Running) else {
        probes.forget(&name);
        return None;
    };
    Some(probes.observe(&member.host.containers, (&local.key, &name), policy).await)
}

/// Withdraws an instance for a step that may interrupt its service, for as long as the tokens live.
pub async fn before_step(member: &MemberServices, local: &Local<InstanceSpec>, step: &Step) -> Vec<Arc<()>> {
    let name = machine_name(&local.key);
    let interrupted = match step {
        Step::Container(ContainerStep::Kill) if local.spec.state == Some(PowerState::Stopped) => None,
        Step::Container(ContainerStep::Stop { .. } | ContainerStep::Kill | ContainerStep::Freeze)
        | Step::ShutDown
        | Step::ShutDownForGood
        | Step::Files(_) => Some(name.clone()),
        Step::ShutDownEarlier => local.spec.data.origin.as_ref().map(|it| it.other().name.clone()),
        _ => None,
    };
    let tokens = member.cluster.probes.drain(interrupted.as_slice()).await;
    // Earlier results say nothing of a container that changes.
    if matches!(step, Step::Container(_) | Step::Files(_)) || *step == Step::ShutDown {
        member.cluster.probes.forget(&name);
    }
    tokens
}

/// What the member reports of an instance that is not healthy.
pub fn notice(
    local: &Local<InstanceSpec>,
    container: Option<&ObservedContainer>,
    health: &CheckReport,
) -> Option<Notice> {
    let (reason, message) = match &health.state {
        HealthState::Healthy => return None,
        HealthState::Starting => {
            let time = local.spec.health.policy().ok().flatten().map(|it| it.min_healthy).filter(|it| !it.is_zero());
            let time = time.map(|it| format!(" for {it:?}")).unwrap_or_default();
            (ReasonCode::Starting, format!("its health check has not passed{time} yet"))
        }
        HealthState::Unhealthy(failure) => {
            (ReasonCode::Unhealthy, format!("its health check fails: {}", output::of_member(failure, local, container)))
        }
    };
    Some(Notice { reason: reason.as_str(), message })
}
