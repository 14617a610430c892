//! The operations of one machine, as traits. The crate `linux` implements them on the real machine, `fake` in memory.
//! The kinds decide which of them run. No method has a default, so a host cannot skip one by accident.

pub mod archive;
pub mod backups;
mod bridge_part;
mod cidr;
mod clock;
mod cluster_clock;
mod cluster_services;
mod containers;
mod error;
mod fetch_image;
pub mod hardware;
pub mod health;
mod image_catalog;
mod images;
mod link;
mod locks;
mod metadata;
mod network;
mod rejected_setting;
pub mod replication;
mod shutdown;
mod step_context;
mod storage;
pub mod task;
pub mod tool_group;
pub mod transfer;
mod volumes;

use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

use tokio::io::AsyncRead;

pub use bridge_part::{
    AclEntry, AclFilter, AclVerdict, BridgePart, ForwardRules, IpProtocol, IpRange, PortRange, PortRule, Tunnel,
    TunnelEnds,
};
pub use cidr::{Cidr, CidrError, Family, number};
pub use clock::Clock;
pub use cluster_clock::ClusterClock;
pub use cluster_services::{
    ClusterServices, ForgottenSnapshots, MemberServices, Prerequisites, Retirements, StartSnapshots,
};
pub use containers::{
    Account, Bandwidth, ContainerEntry, ContainerLog, ContainerMedium, ContainerState, ContainerStep, Containers, Cpus,
    DesiredContainer, Device, DeviceChanges, Disk, DiskSource, Ending, Engine, ExecRequest, Execution,
    ExecutionControl, FileAttributes, FoundContent, FoundFile, IdRange, LimitError, Limits, Memory, MemoryUse,
    NewContent, NewFile, Nic, NoProxyAddress, ObservedContainer, Power, Protocol, Proxy, ProxyAddress, ProxyMode,
    ProxySocket, TerminalSize,
};
pub use containers::{
    ContainerSettings, ContainerUsage, DeviceNode, DeviceQuery, DirectNic, FileSystemUsage, GuestData, GuestSocket,
    HaltPolicy, IdMap, IdMapping, NicConnection, NicFilter, RoutedFamily, Stability, StartOptions,
};
pub use error::{HostError, Lasting};
pub use fetch_image::fetch_image;
pub use hardware::Hardware;
pub use image_catalog::{ImageCatalog, ImageDeclaration, RemoteImage, RemoteImageError, kernel_architecture};
pub use images::{
    ExpectedImage, Fingerprint, FingerprintError, ImageFile, ImageFiles, ImageMetadata, ImagePart, ImageSource,
    ImageTemplate, ImageUpload, Images, NoSource,
};
pub use link::{Counters, Lease, Link, LinkAddress, Mac, MacError, Reach, Reservation};
pub use locks::{Held, Locks, NameMarks};
pub use metadata::{MetadataFile, MetadataFiles, metadata_of};
pub use network::{
    BridgeFacts, BridgeMedium, BridgeStep, DesiredBridge, Dhcp4, Dns, FamilyRules, Filter, HostNetwork, Mode6, Nat,
    ObservedBridge, Rules, Serve4, Serve6, Service, ServiceState,
};
pub use rejected_setting::RejectedSetting;
pub use shutdown::{shut_down, shut_down_for_move, shut_down_users};
pub use step_context::{StepContext, StepProgress, StepsUnderWay};
pub use storage::{
    BTRFS_MOUNT_OPTIONS, DesiredPool, DriverState, ObservedPool, PoolMedium, PoolStep, PoolUsage, Storage,
    is_default_source_of_lxd,
};
pub use volumes::{
    DesiredVolume, ObservedVolume, Overwrite, VolumeAbilities, VolumeId, VolumeKind, VolumeMedium, VolumeSource,
    VolumeStep, Volumes, no_quota, no_volumes,
};

/// The future of a host call. It is boxed, so that the traits can be used as `dyn`.
pub type HostFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, HostError>> + Send + 'a>>;

/// Bytes that are read as they come.
pub type ByteStream = Pin<Box<dyn AsyncRead + Send>>;

/// Takes bytes as they come.
pub type ByteSink = Pin<Box<dyn tokio::io::AsyncWrite + Send>>;

/// A future that ends when something that the daemon made on the machine was changed or lost.
pub type Disturbance<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// A hook that gets the description of each finished step.
pub type AfterStep = Arc<dyn Fn(&str) + Send + Sync>;

/// One machine, without the [services of its cluster](ClusterServices). Cheap to clone.
#[derive(Clone)]
pub struct Host {
    /// The storage pools.
    pub storage: Arc<dyn Storage>,
    /// The volumes in the pools.
    pub volumes: Arc<dyn Volumes>,
    /// The metadata and templates beside the roots of containers.
    pub metadata: Arc<dyn MetadataFiles>,
    /// The backups of the volumes.
    pub backups: Arc<dyn backups::Backups>,
    /// The replicas of volumes.
    pub replicas: Arc<dyn replication::VolumeReplicas>,
    /// The guard of containers that run under a lease.
    pub guard: Arc<dyn replication::LeaseGuard>,
    /// The image files.
    pub images: Arc<dyn Images>,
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
    /// Called after each step. Tests kill the daemon there.
    pub after_step: Option<AfterStep>,
}

/// The directories of one daemon.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dirs {
    /// The state directory: `/var/lib/seedbed`.
    pub state: PathBuf,
}

impl Dirs {
    /// The directories below a state directory.
    pub fn below(state: impl Into<PathBuf>) -> Self {
        Self { state: state.into() }
    }
}
