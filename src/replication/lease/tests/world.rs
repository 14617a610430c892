//! The log, the network and the clocks. Times without a type are true milliseconds, which no member can read.

use std::collections::BTreeMap;
use std::time::Duration;

use seedbed_kinds::replication::ReplicationPhase as Phase;
use seedbed_model::{Generation, Revision, Version};

use super::super::RecordView;
use super::active::SimActive;
use super::faults::SimFault;
use super::standby::SimStandby;

pub const TICK: u64 = 100;
/// The active member. Members 1 and 2 can be its standby.
pub const ACTIVE: usize = 0;
pub const MEMBERS: usize = 3;
/// The leader and its quorum, as one end of a link.
pub const LEADER: usize = 3;

/// A rule of the protocol, broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SimMutation {
    /// The standby waits for 14 s.
    ShortWait,
    /// A power cut loses the recorded revision.
    UnsyncedClaim,
    /// `RecordClaim` overwrites a higher recorded revision.
    FallingRecord,
    /// The verdict does not know of the arming.
    EarlyRelease,
    /// A power cut loses the lease entry.
    UnsyncedArming,
    /// A promise renews an entry that a reboot has ended.
    PromiseAfterReboot,
}

impl SimMutation {
    pub const ALL: [Self; 6] = [
        Self::ShortWait,
        Self::UnsyncedClaim,
        Self::FallingRecord,
        Self::EarlyRelease,
        Self::UnsyncedArming,
        Self::PromiseAfterReboot,
    ];
}

/// Something that a run has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SimMilestone {
    Arming,
    SecondStandbyArmed,
    LateArming,
    Claim,
    Withdrawal,
    LostWithdrawal,
    Promotion,
    LostPromotion,
    RollbackOfActive,
    RollbackOfClaim,
    LeaseByPromise,
    Release,
    Freeze,
    Thaw,
    Kill,
    TwoCopies,
}

impl SimMilestone {
    pub const EXPECTED: [Self; 15] = [
        Self::Arming,
        Self::SecondStandbyArmed,
        Self::LateArming,
        Self::Claim,
        Self::Withdrawal,
        Self::LostWithdrawal,
        Self::Promotion,
        Self::LostPromotion,
        Self::RollbackOfActive,
        Self::RollbackOfClaim,
        Self::LeaseByPromise,
        Self::Release,
        Self::Freeze,
        Self::Thaw,
        Self::Kill,
    ];
}

/// SplitMix64.
pub struct SimRng(u64);

impl SimRng {
    pub fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % bound
    }

    pub fn one_in(&mut self, count: u64) -> bool {
        self.below(count) == 0
    }

    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize]
    }
}

/// The state at one revision. After the promotion, the tenure has no record.
#[derive(Clone, Copy)]
pub struct SimState {
    pub record: Option<RecordView>,
    pub standby: usize,
    pub is_promoted: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SimChange {
    Arm,
    Withdraw,
    Claim,
    Promote,
    /// Somebody else writes the record with this phase.
    Write(Phase),
}

#[derive(Clone, Copy)]
pub enum SimMessage {
    Read,
    ReadIndex(usize),
    Ask,
    Promise(bool),
    Propose(Version, SimChange),
    Outcome(bool),
}

#[derive(Clone, Copy)]
struct SimPacket {
    due: u64,
    from: usize,
    to: usize,
    /// The renewal of the active member that this belongs to.
    round: u64,
    message: SimMessage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SimDaemon {
    Running,
    Stopped,
    Dead,
}

#[derive(Clone, Copy)]
pub struct SimMember {
    pub daemon: SimDaemon,
    pub applied: usize,
    pub booted: u64,
    /// The speed of its clock, in thousandths.
    pub rate: u64,
    pub proposal_delay: u64,
}

#[derive(Debug)]
#[expect(dead_code, reason = "the fields are read through Debug")]
pub enum SimNote {
    Fault(SimFault),
    Commit { revision: usize, change: SimChange },
    First(SimMilestone),
}

pub struct SimWorld {
    pub now: u64,
    pub rng: SimRng,
    pub mutation: Option<SimMutation>,
    /// Whether messages are late or lost at random, members lag, and standbys claim although the leader hears the active.
    pub is_rough: bool,
    /// The committed states, by revision.
    pub log: Vec<SimState>,
    pub has_quorum: bool,
    /// By sender, then receiver.
    pub is_cut: [[bool; MEMBERS + 1]; MEMBERS + 1],
    pub members: [SimMember; MEMBERS],
    pub active: SimActive,
    /// By member. That of the active member is not used.
    pub standbys: [SimStandby; MEMBERS],
    /// When each milestone was first reached.
    pub reached: BTreeMap<SimMilestone, u64>,
    pub notes: Vec<(u64, SimNote)>,
    /// When a change was last proposed or committed.
    pub changed: u64,
    packets: Vec<SimPacket>,
}

impl SimWorld {
    /// The record is `Ready` at revision 1 with standby 1, every message takes one tick, and the clocks are exact.
    pub fn calm(seed: u64, mutation: Option<SimMutation>) -> Self {
        let version = Version { uid: Revision(1), generation: Generation(1) };
        let empty = SimState { record: None, standby: 1, is_promoted: false };
        let member = SimMember { daemon: SimDaemon::Running, applied: 1, booted: 0, rate: 1_000, proposal_delay: 0 };
        Self {
            now: 0,
            rng: SimRng(seed),
            mutation,
            is_rough: false,
            log: vec![empty, SimState { record: Some(RecordView { phase: Phase::Ready, version }), ..empty }],
            has_quorum: true,
            is_cut: Default::default(),
            members: [member; MEMBERS],
            active: SimActive::default(),
            standbys: Default::default(),
            reached: BTreeMap::new(),
            notes: Vec::new(),
            changed: 0,
            packets: Vec::new(),
        }
    }

    pub fn with_drift(mut self) -> Self {
        for member in &mut self.members {
            member.rate = self.rng.pick(&[950, 950, 990, 1_000, 1_050, 1_050]);
        }
        self
    }

    pub fn clock(&self, member: usize) -> Duration {
        let member = &self.members[member];
        Duration::from_micros((self.now - member.booted) * member.rate)
    }

    pub fn local(&self, member: usize) -> SimState {
        self.log[self.members[member].applied]
    }

    pub fn committed(&self) -> SimState {
        self.log[self.log.len() - 1]
    }

    pub fn breaks(&self, mutation: SimMutation) -> bool {
        self.mutation == Some(mutation)
    }

    pub fn reach(&mut self, milestone: SimMilestone) {
        if !self.has_reached(milestone) {
            self.reached.insert(milestone, self.now);
            self.notes.push((self.now, SimNote::First(milestone)));
        }
    }

    pub fn has_reached(&self, milestone: SimMilestone) -> bool {
        self.reached.contains_key(&milestone)
    }

    pub fn history(&self) -> String {
        self.notes.iter().map(|(time, note)| format!("{time:>7} ms  {note:?}")).collect::<Vec<_>>().join("\n")
    }

    pub fn tick(&mut self) {
        self.deliver();
        for member in 0..MEMBERS {
            if self.members[member].daemon != SimDaemon::Running {
                continue;
            }
            while self.members[member].applied + 1 < self.log.len()
                && !self.is_cut[LEADER][member]
                && (!self.is_rough || self.rng.one_in(3))
            {
                self.members[member].applied += 1;
            }
            if member == ACTIVE { self.run_active() } else { self.run_standby(member) }
        }
        self.run_guard();
        // The new copy counts as running from the commit on, whatever happens to its member.
        if self.active.is_running() && self.committed().is_promoted {
            self.reach(SimMilestone::TwoCopies);
        }
        self.now += TICK;
    }

    pub fn send(&mut self, from: usize, to: usize, round: u64, message: SimMessage) {
        if self.is_cut[from][to] || (self.is_rough && self.rng.one_in(40)) {
            return;
        }
        let mut due = self.now + TICK;
        if self.is_rough && self.rng.one_in(8) {
            let longest = self.rng.pick(&[500, 1_500, 3_000, 30_000]);
            due += self.rng.below(longest);
        }
        if let SimMessage::Propose(..) = message {
            due += self.members[from].proposal_delay;
            self.changed = self.now;
        }
        self.packets.push(SimPacket { due, from, to, round, message });
    }

    /// Packets wait for a stopped daemon, and for the return of the quorum.
    fn deliver(&mut self) {
        let mut index = 0;
        while index < self.packets.len() {
            let SimPacket { due, from, to, round, message } = self.packets[index];
            if due > self.now || if to == LEADER { !self.has_quorum } else { self.is(to, SimDaemon::Stopped) } {
                index += 1;
                continue;
            }
            self.packets.swap_remove(index);
            let answer = match message {
                _ if to != LEADER && self.is(to, SimDaemon::Dead) => continue,
                SimMessage::Read => SimMessage::ReadIndex(self.log.len() - 1),
                SimMessage::Ask => SimMessage::Promise(self.promise(to)),
                SimMessage::Propose(expected, change) => SimMessage::Outcome(self.commit(expected, change, round)),
                SimMessage::ReadIndex(_) | SimMessage::Promise(_) | SimMessage::Outcome(_) => {
                    self.active.receive(round, message);
                    continue;
                }
            };
            if from == ACTIVE {
                self.send(to, from, round, answer);
            }
        }
    }

    pub fn is(&self, member: usize, daemon: SimDaemon) -> bool {
        self.members[member].daemon == daemon
    }

    /// Compare-and-set.
    pub fn commit(&mut self, expected: Version, change: SimChange, round: u64) -> bool {
        let state = self.committed();
        if state.record.is_none_or(|record| record.version != expected) {
            match change {
                SimChange::Withdraw if state.is_promoted => self.reach(SimMilestone::LostWithdrawal),
                SimChange::Promote if !state.is_promoted => self.reach(SimMilestone::LostPromotion),
                _ => {}
            }
            return false;
        }
        let (phase, milestone) = match change {
            SimChange::Arm if !self.active.awaits(round) => (Some(Phase::Armed), Some(SimMilestone::LateArming)),
            SimChange::Arm if state.standby == 2 => (Some(Phase::Armed), Some(SimMilestone::SecondStandbyArmed)),
            SimChange::Arm => (Some(Phase::Armed), Some(SimMilestone::Arming)),
            SimChange::Withdraw => (Some(Phase::Armed), Some(SimMilestone::Withdrawal)),
            SimChange::Claim => (Some(Phase::Claimed), Some(SimMilestone::Claim)),
            SimChange::Promote => (None, Some(SimMilestone::Promotion)),
            SimChange::Write(phase) => (Some(phase), None),
        };
        let version = Version { generation: Generation(expected.generation.0 + 1), ..expected };
        self.notes.push((self.now, SimNote::Commit { revision: self.log.len(), change }));
        let record = phase.map(|phase| RecordView { phase, version });
        self.log.push(SimState { record, is_promoted: change == SimChange::Promote, ..state });
        self.changed = self.now;
        if let Some(milestone) = milestone {
            self.reach(milestone);
        }
        true
    }
}
