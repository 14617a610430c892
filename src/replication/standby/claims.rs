//! The standby's side of the [lease protocol](crate::lease): its promises, its claims and its wait.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::files::{self};
use crate::failover;
use crate::lease::{BROKEN_AFTER, StandbyClock, StandbyStep};
use crate::records::{self, AUTHOR, StoredReplication};
use crate::standby::readiness;
use crate::state::ReplicationService;
use seedbed_api::ApiError;
use seedbed_kinds::replication::{Replication, ReplicationPhase};
use seedbed_model::{Key, Revision};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_store::TopicSubscription;

/// How often a standby looks at its clocks.
const TICK: Duration = Duration::from_millis(500);

/// One tenure of an instance: its key and its uid.
pub type Tenure = (Key, Revision);

/// The tenures for which this member promises not to take over during the next lease.
pub fn promise(service: &ReplicationService, requested: Vec<Tenure>) -> Result<Vec<Tenure>, ApiError> {
    let (host, me) = (&service.server.host, service.me());
    let mut clocks = service.clocks.lock();
    let state = records::read(&service.server.replica, &[Replication::KIND])?;
    let (recorded, now) = (files::recorded_claim(host), host.guard.now());
    let is_promised = |tenure: &Tenure| {
        let stored = state.get(&Replication::key(&tenure.0)).and_then(StoredReplication::of);
        let Some(stored) = stored.filter(|it| it.it.uid == tenure.1 && it.it.standby == me) else { return false };
        let clock = clocks.entry(tenure.clone()).or_insert_with(|| StandbyClock::new(now));
        clock.promise(stored.view, state.revision, recorded, now) && !service.is_stopping.load(Ordering::Relaxed)
    };
    Ok(requested.into_iter().filter(is_promised).collect())
}

/// The loop.
pub struct ClaimLoop(pub Arc<ReplicationService>);

impl ClaimLoop {
    async fn next_step(&self, StoredReplication { it, view }: &StoredReplication) -> StandbyStep {
        let (server, now) = (&self.0.server, self.0.server.host.guard.now());
        let clock =
            *self.0.clocks.lock().entry((it.instance.clone(), it.uid)).or_insert_with(|| StandbyClock::new(now));
        let is_broken = clock.silence(now) >= BROKEN_AFTER;
        let is_gone = is_broken || !server.replica.liveness().is_reachable(&it.active);
        clock.step(*view, is_gone && readiness::examined(&self.0, it).await.hindrance().is_none(), now)
    }

    /// `revision` is that of the state with the record.
    async fn act(&self, stored: &StoredReplication, revision: Revision) -> Result<(), ApiError> {
        let (server, Replication { instance, uid, active, .. }) = (&self.0.server, &stored.it);
        match self.next_step(stored).await {
            StandbyStep::Nothing => {}
            StandbyStep::Claim => {
                records::commit(server, [stored.in_phase(ReplicationPhase::Claimed)]).await?;
                tracing::warn!(object = %instance, member = %active, "its member is silent: this one takes over unless it returns");
            }
            StandbyStep::RecordClaim => {
                // After a power cut, this may be an earlier claim than the one on the disk.
                files::record_claim(&server.host, revision.max(files::recorded_claim(&server.host)))?;
                let mut clocks = self.0.clocks.lock();
                let begin = |clock: &mut StandbyClock| clock.begin_wait(stored.view.version, server.host.guard.now());
                clocks.entry((instance.clone(), *uid)).and_modify(begin);
            }
            StandbyStep::Promote => failover::take_over(&self.0, stored, AUTHOR).await?,
        }
        Ok(())
    }
}

impl BackgroundLoop for ClaimLoop {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("failover-claims") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.0.server.replica.store().changes(&[Replication::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let (server, me) = (&self.0.server, self.0.me());
        let mut state = records::read(&server.replica, &[Replication::KIND])?;
        // The revision on the disk may be that of another cluster, which this member has left.
        if state.revision < files::recorded_claim(&server.host) {
            state = records::read_current(&server.replica, &[Replication::KIND]).await?;
            files::record_claim(&server.host, state.revision)?;
        }
        let own: Vec<_> =
            StoredReplication::all(&state).filter(|it| it.it.standby == me && it.it.needs_lease()).collect();
        self.0.clocks.lock().retain(|(key, uid), _| own.iter().any(|it| (&it.it.instance, it.it.uid) == (key, *uid)));
        // The backoff of a failed round would delay the other instances.
        let mut failures = BTreeMap::new();
        for stored in &own {
            let failure = self.act(stored, state.revision).await.err();
            failures.extend(failure.map(|error| (stored.it.instance.clone(), error.message)));
        }
        *self.0.takeover_failures.lock() = failures;
        Ok(if own.is_empty() { NextRound::OnChange } else { NextRound::After(TICK) })
    }
}
