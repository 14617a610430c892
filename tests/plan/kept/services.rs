//! What the actuators of a simulated site ask of their cluster.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use seedbed_host::backups::{BackupCatalog, BackupRepository, RestoredVolume};
use seedbed_host::replication::{ReplicaContent, ReplicationServices, WantedVolume};
use seedbed_host::transfer::Transfer;
use seedbed_host::{DesiredVolume, Host, HostError, HostFuture, Retirements, StepContext};
use seedbed_kinds::data::{self, FilesGivenUp};
use seedbed_kinds::holders;
use seedbed_model::{Assignment, ClusterState, Key, MemberName, Revision};

pub struct Services {
    pub state: Mutex<ClusterState>,
    pub hosts: BTreeMap<MemberName, Host>,
}

pub fn repository() -> BackupRepository {
    BackupRepository::default()
}

/// One round of replication.
pub async fn replicate(volume: &DesiredVolume, from: &Host, to: &Host) -> Result<ReplicaContent, HostError> {
    let wanted = [WantedVolume {
        volume: volume.clone(),
        pieces: [].into(),
        format: None,
        receiver: seedbed_host::replication::PieceReceiver::Standby,
    }];
    let stream = from.replicas.send(&wanted, None).await?;
    Ok(to.replicas.receive(std::slice::from_ref(&volume.id), stream, &StepContext::detached()).await?.remove(0))
}

impl Retirements for Services {
    fn place(&self, key: &Key, uid: Revision, request: Option<Revision>) -> Result<Option<DesiredVolume>, HostError> {
        data::destination(FilesGivenUp { key, uid, request }, &|_| true, &self.state.lock())
    }
}

impl BackupCatalog for Services {
    fn repository(&self, _: &str) -> Result<BackupRepository, HostError> {
        Ok(repository())
    }

    fn restored_with(&self, _: &Key) -> Result<Vec<RestoredVolume>, HostError> {
        Ok(Vec::new())
    }

    fn allow_empty(&self, _: &Key, _: Revision) -> Result<(), HostError> {
        Ok(())
    }
}

impl Services {
    fn sender(&self, key: &Key, transfer: &Transfer) -> Option<(&Host, DesiredVolume)> {
        let state = self.state.lock();
        let (object, role) = match transfer {
            Transfer::Copy(remote) => (state.get(&remote.of).filter(|it| it.uid == remote.uid)?, Assignment::Assigned),
            _ => (state.get(key)?, Assignment::Withdrawn),
        };
        let (member, _) = object.placements.iter().find(|(_, it)| it.assignment == role)?;
        Some((&self.hosts[member], holders::volume_of(object, &state)?))
    }
}

impl ReplicationServices for Services {
    fn needs_lease(&self, _: &Key, _: Revision) -> Result<bool, HostError> {
        Ok(false)
    }

    fn move_in<'a>(
        &'a self,
        host: &'a Host,
        (key, transfer): (&'a Key, &'a Transfer),
        volume: &'a DesiredVolume,
        context: &'a StepContext,
    ) -> HostFuture<'a, bool> {
        Box::pin(async move {
            let Some((from, source)) = self.sender(key, transfer) else { return Ok(false) };
            let content = replicate(&source, from, host).await?;
            host.replicas.promote(&source.id, &content, volume, context).await.map(|()| true)
        })
    }
}
