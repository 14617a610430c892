//! Answers the actuators of this member: whether the files that an object gives up are kept.

use crate::replica::Replica;
use seedbed_host::{DesiredVolume, HostError, Retirements};
use seedbed_kinds::data::{DeletionOrders, FilesGivenUp, KeptData, OPEN_APPLY_KINDS, destination, open_applies};
use seedbed_model::{Key, MemberName, Phase, ReadSet, ReasonCode, Revision};
use seedbed_store::StoreError;

/// Whether the cluster may still roll back an apply by itself; with a key, one that has changed that object. In doubt it may.
pub fn has_open_apply(replica: &Replica, changed: Option<&Key>) -> bool {
    let reads = ReadSet { kinds: OPEN_APPLY_KINDS.map(Into::into).into(), ..ReadSet::default() };
    !replica.store().part(&|_| reads.clone()).is_ok_and(|state| open_applies(&state, changed).is_empty())
}

impl Retirements for Replica {
    fn is_on_trial(&self, key: &Key) -> bool {
        has_open_apply(self, Some(key))
    }

    /// Every observation of a running instance asks, so the records are read only for one that is being deleted.
    fn is_retired(&self, key: &Key, uid: Revision) -> Result<bool, HostError> {
        let stored = self.store().get(key).map_err(unreadable)?;
        Ok(stored.is_some_and(|it| it.phase == Phase::Deleting) && self.place(key, uid, None)?.is_some())
    }

    fn place(&self, key: &Key, uid: Revision, request: Option<Revision>) -> Result<Option<DesiredVolume>, HostError> {
        let reads = ReadSet {
            keys: [key.clone()].into(),
            kinds: [KeptData::KIND.into(), DeletionOrders::KIND.into()].into(),
            ..ReadSet::default()
        };
        let (state, node) = (self.store().part(&|_| reads.clone()).map_err(unreadable)?, self.node());
        // A member that is being renamed still has its earlier name.
        let is_here = |member: &MemberName| *member == node.name || self.member(&node.name).is_err();
        destination(FilesGivenUp { key, uid, request }, &is_here, &state)
    }
}

fn unreadable(cause: StoreError) -> HostError {
    HostError::transient("read whether its data is kept", ReasonCode::Unreadable, cause)
}
