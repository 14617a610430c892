//! The lease protocol, by which two copies of an instance never run. Pure, and each member uses only its own clock.
//!
//! Every [`RENEWAL`] the active member notes the time, and then asks two sources. Either answer is a lease until that time
//! plus [`LEASE`]:
//!
//! - a linearizable read that shows no claim ([`verdict`]);
//! - the promise of the standby ([`StandbyClock::promise`]), so that the loss of the quorum stops nothing.
//!
//! A read that begins after a claim was committed sees the claim, and the standby promises nothing once it has seen it. So
//! every lease has begun before the standby's wait, and ends before that does. The withdrawal of a claim and the promotion
//! expect the same version of the record, so only one of them is committed.

use std::time::Duration;

use seedbed_kinds::replication::ReplicationPhase as Phase;
use seedbed_model::{Revision, Version};

/// How often the active member asks for a lease.
pub const RENEWAL: Duration = Duration::from_secs(2);
/// How long a lease lasts.
pub const LEASE: Duration = Duration::from_secs(15);
/// After this silence of the active member, the standby claims the instance.
pub const SILENCE: Duration = Duration::from_secs(10);
/// A standby that has promised nothing for this long protects nothing, and the lease would only be a risk.
pub const STANDBY_SILENCE_MAX: Duration = Duration::from_secs(30);
/// A member that works has disarmed the instance by then. One that has not gets no lease, even if the leader hears it.
pub const BROKEN_AFTER: Duration = Duration::from_secs(34);
/// How long the standby waits after it has seen a claim. The excess over [`LEASE`] is for the drift of clocks and the guard.
pub const WAIT: Duration = Duration::from_secs(20);

/// The replication record of one tenure, as a member sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordView {
    pub phase: Phase,
    pub version: Version,
}

/// What the active member does with a lease after a linearizable read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseVerdict {
    /// It renews the lease.
    Renew,
    /// It renews the lease, and then commits `Armed`.
    Arm,
    /// It commits `Armed`, and renews nothing.
    Withdraw,
    /// The instance needs no lease.
    Release,
    /// The standby has taken over: the lease is left to end.
    Expire,
}

/// Decides on a state that is at least as new as the start of the renewal. `arming` is the version that this member has
/// last asked to arm: while the record has it, that request may still be committed.
pub fn verdict(record: Option<RecordView>, arming: Option<Version>, is_superseded: bool) -> LeaseVerdict {
    match record {
        _ if is_superseded => LeaseVerdict::Expire,
        Some(RecordView { phase: Phase::Armed, .. }) => LeaseVerdict::Renew,
        Some(RecordView { phase: Phase::Claimed, .. }) => LeaseVerdict::Withdraw,
        Some(RecordView { phase: Phase::Ready, version }) if arming == Some(version) => LeaseVerdict::Arm,
        Some(RecordView { phase: Phase::Ready | Phase::Seeding, .. }) | None => LeaseVerdict::Release,
    }
}

/// What a standby remembers of one tenure. It begins anew with the daemon.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StandbyClock {
    /// When the active member last asked for a promise.
    heard: Duration,
    /// Whether it has asked at all.
    has_heard: bool,
    /// The claim, and when its wait began.
    claim: Option<(Version, Duration)>,
}

/// What a standby does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StandbyStep {
    Nothing,
    /// It commits `Claimed`.
    Claim,
    /// It syncs the revision of its state to its disk, and then calls [`StandbyClock::begin_wait`].
    RecordClaim,
    /// It commits the promotion.
    Promote,
}

impl StandbyClock {
    pub fn new(now: Duration) -> Self {
        Self { heard: now, has_heard: false, claim: None }
    }

    /// Answers the active member. `record` is from the state at `revision`, and `recorded` is the revision on the disk: a power
    /// cut may have rolled the state back to before a claim.
    pub fn promise(&mut self, record: RecordView, revision: Revision, recorded: Revision, now: Duration) -> bool {
        (self.heard, self.has_heard) = (now, true);
        matches!(record.phase, Phase::Ready | Phase::Armed) && revision >= recorded
    }

    /// How long the active member has not asked.
    pub fn silence(&self, now: Duration) -> Duration {
        now.saturating_sub(self.heard)
    }

    /// The writes that a replica of this age lacks; `None` if the member was silent already when this clock began.
    pub fn loss(&self, age: Duration, now: Duration) -> Option<Duration> {
        self.has_heard.then(|| age.saturating_sub(self.silence(now)))
    }

    /// `may_claim` says that the active member is silent for the leader too, or broken, and that nothing hinders a failover.
    pub fn step(&self, record: RecordView, may_claim: bool, now: Duration) -> StandbyStep {
        match (record.phase, self.claim.filter(|(version, _)| *version == record.version)) {
            (Phase::Armed, _) if may_claim && self.silence(now) >= SILENCE => StandbyStep::Claim,
            (Phase::Claimed, None) => StandbyStep::RecordClaim,
            (Phase::Claimed, Some((_, since))) if now >= since + WAIT => StandbyStep::Promote,
            _ => StandbyStep::Nothing,
        }
    }

    pub fn begin_wait(&mut self, claim: Version, now: Duration) {
        self.claim = Some((claim, now));
    }
}

#[cfg(test)]
mod tests;
