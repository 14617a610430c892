//! Takes this member's steps of a rolling restart, up to the restart itself and again after it.

use std::time::Duration;

use tokio::time::sleep;

use super::program;
use super::situation;
use crate::cluster::shutdown::secure_quorum;
use seedbed_api::ApiError;
use seedbed_kinds::member::id_of;
use seedbed_kinds::records::maintenance::{Evacuation, Finalization, RollingRestart, TurnStage};
use seedbed_model::{Key, Level};
use seedbed_plan::maintenance::{RestartStep, Situation, next_restart_step};
use seedbed_service::cluster::release::Release;
use seedbed_service::commit::level_check;
use seedbed_service::error::store_failed;
use seedbed_service::{ServerCore, commit_once};

/// How often the member checks whether the others can do without it.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// What the member does next.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    /// It is not its turn.
    Idle,
    Poll,
    Restart,
}

/// Returns when this daemon is to restart.
pub async fn until_restart(server: &ServerCore) {
    let incarnation = uuid::Uuid::new_v4().to_string();
    let mut nodes = server.replica.node.subscribe();
    loop {
        let store = nodes.borrow_and_update().store.clone();
        let mut changes = store.changes(&[RollingRestart::KIND, Evacuation::KIND, Key::MEMBER]);
        // A join or a departure must be able to close it.
        drop(store);
        changes.mark_seen();
        let next = advance(server, &incarnation).await.unwrap_or_else(|error| {
            tracing::debug!(error = %error.message, "the next step of the rolling restart is tried again");
            Next::Poll
        });
        if next == Next::Restart {
            return;
        }
        tokio::select! {
            Ok(()) = changes.changed() => {}
            () = sleep(POLL_INTERVAL), if next == Next::Poll => {}
            _ = nodes.changed() => {}
        }
    }
}

async fn advance(server: &ServerCore, incarnation: &str) -> Result<Next, ApiError> {
    // Every join wakes every member: the records of all members are read only for a restart.
    if server.replica.store().get(&RollingRestart::key()).map_err(store_failed)?.is_none() {
        return Ok(Next::Idle);
    }
    let me = server.replica.node().id;
    let now = situation::read(&server.replica, Situation::of_members, "")?;
    let Some(restart) = RollingRestart::of(&now.state) else { return Ok(Next::Idle) };
    let Some(record) = restart.current(&now.state).filter(|it| id_of(it) == me) else { return Ok(Next::Idle) };
    let turn = restart.turn_of(me);
    if turn.is_some_and(|turn| turn.stage == TurnStage::Restarting && turn.incarnation == incarnation) {
        // Another member may have begun to shut down since this was decided.
        if !restart.force {
            secure_quorum(server).await?;
        }
        return Ok(Next::Restart);
    }
    // It is back once it has caught up, and the others know what it runs.
    if server.replica.outdated().is_none() && Release::running().is_in(&record.spec, server.replica.store().level()) {
        let reads = if turn.is_none() { Situation::of_instances } else { Situation::of_members };
        let named = situation::read(&server.replica, reads, &restart.by)?;
        if RollingRestart::of(&named.state).as_ref() == Some(&restart) {
            take_step(server, &named, &restart, incarnation).await?;
        }
    }
    Ok(Next::Poll)
}

async fn take_step(
    server: &ServerCore,
    now: &Situation,
    restart: &RollingRestart,
    incarnation: &str,
) -> Result<(), ApiError> {
    let Some(mut step) = next_restart_step(now, restart, incarnation) else { return Ok(()) };
    if let Err(refusal) = level_check::require_floor(&server.replica) {
        if reaches_floor_by_itself(now) {
            return Ok(());
        }
        // Each further restart would block one more member.
        step = RestartStep::failed(restart, refusal.message);
    }
    // Before instances are moved in vain, and again before there is no way back.
    let leads_to_restart = step.restart.error.is_none()
        && step.restart.turn.as_ref().is_some_and(|turn| turn.stage != TurnStage::Restoring);
    if leads_to_restart && let Err(cause) = program::check(server.replica.store().level()).await {
        step = RestartStep::failed(restart, format!("{} was not restarted: {cause}", now.here));
    }
    commit_once(server, &restart.by, situation::of_restart(now, &step)?).await.map(drop)
}

/// Whether the leader is about to raise the level to the lowest one that runs.
fn reaches_floor_by_itself(now: &Situation) -> bool {
    let is_manual = now.state.get(&Key::server()).is_some_and(|server| Finalization::is_manual(&server.spec.config()));
    !is_manual && now.state.of_kind(Key::MEMBER).all(|member| Release::of(&member.spec).level >= Level::FLOOR)
}
