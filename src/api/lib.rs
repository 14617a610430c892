//! The types of the REST API, LXD's and Seedbed's own, which server and client share.

mod audit;
mod backup;
mod cluster;
mod drift;
mod envelope;
mod event;
mod exec;
mod image;
mod instance;
pub mod internal;
pub mod joining;
mod logs;
pub mod maintenance;
pub mod multipart;
mod objects;
mod operation;
pub mod paths;
mod peer;
mod project;
pub mod replication;
mod seedbed;
mod server;
mod snapshot;
mod volume;
mod warning;
mod websocket;

pub use audit::{AuditOfMember, AuditRecord, AuditVerdict};
pub use backup::targets as backup_targets;
pub use backup::{
    Backup, BackupsPost, EpochStatus, MemberAddressPut, PublishPost, PublishSource, RecoveryReport, RestoreOptions,
};
pub use cluster::{
    Certificate, CertificateAdd, CertificateToken, Cluster, ClusterCertificatePut, ClusterGroup, ClusterGroupPut,
    ClusterMember, ClusterMemberPut, ClusterPut, JoinToken, MemberConfigKey,
};
pub use drift::{
    DRIFT_FORMAT, DriftField, DriftItem, DriftReport, DriftRequest, DriftResolution, HostFinding, PendingItem,
    UnknownMember,
};
pub use envelope::{ApiError, Envelope, ResponseKind};
pub use event::{Event, EventPosition, Lifecycle, MemberEvent, Requestor};
pub use exec::{ControlMessage, InstanceConsolePost, InstanceExecPost, WindowSize};
pub use image::{Image, ImageAlias, ImageAliasEntry, ImagePut, ImageUpdateSource, ImagesPost};
pub use instance::{
    CpuUsage, DiskUsage, Instance, InstanceInterface, InstancePost, InstancePut, InstanceRebuildPost, InstanceSnapshot,
    InstanceSource, InstanceState, InstanceStatePut, InstanceStatus, InstancesPost, InterfaceAddress,
    InterfaceCounters, MemoryUsage, SourceType,
};
pub use logs::{LogLevel, LogRecord, MemberLog};
pub use objects::{Network, Profile, Project, StoragePool};
pub use operation::{Operation, OperationClass, OperationStatus};
pub use peer::{
    JoinChallenge, JoinCommit, JoinEnd, JoinHello, JoinOffer, JoinProof, JoinRequest, JoinUndo, JoinWelcome,
    MEMBER_NAME, MembershipStatus, PeerInfo, Reset, SharedPair,
};
pub use project::{ProjectResource, ProjectState};
pub use seedbed::{
    ApplyReply, ApplyRequest, ClusterSection, ClusterTime, ConfirmState, DeclaredMember, InitOutcome, InitReply,
    InitRequest, LeftApply, LeftObject, ManageRequest, ObjectsReply, PendingApply, PlanRequest, ProblemsReply,
    RunningStep, SavePlanRequest, UiLink, UndeleteRequest,
};
pub use server::{Environment, ServerInfo, ServerPut, VERSION, extensions_digest};
pub use snapshot::{InstanceSnapshotPost, InstanceSnapshotPut, InstanceSnapshotsPost, NEVER};
pub use volume::{StorageVolume, StorageVolumePost, StorageVolumeSnapshot, StorageVolumeSource, StorageVolumesPost};
pub use warning::{Warning, WarningPut, WarningStatus};
pub use websocket::{Socket, SocketMessage, client_socket, server_socket, websocket_accept, websocket_key};
