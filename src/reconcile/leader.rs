//! The duties of the leader: it rolls back open applies, keeps the right voters, creates objects that had to
//! wait for a member, removes unfinished joins, and drops old holds. No duty waits for another one, or fails with it.
//! Every member runs this loop, but only the leader acts.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::background::LoopStatuses;
use super::holds;
use super::leader_duty::{log_failure, server_config};
use super::levels::Levels;
use super::member_status::MemberSet;
use super::open_applies;
use super::pending_joins::{self, PendingJoins};
use seedbed_host::Clock;
use seedbed_kinds::Rng;
use seedbed_model::Reply;
use seedbed_plan::roles::{RoleLimits, better_leader, voters};
use seedbed_plan::{read_set, resume_pending};
use seedbed_store::{Leadership, Store, StoreError};

/// How often the leader checks whether members answer.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Joins and writes come in bursts: the leader checks the state once for all changes within this time.
const SETTLE: Duration = Duration::from_millis(50);

/// Runs the duties of the leader while this member leads, until `shutdown` is true or its sender is dropped.
/// It counts the rounds that judge open applies in `statuses`.
pub async fn run_leader(
    store: Store,
    clock: Arc<dyn Clock>,
    rng: Box<dyn Rng + Send>,
    statuses: LoopStatuses,
    shutdown: watch::Receiver<bool>,
) {
    run_leader_with_timeout(store, clock, rng, statuses, pending_joins::JOIN_TIMEOUT, shutdown).await;
}

/// The same with another timeout for joins.
pub(super) async fn run_leader_with_timeout(
    store: Store,
    clock: Arc<dyn Clock>,
    rng: Box<dyn Rng + Send>,
    statuses: LoopStatuses,
    join_timeout: Duration,
    shutdown: watch::Receiver<bool>,
) {
    let rollbacks = open_applies::run(store.clone(), Arc::clone(&clock), rng, statuses, shutdown.clone());
    tokio::join!(rollbacks, run_duties(store, clock, join_timeout, shutdown));
}

/// All duties but the rollback of open applies, which must not wait for any of them.
async fn run_duties(store: Store, clock: Arc<dyn Clock>, join_timeout: Duration, mut shutdown: watch::Receiver<bool>) {
    let mut leadership = store.leadership();
    let mut applied = store.applied();
    let mut leader = Leader { store, clock, join_timeout, levels: Levels::default(), joins: PendingJoins::default() };
    while !*shutdown.borrow_and_update() {
        let now = leadership.borrow_and_update().clone();
        if !now.is_me {
            leader.joins.clear();
            tokio::select! {
                _ = leadership.changed() => {}
                _ = shutdown.changed() => {}
            }
            continue;
        }
        applied.borrow_and_update();
        tokio::select! {
            () = leader.reconcile(&now) => {}
            _ = shutdown.changed() => continue,
        }
        tokio::select! {
            _ = timeout(POLL_INTERVAL, applied.changed()) => sleep(SETTLE).await,
            _ = leadership.changed() => {}
            _ = shutdown.changed() => {}
        }
    }
}

struct Leader {
    store: Store,
    clock: Arc<dyn Clock>,
    join_timeout: Duration,
    levels: Levels,
    joins: PendingJoins,
}

impl Leader {
    async fn reconcile(&mut self, leadership: &Leadership) {
        log_failure("change the voters", self.vote(leadership).await);
        log_failure("change the level", self.levels.follow(&self.store).await);
        log_failure(
            "remove unfinished joins",
            self.joins.reconcile(&self.store, self.join_timeout, self.clock.now()).await,
        );
        log_failure("create objects that waited for a member", self.go_on(leadership).await);
        log_failure("drop old holds", holds::sweep(&self.store, self.clock.now()).await);
    }

    async fn vote(&self, leadership: &Leadership) -> Result<(), StoreError> {
        self.store.finish_change().await?;
        let config = server_config(&self.store)?;
        let Some(member_set) = MemberSet::read(&self.store, leadership, &config)? else { return Ok(()) };
        let (members, limits) = (member_set.candidates(), RoleLimits::of(&config));
        if let Some(next) = voters(&members, &member_set.voters, member_set.leader, limits) {
            tracing::info!(current = ?member_set.voters, ?next, "changing the voters");
            self.store.set_voters(next).await?;
        } else if let Some(next) = better_leader(&members, &member_set.voters, member_set.leader, limits) {
            tracing::info!(%next, "transferring the leadership, as the roles require");
            self.store.hand_over(next).await?;
        }
        Ok(())
    }

    /// Creates the objects that a manifest defined while a member was away.
    async fn go_on(&self, leadership: &Leadership) -> Result<(), StoreError> {
        let Some(member_set) = MemberSet::read(&self.store, leadership, &server_config(&self.store)?)? else {
            return Ok(());
        };
        let Some(me) = member_set.me() else { return Ok(()) };
        let state = self.store.part(&|_| read_set::of_pending_creates())?;
        let now = self.clock.now();
        let Some(ready) = resume_pending(&state, me, &member_set.liveness(now)) else { return Ok(()) };
        tracing::info!(objects = ?ready.keys, "all members answer: what waited for them is created");
        // The request id depends only on the state, so that a retry is applied once.
        let request = format!("finish-{}-{}", leadership.term, state.revision);
        let write = ready.write(request, now, "reconciler".to_owned());
        match crate::loss_check::submit(&self.store, write).await? {
            Reply::Applied { .. } | Reply::Nothing => Ok(()),
            Reply::Refused { faults } => {
                tracing::debug!(?faults, "the state has changed while the create was planned; it is planned again");
                Ok(())
            }
        }
    }
}
