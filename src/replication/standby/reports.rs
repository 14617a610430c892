//! The loop in which a standby writes its readiness to the records, and ends the switchovers of an earlier daemon.

use seedbed_api::ApiError;
use seedbed_kinds::replication::{Replication, ReplicationPhase};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_store::TopicSubscription;
use std::sync::Arc;
use std::time::Duration;

use crate::failover::switchover;
use crate::records;
use crate::records::{AUTHOR, StoredReplication};
use crate::standby::readiness::examined;
use crate::state::ReplicationService;

const RECHECK: Duration = Duration::from_secs(2);

/// The loop.
pub struct ReadinessLoop(pub Arc<ReplicationService>);

impl BackgroundLoop for ReadinessLoop {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("standby-readiness") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.0.server.replica.store().changes(&[Replication::KIND]))
    }

    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let (server, me, mut changes) = (&self.0.server, self.0.me(), Vec::new());
        let own: Vec<_> = StoredReplication::all(&records::read(&server.replica, &[Replication::KIND])?)
            .filter(|it| it.it.standby == me)
            .collect();
        // A change of a claimed record would begin its wait anew.
        for stored in own.iter().filter(|it| it.it.phase != ReplicationPhase::Claimed) {
            if stored.it.resumes_as.is_some()
                && !self.0.switchovers.lock().contains_key(&(stored.it.instance.clone(), stored.it.uid))
            {
                switchover::abandon(server, &stored.it, AUTHOR).await?;
            }
            let next = examined(&self.0, &stored.it).await;
            changes.extend((next != stored.it).then(|| stored.change_to(&next)));
        }
        if let Err(error) = records::commit(server, changes).await {
            tracing::debug!(error = error.message, "the next round reports again");
        }
        Ok(if own.is_empty() { NextRound::OnChange } else { NextRound::After(RECHECK) })
    }
}
