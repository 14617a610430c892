//! The loop that carries evacuations and restores out. Every member runs it, but only the leader acts.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::situation;
use crate::api::ApiError;
use crate::kinds::Resource as _;
use crate::kinds::instance::Instance;
use crate::kinds::records::maintenance::{Evacuation, EvacuationPhase};
use crate::model::{Command, Key};
use crate::plan::maintenance::{Situation, next_step};
use crate::service::commit::commit_once;
use crate::service::error::store_failed;
use crate::service::replica::LocalMember;
use crate::service::server::Server;

/// How often liveness and time limits are checked while a member is evacuated.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Reports come in bursts.
const SETTLE: Duration = Duration::from_millis(20);
/// For how long a request that was decided before the evacuation may still place an instance.
const LATECOMERS_MS: u64 = 60_000;

/// Runs until `stop` turns true.
pub async fn run(server: Arc<Server>, node: Arc<LocalMember>, mut stop: watch::Receiver<bool>) {
    tokio::select! {
        () = follow(&server, &node) => {}
        _ = stop.changed() => {}
    }
}

async fn follow(server: &Server, node: &LocalMember) {
    let mut records = node.store.changes(&[Evacuation::KIND]);
    let mut instances = node.store.changes(&[Instance::KIND]);
    loop {
        records.mark_seen();
        instances.mark_seen();
        let keys = node.store.keys(Evacuation::KIND, None);
        let is_idle = keys.as_ref().is_ok_and(Vec::is_empty);
        let is_leader = node.store.leadership().borrow().is_me;
        let own = if is_leader { keys.unwrap_or_default() } else { Vec::new() };
        for key in own {
            if let Err(error) = advance(server, &key).await {
                tracing::warn!(%key, error = %error.message, "the next step of an evacuation is tried again");
                sleep(POLL_INTERVAL).await;
            }
        }
        tokio::select! {
            changed = records.changed() => if changed.is_err() { return },
            _ = timeout(POLL_INTERVAL, instances.changed()), if !is_idle => sleep(SETTLE).await,
        }
    }
}

async fn advance(server: &Server, key: &Key) -> Result<(), ApiError> {
    if is_at_rest(server, key)? {
        return Ok(());
    }
    let now = situation::read(&server.replica, Situation::of_instances, "")?;
    let Some(evacuation) = stored(&now, key) else { return Ok(()) };
    let Some(step) = next_step(&now, &evacuation) else { return Ok(()) };
    let (mut expect, mut changes) = situation::replace(&now, key.clone(), step.evacuation.as_ref())?;
    if let Some(Command::Write(write)) = step.command {
        expect.extend(write.expect);
        changes.extend(write.changes);
    }
    commit_once(server, &evacuation.by, (expect, changes)).await.map(drop)
}

/// A member may stay evacuated for weeks: this tells so without reading the instances of all others.
fn is_at_rest(server: &Server, key: &Key) -> Result<bool, ApiError> {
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
