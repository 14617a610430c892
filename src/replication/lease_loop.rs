//! The active member's side of the [lease protocol](crate::lease). It also gives the machine the addresses that follow its
//! instances, because they end with the leases.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::timeout;

use crate::fetch::client;
use crate::lease::{LEASE, LeaseVerdict, RENEWAL, STANDBY_SILENCE_MAX, verdict};
use crate::records::{self, CheckedChange, OWN_KINDS, StoredReplication};
use crate::standby::claims::Tenure;
use crate::state::ReplicationService;
use seedbed_api::{ApiError, internal};
use seedbed_host::replication::ContainerLease;
use seedbed_kinds::Resource as _;
use seedbed_kinds::data::{KeptData, KeptStage};
use seedbed_kinds::instance::machine_name;
use seedbed_kinds::network_forward::NetworkForward;
use seedbed_kinds::replication::{Replication, ReplicationPhase, followed_instance};
use seedbed_model::{ClusterState, Key, MemberName, Phase};
use seedbed_reconcile::background::{BackgroundLoop, NextRound, Schedule};
use seedbed_service::Channel;
use seedbed_service::machine::failed;
use seedbed_store::TopicSubscription;

/// The time limit for each source of a lease, and for each entry.
const ANSWER_MAX: Duration = Duration::from_millis(1500);
/// The time limit for disarming at a clean stop.
const DISARM_MAX: Duration = Duration::from_secs(4);

type Leases = BTreeMap<String, ContainerLease>;

/// The loop.
pub struct LeaseLoop {
    service: Arc<ReplicationService>,
    /// When the standby of each leased instance last promised.
    promised_at: BTreeMap<Key, Duration>,
    /// Whether a linearizable read has succeeded since the start.
    is_confirmed: bool,
    /// Whether the guard has refused the last leases. This member then asks for no promise, so that its standbys take over.
    is_guard_broken: bool,
}

/// The answers of one renewal.
struct Renewal {
    /// When it began.
    begun: Duration,
    state: ClusterState,
    /// Whether the state is that of a linearizable read.
    is_current: bool,
    promised: BTreeSet<Tenure>,
}

impl LeaseLoop {
    pub fn new(service: Arc<ReplicationService>) -> Self {
        service.is_stopping.store(false, Ordering::Relaxed);
        Self { service, promised_at: BTreeMap::new(), is_confirmed: false, is_guard_broken: false }
    }

    /// The records of this member's instances that are armed, or are to be.
    fn guarded(&self, state: &ClusterState) -> Vec<StoredReplication> {
        let me = self.service.me();
        StoredReplication::all(state)
            .filter(|it| it.it.active == me && (it.it.needs_lease() || it.it.is_to_be_armed()))
            .collect()
    }

    async fn ask(&mut self, local: ClusterState, begun: Duration) -> Renewal {
        let server = &self.service.server;
        let mut by_standby: BTreeMap<MemberName, Vec<Tenure>> = BTreeMap::new();
        for StoredReplication { it, .. } in self.guarded(&local).into_iter().filter(|_| !self.is_guard_broken) {
            by_standby.entry(it.standby).or_default().push((it.instance, it.uid));
        }
        let promises = by_standby.iter().map(async |(standby, tenures)| {
            let client = client(&server.replica, &server.peers, standby, Channel::Liveness).ok()?;
            timeout(ANSWER_MAX, client.post::<Vec<Tenure>>(internal::PROMISES, tenures)).await.ok()?.ok()
        });
        let (current, promises) =
            tokio::join!(timeout(ANSWER_MAX, records::read_current(&server.replica, &OWN_KINDS)), join_all(promises));
        let (current, promised) =
            (current.ok().and_then(Result::ok), promises.into_iter().flatten().flatten().collect());
        self.is_confirmed |= current.is_some();
        Renewal { begun, is_current: current.is_some(), state: current.unwrap_or(local), promised }
    }

    /// Changes the leases. Returns the changes of records, which may be committed once the guard has these leases.
    fn decide(&mut self, leases: &mut Leases, renewal: &Renewal) -> Vec<CheckedChange> {
        let Renewal { begun, state, is_current, promised } = renewal;
        let has_voters = records::voter_count(&self.service.server.replica) >= Replication::VOTERS_MIN;
        for StoredReplication { it, view } in self.guarded(state) {
            let arms = it.phase == ReplicationPhase::Ready
                && *is_current
                && has_voters
                && it.hindrance().is_none()
                && promised.contains(&(it.instance.clone(), it.uid));
            if arms || it.needs_lease() {
                let (arming, until) = (arms.then_some(view.version), Duration::ZERO);
                leases.entry(machine_name(&it.instance)).or_insert(ContainerLease {
                    instance: it.instance,
                    uid: it.uid,
                    arming,
                    until,
                });
            }
        }
        let (mut alone, mut changes, me) = (self.service.alone.lock(), Vec::new(), self.service.me());
        alone.retain(|_| !is_current);
        self.promised_at.retain(|key, _| leases.contains_key(&machine_name(key)));
        leases.retain(|_, lease| {
            let promised_at = self.promised_at.entry(lease.instance.clone()).or_insert(*begun);
            // After a power cut, the state may name an earlier standby. So only a read begins a lease.
            let is_promised = !lease.until.is_zero() && promised.contains(&(lease.instance.clone(), lease.uid));
            if is_promised || alone.contains(&lease.instance) {
                (lease.until, *promised_at) = (*begun + LEASE, *begun);
            }
            if !is_current {
                return true;
            }
            let stored = state.get(&Replication::key(&lease.instance)).and_then(StoredReplication::of);
            let stored = stored.filter(|it| it.it.uid == lease.uid && it.it.active == me);
            let kept = state.get(&KeptData::key(&lease.instance, lease.uid)).and_then(KeptData::of);
            let verdict = verdict(
                stored.as_ref().map(|it| it.view),
                lease.arming,
                kept.is_some_and(|it| it.stage == KeptStage::Pending)
                    || stored.as_ref().is_some_and(|it| it.it.is_forced),
            );
            let is_hindered = stored.as_ref().is_some_and(|it| it.it.hindrance().is_some());
            let is_unprotected = !has_voters || is_hindered || begun.saturating_sub(*promised_at) > STANDBY_SILENCE_MAX;
            let next = match verdict {
                LeaseVerdict::Withdraw if is_unprotected => Some(ReplicationPhase::Ready),
                LeaseVerdict::Arm | LeaseVerdict::Withdraw => Some(ReplicationPhase::Armed),
                LeaseVerdict::Renew => is_unprotected.then_some(ReplicationPhase::Ready),
                LeaseVerdict::Release | LeaseVerdict::Expire => None,
            };
            changes.extend(stored.zip(next).map(|(stored, phase)| stored.in_phase(phase)));
            if matches!(verdict, LeaseVerdict::Renew | LeaseVerdict::Arm) {
                lease.until = *begun + LEASE;
            }
            verdict != LeaseVerdict::Release
        });
        changes
    }

    /// The listen addresses of the forwards here that follow an instance, each with that instance.
    fn followers(&self, state: &ClusterState) -> Vec<(IpAddr, Key)> {
        let me = Some(self.service.me());
        let own = state.of_kind(NetworkForward::KIND).filter(|it| it.key.location == me && it.phase != Phase::Deleting);
        own.filter_map(|it| Some((NetworkForward::split(&it.key)?.1, followed_instance(&it.spec.config())?))).collect()
    }

    async fn set_addresses(&self, state: &ClusterState, leases: &Leases) -> Result<(), ApiError> {
        let (server, me) = (&self.service.server, self.service.me());
        let lifetime = |(address, key): (IpAddr, Key)| {
            let instance = server.replica.store().get(&key).ok()??;
            let until = leases.get(&machine_name(&key)).map(|lease| lease.until);
            (instance.placements.contains_key(&me) && until.is_none_or(|until| until > server.host.guard.now()))
                .then_some((address, until))
        };
        let wanted: BTreeMap<_, _> = self.followers(state).into_iter().filter_map(lifetime).collect();
        // After a start, the instance of an address without a lease may be elsewhere by now.
        if !self.is_confirmed && wanted.values().any(Option::is_none) {
            return Ok(());
        }
        server.host.guard.set_addresses(&wanted).await.map_err(failed)
    }

    /// Returns whether there is anything to renew.
    async fn renew(&mut self) -> Result<bool, ApiError> {
        let server = Arc::clone(&self.service.server);
        let (begun, before) = (server.host.guard.now(), server.host.guard.leases());
        let local = records::read(&server.replica, &OWN_KINDS)?;
        if before.is_empty() && self.guarded(&local).is_empty() && self.followers(&local).is_empty() {
            return self.set_addresses(&local, &before).await.map(|()| false);
        }
        let (renewal, mut leases) = (self.ask(local, begun).await, before.clone());
        let changes = self.decide(&mut leases, &renewal);
        let stored =
            if leases.is_empty() && before.is_empty() { Ok(()) } else { server.host.guard.set_leases(&leases).await };
        self.is_guard_broken = stored.is_err();
        stored.map_err(failed)?;
        let addressed = self.set_addresses(&renewal.state, &leases).await;
        if let Ok(Err(error)) = timeout(ANSWER_MAX, records::commit(&server, changes)).await {
            tracing::debug!(error = error.message, "the next renewal decides again");
        }
        addressed.map(|()| true)
    }

    /// Lets the instances of this member, and those whose standby it is, run without leases.
    async fn disarm(&mut self) -> Result<(), ApiError> {
        let (server, me) = (Arc::clone(&self.service.server), self.service.me());
        let left_armed = self.service.left_armed.lock().clone();
        let is_armed = |stored: &StoredReplication| {
            let (it, lease) = (&stored.it, server.host.guard.leases().remove(&machine_name(&stored.it.instance)));
            let is_arming = lease.is_some_and(|lease| lease.arming == Some(stored.view.version));
            it.active == me && (it.needs_lease() || is_arming) && !it.is_forced && !left_armed.contains(&it.instance)
                || it.standby == me && it.phase == ReplicationPhase::Armed
        };
        let mut state = records::read(&server.replica, &OWN_KINDS)?;
        if server.host.guard.leases().is_empty() && !StoredReplication::all(&state).any(|it| is_armed(&it)) {
            return Ok(());
        }
        loop {
            state = records::read_current(&server.replica, &OWN_KINDS).await?;
            let changes: Vec<_> = StoredReplication::all(&state)
                .filter(is_armed)
                .map(|it| it.in_phase(ReplicationPhase::Ready))
                .collect();
            if changes.is_empty() {
                return self.renew_without_arming(state).await;
            }
            let _the_next_read_shows_it = records::commit(&server, changes).await;
        }
    }

    async fn renew_without_arming(&mut self, state: ClusterState) -> Result<(), ApiError> {
        let guard = Arc::clone(&self.service.server.host.guard);
        let (renewal, mut leases) =
            (Renewal { begun: guard.now(), state, is_current: true, promised: BTreeSet::new() }, guard.leases());
        if !leases.is_empty() {
            self.decide(&mut leases, &renewal);
            guard.set_leases(&leases).await.map_err(failed)?;
        }
        self.is_confirmed = true;
        self.set_addresses(&renewal.state, &leases).await
    }
}

impl BackgroundLoop for LeaseLoop {
    const SCHEDULE: Schedule = Schedule { is_cancellable: true, ..Schedule::named("failover-leases") };

    fn changes(&self) -> Option<TopicSubscription> {
        Some(self.service.server.replica.store().changes(&OWN_KINDS))
    }

    /// It never fails, because the driver's backoff is longer than a lease.
    async fn round(&mut self) -> Result<NextRound, ApiError> {
        let begun = std::time::Instant::now();
        let renewed = self.renew().await;
        let failure = renewed.as_ref().err().map(|error| error.message.clone());
        if std::mem::replace(&mut *self.service.lease_failure.lock(), failure.clone()) != failure && failure.is_some() {
            tracing::warn!(error = failure, "leases or addresses are not renewed; it is tried again");
        }
        Ok(if renewed.unwrap_or(true) {
            NextRound::After(RENEWAL.saturating_sub(begun.elapsed()))
        } else {
            NextRound::OnChange
        })
    }

    async fn end(mut self) {
        self.service.is_stopping.store(true, Ordering::Relaxed);
        if !timeout(DISARM_MAX, self.disarm()).await.is_ok_and(|disarmed| disarmed.is_ok()) {
            tracing::warn!(
                "automatic failover is still armed: instances under a lease are frozen unless the daemon is back within 15 s"
            );
        }
    }
}
