//! The collector: the loop of each member that attends to its kept data, and destroys it when nothing can want it back.
//!
//! The stage `Deleting` is committed first. A restore changes the same record, so the log takes only one of both.

mod step;
mod sweep;

use std::sync::Arc;
use std::time::Duration;

use crate::records::{self, CheckedChange};
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_kinds::data::{KeptData, KeptRecord, KeptStage};
use seedbed_kinds::instance::Instance;
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_kinds::storage_volume::StorageVolume;
use seedbed_kinds::{Resource, data};
use seedbed_model::{ClusterState, Key, MemberName, Timestamp};
use seedbed_plan::AcceptedLosses;
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::machine::failed;
use seedbed_service::{ServerCore, store_failed};
use seedbed_store::TopicSubscription;

pub use step::{advance, end_container};
pub use sweep::SweepLoop;

/// The pause between two rounds, in which a burst of changes ends.
const SETTLE: Duration = Duration::from_millis(100);
/// The clock may be set while the loop waits for an expiry.
const RECHECK: Duration = Duration::from_secs(600);
const AFTER_RENAME: Duration = Duration::from_secs(1);

/// The kinds that decide whether a record needs work.
const RECORDS: [&str; 4] = [KeptData::KIND, Trial::KIND, PendingConfirmation::KIND, Key::MEMBER];
/// The kinds that such work waits for.
const USERS: [&str; 3] = [Instance::KIND, StorageVolume::KIND, StoragePool::KIND];

/// The loop.
pub struct Collector {
    service: Arc<ReplicationService>,
    /// Objects wake the loop only while a record waits for one.
    users: Option<TopicSubscription>,
}

impl Collector {
    pub fn new(service: Arc<ReplicationService>) -> Self {
        Self { service, users: None }
    }
}

impl BackgroundLoop for Collector {
    const SCHEDULE: Schedule =
        Schedule { settle: SETTLE, follows_leadership: true, is_cancellable: true, ..Schedule::named("kept-data") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.service.server.replica.store().changes(&RECORDS))
    }

    async fn woken(&mut self) {
        let changed = async { self.users.as_mut()?.changed().await.ok() };
        if changed.await.is_none() {
            std::future::pending().await
        }
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let (server, me) = (Arc::clone(&self.service.server), self.service.me());
        let (store, now) = (server.replica.store(), server.replica.now());
        self.users = None;
        if store.keys(KeptData::KIND, None).map_err(store_failed)?.is_empty() {
            return Ok(NextRound::OnChange);
        }
        let mut state = records::read(&server.replica, &RECORDS)?;
        // A member takes its new name a moment after the entry that has renamed it in the records.
        if state.get(&Key::member(&me)).is_none() {
            return Ok(NextRound::After(AFTER_RENAME));
        }
        if !due(&state, &me, now).is_empty() {
            self.users.insert(store.changes(&USERS)).mark_seen();
            state = records::read(&server.replica, &[RECORDS.as_slice(), &USERS].concat())?;
        }
        let (due, mut outcome) = (due(&state, &me, now), Ok(()));
        // No container waits for the volumes of another one. A member that the instance was moving to has a container too.
        for KeptRecord { kept, .. } in KeptRecord::all(&state).filter(|it| it.kept.retirement.is_none()) {
            outcome = outcome.and(end_container(&server.host, &kept.object, kept.uid).await.map_err(failed));
        }
        for (record, is_expired) in &due {
            let advanced = async {
                commit(&server, advance(&server.host, record, *is_expired, &state).await.map_err(failed)?).await
            };
            outcome = outcome.and(advanced.await);
        }
        outcome = outcome.and(commit(&server, begin_times(&state, &me, now)).await);
        let is_leader = store.leadership().borrow().is_me;
        let lost = KeptRecord::all(&state).filter(|it| is_leader && state.get(&Key::member(&it.kept.member)).is_none());
        let forgotten = lost.flat_map(|it| it.forget()).take(records::CHANGES_MAX).collect();
        outcome.and(commit(&server, forgotten).await)?;
        let expiry =
            KeptRecord::all(&state).filter_map(|it| it.kept.retirement?.until).filter(|until| *until > now).min();
        Ok(expiry
            .map_or(NextRound::OnChange, |at| NextRound::After(Duration::from_millis(at.since_ms(now)).min(RECHECK))))
    }
}

/// The changes that begin the time of a member's data whose applies have ended. The clock that begins it also ends it.
fn begin_times(state: &ClusterState, me: &MemberName, now: Timestamp) -> Vec<CheckedChange> {
    let open = data::open_applies(state, None);
    let own = KeptRecord::all(state).filter(|record| record.kept.member == *me);
    let changes = own.filter_map(|record| Some(record.change_to(&record.kept.after_its_applies(now, &open)?)));
    changes.take(records::CHANGES_MAX).collect()
}

/// The records of a member that need work, each with whether it has expired.
fn due<'a>(state: &'a ClusterState, me: &MemberName, now: Timestamp) -> Vec<(KeptRecord<'a>, bool)> {
    let open = data::open_applies(state, None);
    let own = KeptRecord::all(state).filter(|it| it.kept.member == *me).map(|it| (it.kept.is_expired(now, &open), it));
    own.filter(|(is_expired, it)| *is_expired || it.kept.stage != KeptStage::Kept)
        .map(|(is_expired, it)| (it, is_expired))
        .collect()
}

/// A record that has changed meanwhile starts another round.
async fn commit(server: &ServerCore, changes: Vec<CheckedChange>) -> Result<(), ApiError> {
    if changes.is_empty() {
        return Ok(());
    }
    let write = seedbed_service::commit::entry(&server.replica, "collector", changes.into_iter().unzip());
    seedbed_service::commit::submit(server, write, &AcceptedLosses::Nothing).await.map(drop)
}
