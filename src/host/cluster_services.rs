//! What a member needs from its cluster while it changes its machine.

use std::sync::Arc;

use super::backups::BackupCatalog;
use super::health::Probes;
use super::replication::ReplicationServices;
use super::transfer::VolumePeers;
use super::{
    DesiredVolume, Host, HostError, HostFuture, ImageCatalog, ImageSource, NoSource, ObservedVolume, VolumeId,
};
use seedbed_model::{Key, Revision, Spec};

/// Everything that an actuator works with. Cheap to clone.
#[derive(Clone)]
pub struct MemberServices {
    /// The machine of the member.
    pub host: Host,
    /// The rest of the cluster.
    pub cluster: ClusterServices,
}

/// The services of a cluster for one member. The default is a member without a cluster.
#[derive(Clone)]
pub struct ClusterServices {
    /// The volumes of the other members.
    pub volume_peers: Arc<dyn VolumePeers>,
    /// The image files of the other members.
    pub image_source: Arc<dyn ImageSource>,
    /// Pulls images from other servers.
    pub image_catalog: Arc<dyn ImageCatalog>,
    /// The snapshots that the database has lost.
    pub forgotten_snapshots: Arc<dyn ForgottenSnapshots>,
    /// The health checks of this member, whose results it reports.
    pub probes: Arc<Probes>,
    /// The instances that others start after.
    pub prerequisites: Arc<dyn Prerequisites>,
    /// The backup targets, and the objects that wait for a restore.
    pub backup_catalog: Arc<dyn BackupCatalog>,
    /// Leases, and moves in increments.
    pub replication: Arc<dyn ReplicationServices>,
    /// The data that is to be kept.
    pub retirements: Arc<dyn Retirements>,
    /// The snapshots of `@startup`.
    pub start_snapshots: Arc<dyn StartSnapshots>,
}

/// The data that the cluster keeps when an object gives it up.
pub trait Retirements: Send + Sync {
    /// The volume that gets the files of an object when a request overwrites them, or without one when the object is removed.
    /// `None` when they are to be destroyed.
    ///
    /// # Errors
    /// When the state cannot be read, or has no order for these files.
    fn place(&self, key: &Key, uid: Revision, request: Option<Revision>) -> Result<Option<DesiredVolume>, HostError>;

    /// Whether an object is being removed, and its files are kept.
    ///
    /// # Errors
    /// When the state cannot be read.
    fn is_retired(&self, key: &Key, uid: Revision) -> Result<bool, HostError> {
        self.place(key, uid, None).map(|kept| kept.is_some())
    }

    /// Whether a change of the object may still be rolled back automatically.
    fn is_on_trial(&self, _key: &Key) -> bool {
        false
    }
}

impl Retirements for NoSource {
    fn place(&self, _: &Key, _: Revision, _: Option<Revision>) -> Result<Option<DesiredVolume>, HostError> {
        Ok(None)
    }
}

/// The instances that other objects wait for.
pub trait Prerequisites: Send + Sync {
    /// Why an instance that starts `after` these names may not start now; `None` when it may.
    fn unmet<'a>(&'a self, instance: &'a Key, after: &'a [String]) -> HostFuture<'a, Option<String>>;

    /// Lets an instance of this member start without them, until the token is dropped.
    fn waive(&self, _instance: &Key) -> Arc<()> {
        Arc::default()
    }

    /// An instance of this member that still runs with a custom volume, and is about to detach it.
    ///
    /// # Errors
    /// When the state cannot be read.
    fn detaching(&self, _volume: &VolumeId) -> Result<Option<Key>, HostError> {
        Ok(None)
    }
}

impl Prerequisites for NoSource {
    fn unmet<'a>(&'a self, _: &'a Key, _: &'a [String]) -> HostFuture<'a, Option<String>> {
        Box::pin(async { Ok(None) })
    }
}

/// The snapshots that were taken in a history which a recovery has discarded. Nobody has asked to delete them.
pub trait ForgottenSnapshots: Send + Sync {
    /// Removes their names from the snapshots of a volume.
    fn exclude_from(&self, snapshots: &mut Vec<String>) -> Result<(), HostError>;
}

impl ForgottenSnapshots for NoSource {
    fn exclude_from(&self, _: &mut Vec<String>) -> Result<(), HostError> {
        Ok(())
    }
}

/// The records of the snapshots that a member takes before it starts an instance.
pub trait StartSnapshots: Send + Sync {
    /// Commits the request for one, and returns the instance with it. `None` if an earlier attempt at the same start has had its turn.
    fn request<'a>(&'a self, instance: &'a Key) -> HostFuture<'a, Option<Spec>>;

    /// Takes that request back.
    fn withdraw<'a>(&'a self, instance: &'a Key, cause: &'a HostError) -> HostFuture<'a, ()>;

    /// Notes that the instance has started, so that its next start gets another snapshot.
    fn note_start(&self, _instance: &Key) {}
}

impl StartSnapshots for NoSource {
    fn request<'a>(&'a self, _: &'a Key) -> HostFuture<'a, Option<Spec>> {
        Box::pin(async { Ok(None) })
    }

    fn withdraw<'a>(&'a self, _: &'a Key, _: &'a HostError) -> HostFuture<'a, ()> {
        Box::pin(async { Ok(()) })
    }
}

impl Default for ClusterServices {
    fn default() -> Self {
        Self {
            volume_peers: Arc::new(NoSource),
            image_source: Arc::new(NoSource),
            image_catalog: Arc::new(NoSource),
            forgotten_snapshots: Arc::new(NoSource),
            probes: Arc::default(),
            prerequisites: Arc::new(NoSource),
            backup_catalog: Arc::new(NoSource),
            replication: Arc::new(NoSource),
            retirements: Arc::new(NoSource),
            start_snapshots: Arc::new(NoSource),
        }
    }
}

impl MemberServices {
    /// A machine without a cluster.
    pub fn alone(host: Host) -> Self {
        Self { host, cluster: ClusterServices::default() }
    }

    /// Observes a volume without its forgotten snapshots. A member deletes every snapshot that it observes and that the
    /// database does not list, so these stay until their volume is deleted.
    pub async fn observe_volume(&self, volume: &DesiredVolume) -> Result<Option<ObservedVolume>, HostError> {
        let mut observed = self.host.volumes.observe(volume).await?;
        if let Some(observed) = observed.as_mut().filter(|observed| !observed.snapshots.is_empty()) {
            self.cluster.forgotten_snapshots.exclude_from(&mut observed.snapshots)?;
        }
        Ok(observed)
    }
}
