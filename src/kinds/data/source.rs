//! Where the files of a root or a volume come from. Both actuators ask here, and fill their volumes here.

use std::fmt;

use super::disposal;
use super::fields::FROM_KEPT;
use super::restore::KeptRestore;
use crate::Local;
use crate::backups::{BackupRestore, FROM_BACKUP};
use crate::replication::{TAKEOVER, Takeover};
use seedbed_host::transfer::{Transfer, receive_volume};
use seedbed_host::{DesiredVolume, HostError, MemberServices, ObservedVolume, StepContext, VolumeSource, VolumeStep};
use seedbed_model::{Key, Revision, Spec};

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

/// The stored form of a [`DataSource`]. A field stays in the spec after its files have arrived, so several may be set.
pub(crate) struct SourceFields<'a> {
    pub has_origin: bool,
    pub transfer: Option<&'a Transfer>,
    pub takeover: Option<&'a Takeover>,
    pub from_backup: Option<&'a BackupRestore>,
    pub from_kept: Option<&'a KeptRestore>,
    /// The latest request for a rebuild, or to restore a snapshot.
    pub restore: Option<Revision>,
}

impl SourceFields<'_> {
    /// The source of a volume that does not exist. `None` if that is [local](DataSource::Local), or if the volume is lost.
    pub fn initial<S>(&self, local: &Local<S>) -> Option<DataSource> {
        let transfer = local.inputs.is_moving().then_some(&Transfer::Move).or(self.transfer).filter(|_| !local.known);
        // A later rename or move has taken the files away from where kept data or a replica has put them.
        let is_first = !local.known && !self.has_origin && transfer.is_none();
        let kept = self.from_kept.filter(|it| is_first && it.request().is_none());
        let replica = self.takeover.filter(|it| is_first && it.member == local.member);
        kept.cloned()
            .map(DataSource::Kept)
            .or_else(|| self.open_backup(local).cloned().map(DataSource::Backup))
            .or_else(|| transfer.cloned().map(DataSource::Remote))
            .or_else(|| replica.cloned().map(DataSource::Replica))
    }

    /// The source that is to replace the files of an existing volume.
    pub fn replacing<S>(&self, local: &Local<S>, volume: &ObservedVolume) -> Option<DataSource> {
        let kept = self.from_kept.filter(|it| it.is_due(volume, [self.restore, self.from_backup.map(|it| it.request)]));
        let backup = self.open_backup(local).filter(|it| !it.is_fulfilled_by(volume));
        kept.cloned().map(DataSource::Kept).or_else(|| backup.cloned().map(DataSource::Backup))
    }

    fn open_backup<S>(&self, local: &Local<S>) -> Option<&BackupRestore> {
        self.from_backup.filter(|_| local.inputs.is_restoring && !local.inputs.is_moving())
    }
}

impl DataSource {
    /// Removes the stored sources that would take precedence over the one that a spec gets next.
    pub fn clear(spec: &mut Spec) {
        spec.0.retain(|field, _| !["origin", "transfer", FROM_KEPT].contains(&field.as_str()));
    }

    /// Whether a volume with this spec gets its files from somewhere.
    pub fn is_named_in(spec: &Spec) -> bool {
        ["origin", "transfer", FROM_KEPT, FROM_BACKUP, TAKEOVER].iter().any(|field| spec.0.contains_key(*field))
    }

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
