//! The leader's loop that samples all members.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{Instant, timeout};

use super::sample::{HealthReport, measure};
use crate::state::Membership;
use seedbed_api::{ApiError, internal};
use seedbed_client::ClientError;
use seedbed_model::{HealthSample, MemberCondition, MemberConditionReason, MemberName, Object, Timestamp, millis};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::peers::connections::Channel;

const SAMPLE_EVERY: Duration = Duration::from_secs(5);
/// A clock is known to within half the time that its sample takes, so a slower one is not used.
const SAMPLE_LIMIT: Duration = Duration::from_secs(2);

type Answer = Result<HealthReport, ClientError>;

/// Keeps the conditions in the liveness report current while this member leads.
pub struct HealthMonitor(pub Arc<Membership>);

impl BackgroundLoop for HealthMonitor {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("health") };

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let is_leader = self.0.server.replica.store().leadership().borrow().is_me;
        if is_leader {
            update(&self.0).await;
        }
        Ok(NextRound::After(SAMPLE_EVERY))
    }
}

/// A member that does not answer keeps its conditions: a full disk may be why it is gone.
async fn update(membership: &Arc<Membership>) {
    let server = &membership.server;
    let Ok(members) = server.replica.members() else { return };
    let (begun, own) = (Instant::now(), server.replica.machine_time());
    let calls: Vec<_> = members.iter().map(|member| sample_at(membership, member, begun)).collect();
    let answers: Vec<Option<Answer>> = join_all(calls).await;
    let samples: Vec<HealthSample> = answers.iter().flatten().flatten().map(|report| report.sample).collect();
    let now = HealthSample::common_time(&samples, own);
    server.replica.liveness_report.send_modify(|last| {
        let all = &mut last.report.conditions;
        for (member, answer) in members.iter().zip(answers) {
            let name = MemberName(member.key.name.clone());
            let conditions = all.entry(name.clone()).or_default();
            match answer {
                Some(Ok(report)) => *conditions = [report.sample.conditions(&name, now), report.conditions].concat(),
                Some(Err(ClientError::WrongCertificate { .. })) => {
                    *conditions = vec![MemberCondition::identity_mismatch(&name)];
                }
                Some(Err(_)) | None => conditions.retain(|it| it.reason != MemberConditionReason::IdentityMismatch),
            }
        }
        all.retain(|name, conditions| !conditions.is_empty() && members.iter().any(|it| it.key.name == name.as_str()));
    });
}

/// The sample of a member, with its clock as it was at `begun`.
async fn sample_at(membership: &Arc<Membership>, member: &Object, begun: Instant) -> Option<Answer> {
    let answer = timeout(SAMPLE_LIMIT, fetch(membership, member)).await.ok()??;
    let took = begun.elapsed();
    let earlier = |clock: Timestamp| Timestamp(clock.0.saturating_sub_unsigned(millis(took / 2)));
    // A process that has stood still finds the answer before it finds that the time is over.
    (took <= SAMPLE_LIMIT).then(|| {
        answer.map(|it| HealthReport { sample: HealthSample { clock: earlier(it.sample.clock), ..it.sample }, ..it })
    })
}

async fn fetch(membership: &Arc<Membership>, member: &Object) -> Option<Answer> {
    let server = &membership.server;
    if member.key.name == server.replica.node().name.as_str() {
        return Some(Ok(measure(membership).await));
    }
    let client = server.peers.client(member.spec.text("address"), Channel::Liveness).ok()?;
    Some(client.get::<HealthReport>(internal::HEALTH).await)
}
