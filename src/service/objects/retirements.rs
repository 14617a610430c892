//! Answers the actuators of this member: whether the files that an object gives up are kept.

use crate::replica::Replica;
use seedbed_host::{DesiredVolume, HostError, Retirements};
use seedbed_kinds::data::{KeptData, KeptRecord, open_applies};
use seedbed_kinds::records::confirmation::PendingConfirmation;
use seedbed_kinds::records::trial::Trial;
use seedbed_kinds::tables::level::RETIRING;
use seedbed_model::{Key, MemberName, ReadSet, ReasonCode, Revision};

/// Whether all members of the cluster retire data.
pub fn retires(replica: &Replica) -> bool {
    replica.store().level() >= RETIRING
}

impl Retirements for Replica {
    fn is_on_trial(&self, key: &Key) -> bool {
        let reads =
            ReadSet { kinds: [Trial::KIND.into(), PendingConfirmation::KIND.into()].into(), ..ReadSet::default() };
        retires(self)
            && !self.store().part(&|_| reads.clone()).is_ok_and(|state| open_applies(&state, Some(key)).is_empty())
    }

    fn place(&self, key: &Key, uid: Revision, request: Option<Revision>) -> Result<Option<DesiredVolume>, HostError> {
        let reads = ReadSet { keys: [key.clone()].into(), kinds: [KeptData::KIND.into()].into(), ..ReadSet::default() };
        let unreadable = |cause| HostError::transient("read whether its data is kept", ReasonCode::Unreadable, cause);
        let (state, node) = (self.store().part(&|_| reads.clone()).map_err(unreadable)?, self.node());
        // A member that is being renamed still has its earlier name.
        let is_here = |member: &MemberName| *member == node.name || self.member(&node.name).is_err();
        let latest = KeptRecord::awaiting(key, uid, request, &state).filter(|it| is_here(&it.kept.member));
        Ok(latest.and_then(|it| Some(it.kept.volume(it.kept.parts.first()?))))
    }
}
