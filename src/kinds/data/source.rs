//! Where the files of a root or a volume come from. Both actuators ask here, and fill their volumes here.

use std::fmt;

use super::disposal;
use super::restore::KeptRestore;
use super::state::DataState;
use crate::Local;
use crate::backups::BackupRestore;
use crate::replication::Takeover;
use seedbed_host::transfer::{Transfer, receive_volume};
use seedbed_host::{DesiredVolume, HostError, MemberServices, ObservedVolume, StepContext, VolumeSource, VolumeStep};
use seedbed_model::Key;

/// The source of the files of a volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DataSource {
    /// An image, another volume of the same member, or nothing.
    Local(VolumeStep),
    /// Another member, or an uploaded archive.
    Remote(Transfer),
    /// The replica on this member.
    Replica(Takeover),
    /// A backup target.
    Backup(BackupRestore),
    /// Kept data.
    Kept(KeptRestore),
}

impl<Origin> DataState<Origin> {
    /// The source of a volume that does not exist. `None` if that is [local](DataSource::Local), or if the volume is lost.
    pub(crate) fn initial<S>(&self, local: &Local<S>) -> Option<DataSource> {
        let transfer =
            local.inputs.is_moving().then_some(&Transfer::Move).or(self.transfer.as_ref()).filter(|_| !local.known);
        // A later rename or move has taken the files away from where kept data or a replica has put them.
        let is_first = !local.known && self.origin.is_none() && transfer.is_none();
        let kept = self.from_kept.as_ref().filter(|it| is_first && it.request().is_none());
        let replica = self.takeover.as_ref().filter(|it| is_first && it.member == local.member);
        kept.cloned()
            .map(DataSource::Kept)
            .or_else(|| self.open_backup(local).cloned().map(DataSource::Backup))
            .or_else(|| transfer.cloned().map(DataSource::Remote))
            .or_else(|| replica.cloned().map(DataSource::Replica))
    }

    /// The source that is to replace the files of an existing volume.
    pub(crate) fn replacing<S>(&self, local: &Local<S>, volume: &ObservedVolume) -> Option<DataSource> {
        let others = [self.restore.map(|it| it.request), self.from_backup.as_ref().map(|it| it.request)];
        let kept = self.from_kept.as_ref().filter(|it| it.is_due(volume, others));
        let backup = self.open_backup(local).filter(|it| !it.is_fulfilled_by(volume));
        kept.cloned().map(DataSource::Kept).or_else(|| backup.cloned().map(DataSource::Backup))
    }

    fn open_backup<S>(&self, local: &Local<S>) -> Option<&BackupRestore> {
        self.from_backup.as_ref().filter(|_| local.inputs.is_restoring && !local.inputs.is_moving())
    }
}

impl DataSource {
    /// Whether filling may take long, and can be given up.
    pub(crate) fn is_cancellable(&self) -> bool {
        match self {
            Self::Local(step) => matches!(step, VolumeStep::Make(source) if *source != VolumeSource::Empty),
            Self::Remote(_) => true,
            Self::Replica(_) | Self::Backup(_) | Self::Kept(_) => false,
        }
    }

    /// Gives the files to the volume of the object with this key.
    pub(crate) async fn fill(
        &self,
        member: &MemberServices,
        key: &Key,
        volume: &DesiredVolume,
        context: &StepContext,
    ) -> Result<(), HostError> {
        if matches!(self, Self::Local(VolumeStep::Make(VolumeSource::Empty | VolumeSource::Image(_)))) {
            member.cluster.backup_catalog.allow_empty(key, volume.uid)?;
        }
        match self {
            Self::Local(step) => disposal::act(member, key, volume, step, context).await,
            Self::Remote(transfer) => receive_volume(member, key, volume, transfer, context).await,
            Self::Replica(it) => member.host.replicas.promote(&it.replica, &it.content, volume, context).await,
            Self::Backup(from) => from.run(member, key, volume, context).await,
            Self::Kept(from) => from.run(member, key, volume, context).await,
        }
    }
}

impl fmt::Display for DataSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local(step) => step.fmt(f),
            Self::Remote(transfer) => transfer.fmt(f),
            Self::Replica(_) => f.write_str("create it from its replica"),
            Self::Backup(from) => write!(f, "restore the backup {}", from.backup),
            Self::Kept(from) => from.fmt(f),
        }
    }
}
