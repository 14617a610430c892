//! A standby: its promises, its claim and its wait.

use std::time::Duration;

use seedbed_model::{Revision, Version};

use super::super::{RecordView, StandbyClock, StandbyStep};
use super::world::{ACTIVE, LEADER, SimChange, SimDaemon, SimMessage, SimMutation, SimWorld};

/// How long it waits before it proposes again.
const RETRY: u64 = 1_000;

#[derive(Default)]
pub struct SimStandby {
    /// The revision on its disk.
    pub recorded: Revision,
    clock: Option<StandbyClock>,
    /// The claim that it has recorded, and whose wait has yet to begin.
    recording: Option<Version>,
    next_proposal: u64,
}

impl SimStandby {
    pub fn lose_daemon(&mut self) {
        *self = Self { recorded: self.recorded, ..Self::default() };
    }
}

impl SimWorld {
    /// The local record if it names this standby, and the time that the standby passes to its `StandbyClock`.
    fn duty(&self, member: usize) -> Option<(RecordView, Duration)> {
        let state = self.local(member);
        let record = state.record.filter(|_| state.standby == member)?;
        let now = self.clock(member);
        Some((record, if self.breaks(SimMutation::ShortWait) { now * 20 / 14 } else { now }))
    }

    pub fn promise(&mut self, member: usize) -> bool {
        let Some((record, now)) = self.duty(member) else { return false };
        let revision = Revision(self.members[member].applied as u64);
        let standby = &mut self.standbys[member];
        standby.clock.get_or_insert(StandbyClock::new(now)).promise(record, revision, standby.recorded, now)
    }

    pub fn run_standby(&mut self, member: usize) {
        let Some((record, now)) = self.duty(member) else { return self.standbys[member].lose_daemon() };
        let may_claim = self.is_rough || self.is_cut[ACTIVE][LEADER] || !self.is(ACTIVE, SimDaemon::Running);
        let may_fall = self.breaks(SimMutation::FallingRecord);
        let standby = &mut self.standbys[member];
        let clock = standby.clock.get_or_insert(StandbyClock::new(now));
        if let Some(claim) = standby.recording.take() {
            clock.begin_wait(claim, now);
        }
        let change = match clock.step(record, may_claim, now) {
            StandbyStep::Nothing => return,
            StandbyStep::Claim => SimChange::Claim,
            StandbyStep::Promote => SimChange::Promote,
            StandbyStep::RecordClaim => {
                // After a power cut, the state may show an earlier claim than the recorded one.
                let revision = Revision(self.members[member].applied as u64);
                standby.recorded = if may_fall { revision } else { revision.max(standby.recorded) };
                standby.recording = Some(record.version);
                return;
            }
        };
        if self.now >= standby.next_proposal {
            standby.next_proposal = self.now + RETRY;
            self.send(member, LEADER, 0, SimMessage::Propose(record.version, change));
        }
    }
}
