//! Answers the actuators of this member: whether the files that an object gives up are kept.

use crate::replica::Replica;
use seedbed_host::{DesiredVolume, HostError, Retirements};
use seedbed_kinds::data::{DataId, KeptData, KeptRecord, KeptStage, Retirement};
use seedbed_kinds::tables::level::RETIRING;
use seedbed_model::{Key, ReadSet, ReasonCode, Revision};

/// Whether all members of the cluster retire data.
pub fn retires(replica: &Replica) -> bool {
    replica.store().level() >= RETIRING
}

impl Retirements for Replica {
    fn place(&self, key: &Key, uid: Revision, request: Option<Revision>) -> Result<Option<DesiredVolume>, HostError> {
        let reads = ReadSet { keys: [key.clone()].into(), kinds: [KeptData::KIND.into()].into(), ..ReadSet::default() };
        let unreadable = |cause| HostError::transient("read whether its data is kept", ReasonCode::Unreadable, cause);
        let (state, node) = (self.store().part(&|_| reads.clone()).map_err(unreadable)?, self.node());
        let id = state.get(key).filter(|it| it.uid == uid).and_then(DataId::of);
        let is_meant = |KeptRecord { kept, .. }: &KeptRecord<'_>| {
            // The object may have been renamed since the request, or since its actuator has read it.
            let is_own = |it: &Retirement| match kept.uid == uid {
                true => kept.object.unlocated() == key.unlocated(),
                false => request.is_some() && id.as_ref() == Some(&it.data),
            };
            let is_open = kept.stage != KeptStage::Deleting && (request.is_some() || kept.stage != KeptStage::Kept);
            // A member that is being renamed still has its earlier name.
            let is_here = kept.member == node.name || self.member(&node.name).is_err();
            is_open && kept.retirement.as_ref().is_some_and(|it| it.request == request && is_own(it)) && is_here
        };
        let latest = KeptRecord::all(&state).filter(is_meant).max_by_key(|it| it.record.uid);
        Ok(latest.and_then(|it| Some(it.kept.volume(it.kept.parts.first()?))))
    }
}
