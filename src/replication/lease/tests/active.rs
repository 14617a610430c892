//! The active member: its renewals, its container and its guard.

use std::time::Duration;

use seedbed_kinds::replication::ReplicationPhase as Phase;
use seedbed_model::Version;

use super::super::{LEASE, LeaseVerdict, RENEWAL, RecordView, verdict};
use super::world::{ACTIVE, LEADER, SimChange, SimMessage, SimMilestone, SimMutation, SimWorld};

const ANSWER_LIMIT: Duration = Duration::from_millis(1_500);
const GUARD_PERIOD: u64 = 200;

/// The entry in the leases file.
#[derive(Clone, Copy, Default)]
struct SimLease {
    /// Zero until the first renewal since the boot.
    until: Duration,
    arming: Option<Version>,
}

#[derive(Clone, Copy, Default)]
enum SimStage {
    #[default]
    Idle,
    Asking {
        index: Option<usize>,
        promise: Option<bool>,
    },
    /// The leases file is written, and the proposal is not yet sent.
    Proposing(Version, SimChange),
    Committing {
        change: SimChange,
        limit: Duration,
        outcome: Option<bool>,
    },
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum SimContainer {
    #[default]
    Absent,
    Running,
    Frozen,
}

#[derive(Default)]
pub struct SimActive {
    lease: Option<SimLease>,
    container: SimContainer,
    /// Whether it has killed its container after the promotion.
    has_killed: bool,
    /// Whether a linearizable read has succeeded since the daemon started.
    has_read: bool,
    stage: SimStage,
    round: u64,
    /// When the renewal began.
    began: Duration,
    next: Duration,
}

impl SimActive {
    pub fn is_running(&self) -> bool {
        self.container == SimContainer::Running
    }

    pub fn awaits(&self, round: u64) -> bool {
        round == self.round && matches!(self.stage, SimStage::Committing { .. })
    }

    pub fn lose_container(&mut self) {
        self.container = SimContainer::Absent;
    }

    pub fn lose_daemon(&mut self) {
        (self.stage, self.has_read, self.next) = (SimStage::Idle, false, Duration::ZERO);
    }

    pub fn lose_power(&mut self, is_lease_synced: bool) {
        self.lose_container();
        self.has_killed = false;
        self.lease = self.lease.filter(|_| is_lease_synced).map(|lease| SimLease { until: Duration::ZERO, ..lease });
    }

    pub fn receive(&mut self, round: u64, message: SimMessage) {
        match (&mut self.stage, message) {
            _ if round != self.round => {}
            (SimStage::Asking { index, .. }, SimMessage::ReadIndex(answer)) => *index = Some(answer),
            (SimStage::Asking { promise, .. }, SimMessage::Promise(answer)) => *promise = Some(answer),
            (SimStage::Committing { outcome, .. }, SimMessage::Outcome(answer)) => *outcome = Some(answer),
            _ => {}
        }
    }

    fn renew(&mut self) {
        if let Some(lease) = &mut self.lease {
            lease.until = self.began + LEASE;
        }
    }
}

fn needs_lease(record: Option<RecordView>) -> bool {
    record.is_some_and(|record| matches!(record.phase, Phase::Armed | Phase::Claimed))
}

impl SimWorld {
    pub fn run_active(&mut self) {
        let now = self.clock(ACTIVE);
        match self.active.stage {
            SimStage::Idle if now >= self.active.next => self.ask(now),
            SimStage::Idle => {}
            SimStage::Asking { index, promise } => {
                let has_read = index.is_some_and(|index| self.members[ACTIVE].applied >= index);
                self.active.has_read |= has_read;
                if (has_read && promise.is_some()) || now >= self.active.began + ANSWER_LIMIT {
                    self.active.stage = SimStage::Idle;
                    self.decide(has_read, promise == Some(true));
                }
            }
            SimStage::Proposing(expected, change) => {
                self.send(ACTIVE, LEADER, self.active.round, SimMessage::Propose(expected, change));
                self.active.stage = SimStage::Committing { change, limit: now + ANSWER_LIMIT, outcome: None };
            }
            SimStage::Committing { change, limit, outcome } => {
                if change == SimChange::Withdraw && outcome == Some(true) {
                    self.active.renew();
                }
                if outcome.is_some() || now >= limit {
                    self.active.stage = SimStage::Idle;
                }
            }
        }
        self.reconcile(now);
    }

    fn ask(&mut self, now: Duration) {
        self.active.round += 1;
        (self.active.began, self.active.next) = (now, now + RENEWAL);
        let state = self.local(ACTIVE);
        self.send(ACTIVE, LEADER, self.active.round, SimMessage::Read);
        if state.record.is_some() {
            self.send(ACTIVE, state.standby, self.active.round, SimMessage::Ask);
        }
        self.active.stage = SimStage::Asking { index: None, promise: state.record.is_none().then_some(false) };
    }

    fn decide(&mut self, has_read: bool, is_promised: bool) {
        let state = self.local(ACTIVE);
        let is_new = self.active.lease.is_none();
        let ready = state.record.filter(|record| record.phase == Phase::Ready && has_read && is_promised);
        let lease = match (self.active.lease, ready) {
            (Some(lease), _) => lease,
            (None, Some(record)) => SimLease { until: Duration::ZERO, arming: Some(record.version) },
            (None, None) if needs_lease(state.record) => SimLease::default(),
            (None, None) => return,
        };
        self.active.lease = Some(lease);
        if !has_read {
            // After a power cut, the local record may name a former standby, whose promise binds nobody.
            let may_renew = is_new || !lease.until.is_zero() || self.breaks(SimMutation::PromiseAfterReboot);
            if is_promised && may_renew {
                self.active.renew();
                self.reach(SimMilestone::LeaseByPromise);
            }
            return;
        }
        let arming = lease.arming.filter(|_| is_new || !self.breaks(SimMutation::EarlyRelease));
        let propose = |change| SimStage::Proposing(state.record.expect("the verdict is on a record").version, change);
        match verdict(state.record, arming, state.is_promoted && !self.active.has_killed) {
            LeaseVerdict::Renew => self.active.renew(),
            LeaseVerdict::Arm => {
                self.active.renew();
                self.active.stage = propose(SimChange::Arm);
            }
            LeaseVerdict::Withdraw => self.active.stage = propose(SimChange::Withdraw),
            LeaseVerdict::Release => {
                self.active.lease = None;
                self.reach(SimMilestone::Release);
            }
            LeaseVerdict::Expire => {}
        }
    }

    /// Starts the container as early as it may, and takes its time to kill it.
    fn reconcile(&mut self, now: Duration) {
        let state = self.local(ACTIVE);
        if state.is_promoted {
            if !self.active.has_killed && self.rng.one_in(50) {
                self.active.lose_container();
                self.active.has_killed = true;
                self.reach(SimMilestone::Kill);
            }
        } else if self.active.container == SimContainer::Absent
            && self.active.has_read
            && self.active.lease.map_or(!needs_lease(state.record), |lease| now < lease.until)
        {
            self.active.container = SimContainer::Running;
        }
    }

    pub fn run_guard(&mut self) {
        if !self.now.is_multiple_of(GUARD_PERIOD) {
            return;
        }
        let has_ended = self.active.lease.is_some_and(|lease| self.clock(ACTIVE) >= lease.until);
        let (container, milestone) = match self.active.container {
            SimContainer::Running if has_ended => (SimContainer::Frozen, SimMilestone::Freeze),
            SimContainer::Frozen if !has_ended => (SimContainer::Running, SimMilestone::Thaw),
            _ => return,
        };
        self.active.container = container;
        self.reach(milestone);
    }
}
