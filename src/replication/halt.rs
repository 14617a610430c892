//! What a member does for its replicated instances before its daemon stops.

use crate::fetch::client;
use crate::lease::RENEWAL;
use crate::records;
use crate::records::ALL_KINDS;
use crate::state::ReplicationService;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use seedbed_api::internal;
use seedbed_kinds::instance::switches_over;
use seedbed_kinds::replication::{Replication, ReplicationPhase, SwitchoverCause};
use seedbed_kinds::standby::InstanceFiles;
use seedbed_service::Channel;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

/// A cluster that does not confirm a read in this time has no quorum.
const QUORUM_MAX: Duration = Duration::from_secs(5);
/// The time limit for the switchovers of a halt.
const SWITCHOVER_MAX: Duration = Duration::from_secs(300);
/// The time limit for the last rounds at a halt, and when only the daemon stops.
const ROUNDS_MAX: [Duration; 2] = [Duration::from_secs(120), Duration::from_secs(3)];
/// The longest wait for the captures that are still running then.
const CAPTURE_MAX: Duration = Duration::from_secs(60);

/// Switches instances over because the machine halts. Those for which that fails stay armed.
pub async fn hand_over(service: &ReplicationService) {
    let server = &service.server;
    service.is_halting.store(true, Ordering::Relaxed);
    let Ok(state) = records::read(&server.replica, &ALL_KINDS) else { return };
    let mut leaving = replicated(service);
    leaving.retain(|it| {
        !it.is_paused
            && state
                .get(&it.instance)
                .and_then(|it| InstanceFiles::of(it, &state))
                .is_some_and(|it| switches_over(&it.expanded.config, ""))
    });
    *service.left_armed.lock() = leaving.iter().map(|it| it.instance.clone()).collect();
    let switchovers = leaving.iter().map(async |it| {
        let answer = ask::<Result<(), String>>(
            service,
            it,
            internal::SWITCHOVER,
            json!([it.instance, it.uid, "halt", SwitchoverCause::Halt]),
            SWITCHOVER_MAX,
        );
        match answer.await.flatten() {
            Ok(()) => tracing::info!(object = %it.instance, member = %it.standby, "it is switched over for the halt"),
            Err(error) => tracing::warn!(object = %it.instance, error, "it is not switched over for the halt"),
        }
    });
    let has_quorum = async || timeout(QUORUM_MAX, server.replica.store().read_index()).await.is_ok_and(|it| it.is_ok());
    let quorum_lost = async {
        while has_quorum().await || has_quorum().await {
            sleep(Duration::from_secs(1)).await;
        }
    };
    tokio::select! {
        biased;
        _ = join_all(switchovers) => {}
        () = quorum_lost => tracing::warn!("no instance is switched over for the halt, because the cluster has no quorum"),
    }
}

/// Lets the standbys fetch the last changes. At a halt, the containers are stopped first. The controllers must have ended.
pub async fn last_rounds(service: &ReplicationService) {
    let (left, is_halting) = (replicated(service), service.is_halting.load(Ordering::Relaxed));
    if is_halting && !left.is_empty() {
        // A standby that still hears this member does not take over before the last round.
        let keep_asking =
            async {
                loop {
                    join_all(left.iter().map(|it| {
                        ask::<Value>(service, it, internal::PROMISES, json!([[it.instance, it.uid]]), RENEWAL)
                    }))
                    .await;
                    sleep(RENEWAL).await;
                }
            };
        let stopped = tokio::select! {
            stopped = service.server.host.containers.halt() => stopped,
            never = keep_asking => never,
        };
        if let Err(error) = stopped {
            tracing::warn!(%error, "a container is not stopped before its last round");
        }
    }
    join_all(left.iter().map(|it| last_round(service, it, ROUNDS_MAX[usize::from(!is_halting)]))).await;
    // A daemon that ended during a capture would leave the container frozen.
    match timeout(CAPTURE_MAX, service.captures_ended.write()).await {
        Ok(mut have_ended) => *have_ended = true,
        Err(_) => tracing::warn!("a capture has not ended, and its container may stay frozen until the daemon is back"),
    }
}

/// Lets a standby with a complete replica fetch the last changes.
pub async fn last_round(service: &ReplicationService, record: &Replication, limit: Duration) {
    if record.phase != ReplicationPhase::Seeding
        && let Err(error) = ask::<Value>(service, record, internal::ROUND, json!(record.instance), limit).await
    {
        tracing::warn!(object = %record.instance, error, "its last changes are not replicated");
    }
}

/// The records of this member's instances.
fn replicated(service: &ReplicationService) -> Vec<Replication> {
    let records = service.server.replica.store().list(Replication::KIND).unwrap_or_default();
    records.iter().filter_map(Replication::of).filter(|it| it.active == service.me()).collect()
}

/// Sends a request to the standby, and gives up as soon as that stops answering.
async fn ask<T: DeserializeOwned + Send>(
    service: &ReplicationService,
    Replication { standby, .. }: &Replication,
    path: &str,
    body: Value,
    limit: Duration,
) -> Result<T, String> {
    let server = &service.server;
    let connect = |limit| {
        client(&server.replica, &server.peers, standby, Channel::Calls)
            .map(|it| it.with_timeout(limit))
            .map_err(|error| error.message)
    };
    let (call, probe) = (connect(limit)?, connect(2 * QUORUM_MAX)?);
    let silent = async {
        while probe.get::<Value>(internal::REPLICAS).await.is_ok() {
            sleep(Duration::from_secs(1)).await;
        }
    };
    tokio::select! {
        answer = call.post(path, &body) => answer.map_err(|error| error.to_string()),
        () = silent => Err(format!("{standby} does not answer")),
    }
}
