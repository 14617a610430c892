//! The loop that carries evacuations and restores out. Every member runs it, but only the leader acts.

use std::time::Duration;

use super::situation;
use seedbed_api::{ApiError, internal};
use seedbed_kinds::Resource as _;
use seedbed_kinds::instance::Instance;
use seedbed_kinds::records::maintenance::{Evacuation, EvacuationPhase};
use seedbed_kinds::replication::SwitchoverCause;
use seedbed_model::{Command, Key, MemberName, Object};
use seedbed_plan::AcceptedLosses;
use seedbed_plan::maintenance::{Situation, due_switchover, next_step};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::Channel;
use seedbed_service::commit::commit_once_losing;
use seedbed_service::error::store_failed;
use seedbed_service::loop_context::LoopContext;
use seedbed_service::server::ServerCore;
use seedbed_store::TopicSubscription;
use serde_json::json;

/// How often liveness and time limits are checked while a member is evacuated.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Reports come in bursts.
const SETTLE: Duration = Duration::from_millis(20);
/// For how long a request that was decided before the evacuation may still place an instance.
const LATECOMERS_MS: u64 = 60_000;
/// A switchover that takes longer is asked for again, after the other evacuations have had a step.
const SWITCHOVER_WAIT: Duration = Duration::from_secs(30);

/// The loop.
pub struct Evacuator {
    context: LoopContext,
    /// The changes of instances, while a member is evacuated.
    instances: Option<TopicSubscription>,
}

impl Evacuator {
    /// A loop that has done nothing yet.
    pub fn new(context: LoopContext) -> Self {
        Self { context, instances: None }
    }
}

impl BackgroundLoop for Evacuator {
    const SCHEDULE: Schedule =
        Schedule { settle: SETTLE, follows_leadership: true, is_cancellable: true, ..Schedule::named("evacuations") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.context.node.store.changes(&[Evacuation::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let LoopContext { server, node } = &self.context;
        let keys = node.store.keys(Evacuation::KIND, None).map_err(store_failed)?;
        self.instances = (!keys.is_empty()).then(|| node.store.changes(&[Instance::KIND]));
        let mut outcome = Ok(if keys.is_empty() { NextRound::OnChange } else { NextRound::After(POLL_INTERVAL) });
        let is_leader = node.store.leadership().borrow().is_me;
        for key in if is_leader { keys } else { Vec::new() } {
            outcome = advance(server, &key).await.and(outcome);
        }
        outcome
    }

    async fn woken(&mut self) {
        let has_changed = async { self.instances.as_mut()?.changed().await.ok() };
        if has_changed.await.is_none() {
            std::future::pending().await
        }
    }
}

async fn advance(server: &ServerCore, key: &Key) -> Result<(), ApiError> {
    if is_at_rest(server, key)? {
        return Ok(());
    }
    let now = situation::read(&server.replica, Situation::of_instances, "")?;
    let Some(evacuation) = stored(&now, key) else { return Ok(()) };
    let step = match due_switchover(&now, &evacuation) {
        Some((instance, standby)) => {
            let error = switch_over(server, instance, &standby, &evacuation.by).await?;
            error.map(|error| Evacuation { error: Some(error), ..evacuation.clone() }.into())
        }
        None => next_step(&now, &evacuation),
    };
    let Some(step) = step else { return Ok(()) };
    let (mut expect, mut changes) = situation::replace(&now, key.clone(), step.evacuation.as_ref())?;
    if let Some(Command::Write(write)) = step.command {
        expect.extend(write.expect);
        changes.extend(write.changes);
    }
    // With `migrate`, an instance may get the volumes that have the same names on its next member.
    let losses = AcceptedLosses::Listed([].into(), evacuation.current.iter().map(|it| it.key.clone()).collect());
    commit_once_losing(server, &evacuation.by, (expect, changes), &losses).await.map(drop)
}

/// Asks a standby to take an instance over, and returns why that has failed. A repeated request joins the running one.
async fn switch_over(
    server: &ServerCore,
    instance: &Object,
    standby: &MemberName,
    by: &str,
) -> Result<Option<String>, ApiError> {
    let client = server.peers.client(server.replica.member(standby)?.spec.text("address"), Channel::Calls)?;
    let begun = std::time::Instant::now();
    let answer = client
        .with_timeout(SWITCHOVER_WAIT)
        .post::<Result<(), String>>(
            internal::SWITCHOVER,
            &json!([instance.key, instance.uid, by, SwitchoverCause::Evacuation]),
        )
        .await;
    match answer {
        Ok(outcome) => Ok(outcome.err()),
        Err(_) if begun.elapsed() >= SWITCHOVER_WAIT => Ok(None),
        Err(error) => {
            Err(ApiError::unavailable(format!("cannot ask {standby} to take {} over: {error}", instance.key)))
        }
    }
}

/// A member may stay evacuated for weeks: this tells so without reading the instances of all others.
fn is_at_rest(server: &ServerCore, key: &Key) -> Result<bool, ApiError> {
    let now = situation::read(&server.replica, Situation::of_members, "")?;
    let Some(evacuation) = stored(&now, key) else { return Ok(true) };
    let Some(name) = now.name_of(evacuation.member) else { return Ok(false) };
    if evacuation.phase != EvacuationPhase::Evacuated {
        let is_away = now.is_offline(&name) && evacuation.current.is_none() && evacuation.mode != Evacuation::SKIP;
        return Ok(is_away || evacuation.failure().is_some());
    }
    if now.state.get(key).is_some_and(|record| now.stamp.at.since_ms(record.updated_at) < LATECOMERS_MS) {
        return Ok(false);
    }
    let placed = server.replica.store().work(&name).map_err(store_failed)?;
    Ok(!placed.iter().any(|object| evacuation.is_due(object, &name)))
}

fn stored(now: &Situation, key: &Key) -> Option<Evacuation> {
    now.state.get(key)?.spec.read().ok()
}
