//! The operations of one machine, as traits. The crate `linux` implements them on the real machine, `fake` in memory.
//! The kinds decide which of them run.

pub mod archive;
mod bridge_part;
mod cidr;
mod clock;
mod cluster_clock;
mod containers;
mod error;
mod fetch_image;
pub mod hardware;
mod image_catalog;
mod images;
mod link;
mod locks;
mod metadata;
mod network;
mod rejected_setting;
mod shutdown;
mod step_context;
mod storage;
#[doc(hidden)]
pub mod tool_group;
pub mod transfer;
mod volumes;

use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;

use tokio::io::AsyncRead;

#[doc(hidden)]
pub use bridge_part::{
    AclEntry, AclFilter, AclVerdict, BridgePart, ForwardRules, IpProtocol, IpRange, PortRange, PortRule, Tunnel,
    TunnelEnds,
};
pub use cidr::{Cidr, CidrError, Family, number};
pub use clock::Clock;
pub use cluster_clock::ClusterClock;
pub use containers::{
    Account, Bandwidth, ContainerEntry, ContainerLog, ContainerMedium, ContainerState, ContainerStep, Containers, Cpus,
    DesiredContainer, Device, DeviceChanges, Disk, DiskSource, Ending, Engine, ExecRequest, Execution,
    ExecutionControl, FileAttributes, FoundContent, FoundFile, IdRange, LimitError, Limits, Memory, MemoryUse,
    NewContent, NewFile, Nic, NoProxyAddress, ObservedContainer, Power, Protocol, Proxy, ProxyAddress, ProxyMode,
    ProxySocket, TerminalSize,
};
#[doc(hidden)]
pub use containers::{
    ContainerUsage, DeviceNode, DeviceQuery, DirectNic, FileSystemUsage, GuestData, GuestSocket, HaltPolicy, IdMap,
    IdMapping, LiveSettings, NicConnection, RoutedFamily, StartOptions,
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
pub use locks::{Held, Locks};
pub use metadata::{MetadataFile, MetadataFiles, metadata_of};
pub use network::{
    BridgeFacts, BridgeMedium, BridgeStep, DesiredBridge, Dhcp4, Dns, FamilyRules, Filter, HostNetwork, Mode6, Nat,
    ObservedBridge, Rules, Serve4, Serve6, Service, ServiceState,
};
pub use rejected_setting::RejectedSetting;
#[doc(hidden)]
pub use shutdown::{shut_down, shut_down_users};
pub use step_context::{StepContext, StepProgress, StepsUnderWay};
pub use storage::{
    BTRFS_MOUNT_OPTIONS, DesiredPool, DriverState, ObservedPool, PoolMedium, PoolStep, PoolUsage, Storage,
};
pub use volumes::{
    DesiredVolume, ObservedVolume, VolumeAbilities, VolumeId, VolumeKind, VolumeMedium, VolumeSource, VolumeStep,
    Volumes, no_quota, no_volumes,
};

/// The future of a host call. It is boxed, so that the traits can be used as `dyn`.
pub type HostFuture<'a, T> = Pin<Box<dyn Future<Output = Result<T, HostError>> + Send + 'a>>;

/// Bytes that are read as they come.
pub type ByteStream = Pin<Box<dyn AsyncRead + Send>>;

/// Takes bytes as they come.
#[doc(hidden)]
pub type ByteSink = Pin<Box<dyn tokio::io::AsyncWrite + Send>>;

/// A future that ends when something that the daemon made on the machine was changed or lost.
pub type Disturbance<'a> = Pin<Box<dyn Future<Output = ()> + Send + 'a>>;

/// What is told of a step, in words.
pub type AfterStep = Arc<dyn Fn(&str) + Send + Sync>;

/// One machine. Cheap to clone.
#[derive(Clone)]
pub struct Host {
    /// Its storage pools.
    pub storage: Arc<dyn Storage>,
    /// What is kept in its pools.
    pub volumes: Arc<dyn Volumes>,
    /// The files beside the roots of its containers.
    pub metadata: Arc<dyn MetadataFiles>,
    /// Where it gets the volumes of other members.
    pub volume_peers: Arc<dyn transfer::VolumePeers>,
    /// Its image files.
    pub images: Arc<dyn Images>,
    /// Where it gets those that it does not have.
    pub image_source: Arc<dyn ImageSource>,
    /// Where it has images of other servers pulled.
    pub image_catalog: Arc<dyn ImageCatalog>,
    /// Held by the fingerprint while somebody fetches, takes in or removes the files of an image.
    pub image_locks: Arc<Locks>,
    /// Its containers.
    pub containers: Arc<dyn Containers>,
    /// Its networks.
    pub network: Arc<dyn HostNetwork>,
    /// Its hardware.
    pub hardware: Arc<dyn Hardware>,
    /// Its time.
    pub clock: Arc<dyn Clock>,
    /// Its directories.
    pub dirs: Dirs,
    /// Told of each step that is done. Tests let the daemon die there.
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
