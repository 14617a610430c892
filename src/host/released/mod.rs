//! The host as the releases offer it: frozen copies of the types that have changed since, and their conversions.
//!
//! This is part of the facade in `src/public`. It stands here because the kinds of other programs implement
//! `Actuator` on this [`Host`], and the orphan rule lets only the crate `kinds` connect that trait to its own.
//! Only the facade and that connection use this module.

#![expect(clippy::needless_lifetimes, reason = "`frozen_trait` names the lifetime in every method")]

#[macro_use]
mod frozen_trait;
mod containers;
mod machine;
mod volumes;

use std::sync::Arc;

use crate::{
    AfterStep, Clock, ClusterServices, Dirs, ImageCatalog, ImageSource, Images, Locks, MemberServices, MetadataFiles,
};
use frozen_trait::Shared;

pub use containers::{Containers, DesiredContainer};
pub use machine::{Hardware, HostNetwork, Storage};
pub use volumes::{VolumePeers, Volumes};

/// One machine, with the services of its cluster. Cheap to clone.
#[derive(Clone)]
pub struct Host {
    /// The storage pools.
    pub storage: Arc<dyn Storage>,
    /// The volumes in the pools.
    pub volumes: Arc<dyn Volumes>,
    /// The metadata and templates beside the roots of containers.
    pub metadata: Arc<dyn MetadataFiles>,
    /// The volumes of the other members.
    pub volume_peers: Arc<dyn VolumePeers>,
    /// The image files.
    pub images: Arc<dyn Images>,
    /// The image files of the other members.
    pub image_source: Arc<dyn ImageSource>,
    /// Pulls images from other servers.
    pub image_catalog: Arc<dyn ImageCatalog>,
    /// One lock for each fingerprint, held while the files of that image are fetched, imported or removed.
    pub image_locks: Arc<Locks>,
    /// The containers.
    pub containers: Arc<dyn Containers>,
    /// The bridges and other interfaces.
    pub network: Arc<dyn HostNetwork>,
    /// The hardware.
    pub hardware: Arc<dyn Hardware>,
    /// The clock.
    pub clock: Arc<dyn Clock>,
    /// The directories of the daemon.
    pub dirs: Dirs,
    /// Called after each step.
    pub after_step: Option<AfterStep>,
}

impl From<MemberServices> for Host {
    fn from(MemberServices { host, cluster }: MemberServices) -> Self {
        Self {
            storage: Arc::new(Shared(host.storage)),
            volumes: Arc::new(Shared(host.volumes)),
            metadata: host.metadata,
            volume_peers: Arc::new(Shared(cluster.volume_peers)),
            images: host.images,
            image_source: cluster.image_source,
            image_catalog: cluster.image_catalog,
            image_locks: host.image_locks,
            containers: Arc::new(Shared(host.containers)),
            network: Arc::new(Shared(host.network)),
            hardware: Arc::new(Shared(host.hardware)),
            clock: host.clock,
            dirs: host.dirs,
            after_step: host.after_step,
        }
    }
}

impl From<Host> for MemberServices {
    fn from(released: Host) -> Self {
        let host = crate::Host {
            storage: released.storage.into_current(),
            volumes: released.volumes.into_current(),
            metadata: released.metadata,
            backups: Arc::new(crate::backups::NoBackups),
            replicas: Arc::new(crate::replication::NoReplicas),
            guard: Arc::new(crate::replication::NoReplicas),
            images: released.images,
            image_locks: released.image_locks,
            containers: released.containers.into_current(),
            network: released.network.into_current(),
            hardware: released.hardware.into_current(),
            clock: released.clock,
            dirs: released.dirs,
            after_step: released.after_step,
        };
        let cluster = ClusterServices {
            volume_peers: released.volume_peers.into_current(),
            image_source: released.image_source,
            image_catalog: released.image_catalog,
            ..ClusterServices::default()
        };
        Self { host, cluster }
    }
}
