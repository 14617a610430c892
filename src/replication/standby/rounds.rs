//! The rounds in which a standby fetches what has changed. A round writes nothing to the log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use seedbed_host::{Host, HostError, StepContext, VolumeId, VolumeMedium};
use tokio::sync::Semaphore;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Instant, sleep_until};

use super::files::SnapshotSet;
use crate::fetch::{IncrementRequest, fetch};
use crate::records::{self, ALL_KINDS, StoredReplication};
use crate::renames;
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_host::replication::ReplicaContent;
use seedbed_kinds::instance::machine_name;
use seedbed_kinds::replication::{ReplicatedPart, Replication, ReplicationPhase};
use seedbed_model::{CollectMap as _, Key, ReasonCode};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::machine::failed;
use seedbed_service::store_failed;
use seedbed_store::TopicSubscription;

/// How many replicas a member seeds at once.
const SEEDS_MAX: usize = 2;
/// The longest pause after a round that has failed.
const RETRY_MAX: Duration = Duration::from_secs(10);

/// The loop. It has one task for each instance, which begins anew when the interval or the volumes change.
pub struct RoundLoop {
    service: Arc<ReplicationService>,
    seeds: Arc<Semaphore>,
    tasks: JoinSet<()>,
    running: BTreeMap<Key, ((Duration, Vec<ReplicatedPart>), AbortHandle)>,
}

impl RoundLoop {
    pub fn new(service: Arc<ReplicationService>) -> Self {
        Self { service, seeds: Arc::new(Semaphore::new(SEEDS_MAX)), tasks: JoinSet::new(), running: BTreeMap::new() }
    }
}

impl BackgroundLoop for RoundLoop {
    const SCHEDULE: Schedule = Schedule::named("replication-rounds");

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.service.server.replica.store().changes(&[Replication::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let (me, state) = (self.service.me(), records::read(&self.service.server.replica, &[Replication::KIND])?);
        let own = StoredReplication::all(&state).map(|stored| stored.it).filter(|it| it.standby == me);
        let wanted: BTreeMap<_, _> = own.map(|it| (it.instance, (it.interval, it.parts))).collect_map();
        self.running.retain(|key, (settings, task)| {
            let stays = wanted.get(key) == Some(settings);
            if !stays {
                task.abort();
                self.service.failures.lock().remove(key);
            }
            stays
        });
        while self.tasks.try_join_next().is_some() {}
        for (key, settings) in wanted {
            let rounds = repeat(Arc::clone(&self.service), key.clone(), settings.0, Arc::clone(&self.seeds));
            self.running.entry(key).or_insert_with(|| (settings, self.tasks.spawn(rounds)));
        }
        Ok(NextRound::OnChange)
    }
}

async fn repeat(service: Arc<ReplicationService>, instance: Key, interval: Duration, seeds: Arc<Semaphore>) {
    loop {
        let begun = Instant::now();
        let outcome = tokio::select! {
            outcome = scheduled(&service, &instance, &seeds) => outcome,
            () = service.until_urgent(&instance) => Err(ApiError::conflict("the round was cancelled for a failover")),
        };
        let pause = if outcome.is_ok() { interval } else { interval.min(RETRY_MAX) };
        match outcome {
            Ok(()) => drop(service.failures.lock().remove(&instance)),
            Err(ApiError { message, .. }) => {
                if service.failures.lock().insert(instance.clone(), message.clone()).is_none() {
                    tracing::warn!(object = %instance, error = message, "a round of replication has failed; it is repeated");
                }
            }
        }
        sleep_until(begun + pause).await;
    }
}

/// One round, with the change of phase that it brings.
pub async fn scheduled(service: &ReplicationService, instance: &Key, seeds: &Semaphore) -> Result<(), ApiError> {
    let server = &service.server;
    let read = || {
        let record = server.replica.store().get(&Replication::key(instance)).map_err(store_failed)?;
        Ok::<_, ApiError>(record.as_ref().and_then(StoredReplication::of).filter(|it| it.it.standby == service.me()))
    };
    let _held = service.lock(instance).await;
    let Some(stored) = read()? else { return Ok(()) };
    let is_seeding = stored.it.phase == ReplicationPhase::Seeding;
    if !is_seeding && SnapshotSet::read(&server.host, &stored.it).is_none() {
        records::commit(server, [stored.in_phase(ReplicationPhase::Seeding)]).await?;
    }
    let _turn = if is_seeding { seeds.acquire().await.ok() } else { None };
    let outcome = round(service, &stored.it, RoundPurpose::Update).await;
    // A replica that has outlasted its record is complete without a round.
    if SnapshotSet::read(&server.host, &stored.it).is_none() {
        return outcome;
    }
    let seeded = read()?.filter(|now| now.it.phase == ReplicationPhase::Seeding && now.it.uid == stored.it.uid);
    records::commit(server, seeded.map(|it| it.in_phase(ReplicationPhase::Ready))).await.and(outcome)
}

/// Why a round is made.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum RoundPurpose {
    Update,
    Switchover,
}

/// Brings a replica up to date. The caller has its lock.
pub async fn round(service: &ReplicationService, record: &Replication, purpose: RoundPurpose) -> Result<(), ApiError> {
    let host = &service.server.host;
    let own: Vec<VolumeId> = record.parts.iter().map(|part| part.volume.id.clone()).collect();
    if SnapshotSet::read(host, record).is_none_or(|(set, _)| record.parts.iter().any(|it| set.content_of(it).is_none()))
    {
        renames::follow(service, &records::read(&service.server.replica, &ALL_KINDS)?).await?;
    }
    let mut held = Vec::new();
    for id in BTreeSet::from_iter(&own) {
        held.push(service.moves.lock(id).await);
    }
    if has_moved_here(service, record).await? {
        return Err(ApiError::conflict("it has moved to its standby"));
    }
    let mut before = Vec::new();
    for id in &own {
        before.push(host.replicas.pieces(id).await.map_err(failed)?);
    }
    // The capture is later than this, so an age is never too low.
    let as_of = super::files::now(host);
    let fetched = fetch_set(service, record, &own, purpose).await;
    // A member that returns has pieces already, in pools that were not mounted when the sweep began.
    if before.iter().any(BTreeSet::is_empty) || SnapshotSet::read(host, record).is_none() {
        service.moves.new_pieces.notify_one();
    }
    let contents = match fetched {
        Ok(contents) => contents,
        Err(error) => return Err(failed(discard_earlier_attempts(host, record, &before).await.err().unwrap_or(error))),
    };
    let set = SnapshotSet { parts: record.parts.iter().cloned().zip(contents).collect() };
    set.save(&super::files::path_of(host, &record.instance, record.uid), as_of)?;
    for (part, content) in &set.parts {
        host.replicas.retain(&part.volume.id, &content.pieces()).await.map_err(failed)?;
    }
    Ok(())
}

/// Whether a move has made a volume of the replica. On ZFS that takes the pieces, and a round would fetch everything again.
pub async fn has_moved_here(service: &ReplicationService, record: &Replication) -> Result<bool, ApiError> {
    let instance = service.server.replica.store().get(&record.instance).map_err(store_failed)?;
    if instance.is_none_or(|it| records::member_of(&it) != Some(&record.standby)) {
        return Ok(false);
    }
    for part in &record.parts {
        let found = service.server.host.volumes.observe(&part.volume).await.map_err(failed)?;
        // The copy of a custom volume is another object.
        if found.is_some_and(|it| it.is_made || it.medium != VolumeMedium::Ours) {
            return Ok(true);
        }
    }
    Ok(false)
}

async fn fetch_set(
    service: &ReplicationService,
    record: &Replication,
    own: &[VolumeId],
    purpose: RoundPurpose,
) -> Result<Vec<ReplicaContent>, HostError> {
    let (server, context) = (&service.server, StepContext::detached());
    let (member, volumes) = (
        (&server.host, &*server.replica, &*server.peers),
        Vec::from_iter(record.parts.iter().map(|it| it.volume.clone())),
    );
    let request = IncrementRequest {
        container: Some(machine_name(&record.instance)),
        is_switchover: purpose == RoundPurpose::Switchover,
        ..IncrementRequest::new(&server.host, &volumes, own).await?
    };
    let has_bases = request.volumes.iter().any(|it| !it.pieces.is_empty());
    match fetch(member, (&record.active, &request), own, &context).await {
        Err(error) if has_bases && error.reason == ReasonCode::ToolFailed => {
            tracing::warn!(object = %record.instance, %error, "an increment does not fit its base: the replica is seeded again");
            fetch(member, (&record.active, &request.without_bases()), own, &context).await
        }
        fetched => fetched,
    }
}

/// Keeps the pieces of the last set, and those that have just arrived as a base for the next attempt.
async fn discard_earlier_attempts(
    host: &Host,
    record: &Replication,
    before: &[BTreeSet<String>],
) -> Result<(), HostError> {
    let set = SnapshotSet::read(host, record);
    for (part, before) in record.parts.iter().zip(before) {
        let new = &host.replicas.pieces(&part.volume.id).await? - before;
        let in_use =
            set.as_ref().and_then(|(set, _)| set.content_of(part)).map(ReplicaContent::pieces).unwrap_or_default();
        if !new.is_empty() {
            host.replicas.retain(&part.volume.id, &(&new | &in_use)).await?;
        }
    }
    Ok(())
}
