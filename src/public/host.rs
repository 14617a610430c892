//! What one machine can do, as traits.

pub use crate::public::frozen::host::fetch_image;
pub use seedbed_host::released::{Containers, DesiredContainer, Hardware, Host, HostNetwork, Storage, Volumes};
pub use seedbed_host::{
    Account, AfterStep, BTRFS_MOUNT_OPTIONS, Bandwidth, BridgeFacts, BridgeMedium, BridgeStep, ByteStream, Cidr,
    CidrError, Clock, ClusterClock, ContainerEntry, ContainerLog, ContainerMedium, ContainerState, ContainerStep,
    Counters, Cpus, DesiredBridge, DesiredPool, DesiredVolume, Device, DeviceChanges, Dhcp4, Dirs, Disk, DiskSource,
    Disturbance, Dns, DriverState, Ending, Engine, ExecRequest, Execution, ExecutionControl, ExpectedImage, Family,
    FamilyRules, FileAttributes, Filter, Fingerprint, FingerprintError, FoundContent, FoundFile, Held, HostError,
    HostFuture, IdRange, ImageCatalog, ImageDeclaration, ImageFile, ImageFiles, ImageMetadata, ImagePart, ImageSource,
    ImageTemplate, ImageUpload, Images, Lasting, Lease, LimitError, Limits, Link, LinkAddress, Locks, Mac, MacError,
    Memory, MemoryUse, MetadataFile, MetadataFiles, Mode6, Nat, NewContent, NewFile, Nic, NoProxyAddress, NoSource,
    ObservedBridge, ObservedContainer, ObservedPool, ObservedVolume, PoolMedium, PoolStep, PoolUsage, Power, Protocol,
    Proxy, ProxyAddress, ProxyMode, ProxySocket, Reach, RejectedSetting, RemoteImage, RemoteImageError, Reservation,
    Rules, Serve4, Serve6, Service, ServiceState, StepContext, StepProgress, StepsUnderWay, TerminalSize,
    VolumeAbilities, VolumeId, VolumeKind, VolumeMedium, VolumeSource, VolumeStep, kernel_architecture, metadata_of,
    no_quota, no_volumes, number,
};

// The defaults of `Containers` have these in their signatures.
#[doc(hidden)]
pub use seedbed_host::{
    ByteSink, ContainerSettings as LiveSettings, ContainerUsage, FileSystemUsage, GuestData, GuestSocket,
};

old_names!(host);

/// Archives of images and volumes.
pub mod archive {
    pub use seedbed_host::archive::{
        ArchiveEntry, ArchiveError, Compressor, Entries, EntryKind, FileFormat, Layout, PARTS_MAX, Section, Writer,
        form, is_taken_along, open, parse_metadata, read_metadata, shown,
    };
}

/// A machine in memory whose operations can be made to fail.
pub mod fake {
    pub use crate::public::frozen::fake::FakeHost;
    pub use seedbed_fake::{
        FakeClock, FakeContainers, FakeHardware, FakeImages, FakeNetwork, FakeStorage, FakeVolumes, Faults,
    };
}

/// The hardware of one machine and its load, as LXD's `GET /1.0/resources` shows them.
pub mod hardware {
    pub use seedbed_host::hardware::{
        Card, Cards, Chassis, Core, CpuCache, CpuSocket, Disks, DrmDevice, Firmware, Gpu, MemoryNode, MemoryResources,
        Motherboard, NetworkCard, NetworkPort, NvidiaDevice, Partition, PciDevice, PhysicalDisk, Processors, Resources,
        SystemLoad, SystemResources, SystemType, Thread, VirtualFunctions,
    };
    pub use seedbed_host::released::Hardware;
}

/// The real machine.
pub mod linux {
    pub use crate::public::frozen::host::{host, host_with};
    pub use seedbed_linux::{
        Bounds, Doing, Output, RunFuture, Runner, SEARCH_PATH, SystemClock, ToolCommand, Tools, User, confine,
        debian_package, disk_full, io_failure,
    };

    old_names!(linux);

    /// Process limits and memory protection of the daemon.
    pub mod limits {
        pub use seedbed_linux::limits::{files_max, prepare, trim_after_growth};
    }

    /// The process of a proxy device.
    pub mod proxy {
        pub use seedbed_linux::proxy::{COMMAND, serve};
    }
}

/// Volumes that leave a machine or come to it, as tar archives.
pub mod transfer {
    pub use crate::public::frozen::host::{BackupFiles, receive_volume, send_volume};
    pub use seedbed_host::released::VolumePeers;
    pub use seedbed_host::transfer::{RemoteVolume, Transfer, VolumeExport, VolumeImport, VolumePart, bad_archive};
}
