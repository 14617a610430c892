//! What happens to the members from outside: failures, repairs, and the writes of the leader and of operators.

use seedbed_kinds::replication::ReplicationPhase as Phase;
use seedbed_model::{Generation, Revision, Version};

use super::super::RecordView;
use super::world::{ACTIVE, LEADER, SimChange, SimDaemon, SimMilestone, SimMutation, SimNote, SimState, SimWorld};

#[derive(Clone, Copy, Debug)]
pub enum SimFault {
    /// Cuts the link from the first to the second, in that direction.
    Cut(usize, usize),
    Mend(usize, usize),
    Isolate(usize),
    /// Mends the links between a member and another end, in both directions.
    Join(usize, usize),
    LoseQuorum,
    RegainQuorum,
    /// The later proposals of a member take this much longer.
    DelayProposals(usize, u64),
    /// One more entry reaches a member, whatever its links.
    ApplyOne(usize),
    Kill(usize),
    /// SIGSTOP.
    Stop(usize),
    /// Starts a daemon, or lets it continue.
    Start(usize),
    /// The member loses this many applied entries.
    PowerCut {
        member: usize,
        lost: usize,
    },
    ContainerExit,
    OperatorClaim,
    Disarm,
    Rewrite,
    /// The leader drops the record, and creates it again with this standby.
    Recreate(usize),
    FinishSeeding,
}

impl SimWorld {
    pub fn inject(&mut self, fault: SimFault) {
        self.notes.push((self.now, SimNote::Fault(fault)));
        match fault {
            SimFault::Cut(from, to) => self.is_cut[from][to] = true,
            SimFault::Mend(from, to) => self.is_cut[from][to] = false,
            SimFault::Isolate(member) => (0..=LEADER).for_each(|other| self.set_cut(member, other, true)),
            SimFault::Join(member, other) => self.set_cut(member, other, false),
            SimFault::LoseQuorum => self.has_quorum = false,
            SimFault::RegainQuorum => self.has_quorum = true,
            SimFault::DelayProposals(member, delay) => self.members[member].proposal_delay = delay,
            SimFault::ApplyOne(member) if self.is(member, SimDaemon::Running) => {
                self.members[member].applied = (self.members[member].applied + 1).min(self.log.len() - 1);
            }
            SimFault::Stop(member) if self.is(member, SimDaemon::Running) => {
                self.members[member].daemon = SimDaemon::Stopped;
            }
            SimFault::ApplyOne(_) | SimFault::Stop(_) => {}
            SimFault::Kill(member) => self.kill(member),
            SimFault::Start(member) => self.members[member].daemon = SimDaemon::Running,
            SimFault::PowerCut { member, lost } => self.cut_power(member, lost),
            SimFault::ContainerExit => self.active.lose_container(),
            SimFault::OperatorClaim => self.write(|phase| (phase == Phase::Armed).then_some(Phase::Claimed)),
            SimFault::Disarm => self.write(|phase| (phase != Phase::Seeding).then_some(Phase::Ready)),
            SimFault::Rewrite => self.write(Some),
            SimFault::FinishSeeding => self.write(|phase| (phase == Phase::Seeding).then_some(Phase::Ready)),
            SimFault::Recreate(standby) => self.recreate(standby),
        }
    }

    fn set_cut(&mut self, one: usize, other: usize, is_cut: bool) {
        self.is_cut[one][other] = is_cut;
        self.is_cut[other][one] = is_cut;
    }

    fn kill(&mut self, member: usize) {
        self.members[member].daemon = SimDaemon::Dead;
        if member == ACTIVE { self.active.lose_daemon() } else { self.standbys[member].lose_daemon() }
    }

    fn cut_power(&mut self, member: usize, lost: usize) {
        self.kill(member);
        let applied = self.members[member].applied.saturating_sub(lost);
        if member == ACTIVE {
            self.active.lose_power(!self.breaks(SimMutation::UnsyncedArming));
            if applied < self.members[member].applied {
                self.reach(SimMilestone::RollbackOfActive);
            }
        } else if self.breaks(SimMutation::UnsyncedClaim) {
            self.standbys[member].recorded = Revision(0);
        } else if Revision(applied as u64) < self.standbys[member].recorded {
            self.reach(SimMilestone::RollbackOfClaim);
        }
        (self.members[member].applied, self.members[member].booted) = (applied, self.now);
    }

    fn write(&mut self, next: fn(Phase) -> Option<Phase>) {
        if let Some(record) = self.committed().record.filter(|_| self.has_quorum)
            && let Some(phase) = next(record.phase)
        {
            self.commit(record.version, SimChange::Write(phase), 0);
        }
    }

    fn recreate(&mut self, standby: usize) {
        if self.has_quorum && !self.committed().is_promoted {
            let dropped = SimState { record: None, standby, is_promoted: false };
            self.log.push(dropped);
            let version = Version { uid: Revision(self.log.len() as u64), generation: Generation(1) };
            self.log.push(SimState { record: Some(RecordView { phase: Phase::Seeding, version }), ..dropped });
        }
    }
}
