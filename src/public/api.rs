//! The types of the REST API, LXD's and Seedbed's own.

pub use seedbed_api::{
    ApiError, ApplyReply, ApplyRequest, AuditOfMember, AuditRecord, AuditVerdict, Backup, BackupsPost, Certificate,
    CertificateAdd, CertificateToken, Cluster, ClusterCertificatePut, ClusterGroup, ClusterGroupPut, ClusterMember,
    ClusterMemberPut, ClusterPut, ClusterSection, ClusterTime, ConfirmState, ControlMessage, CpuUsage, DRIFT_FORMAT,
    DeclaredMember, DiskUsage, DriftItem, DriftReport, DriftRequest, DriftResolution, Envelope, Environment,
    EpochStatus, Event, EventPosition, HostFinding, Image, ImageAlias, ImageAliasEntry, ImagePut, ImageUpdateSource,
    ImagesPost, InitOutcome, InitReply, InitRequest, Instance, InstanceConsolePost, InstanceExecPost,
    InstanceInterface, InstancePost, InstancePut, InstanceRebuildPost, InstanceSnapshot, InstanceSnapshotPost,
    InstanceSnapshotPut, InstanceSnapshotsPost, InstanceSource, InstanceState, InstanceStatePut, InstanceStatus,
    InstancesPost, InterfaceAddress, InterfaceCounters, JoinChallenge, JoinCommit, JoinEnd, JoinHello, JoinOffer,
    JoinProof, JoinRequest, JoinToken, JoinUndo, JoinWelcome, LeftApply, LeftObject, Lifecycle, LogLevel, LogRecord,
    MEMBER_NAME, ManageRequest, MemberAddressPut, MemberConfigKey, MemberEvent, MemberLog, MembershipStatus,
    MemoryUsage, Network, ObjectsReply, Operation, OperationClass, OperationStatus, PeerInfo, PendingApply,
    PendingItem, PlanRequest, Profile, Project, ProjectResource, ProjectState, PublishPost, PublishSource,
    RecoveryReport, Requestor, Reset, ResponseKind, RestoreOptions, RunningStep, SavePlanRequest, ServerInfo,
    ServerPut, SharedPair, Socket, SocketMessage, SourceType, StoragePool, StorageVolume, StorageVolumePost,
    StorageVolumeSnapshot, StorageVolumeSource, StorageVolumesPost, UiLink, UndeleteRequest, UnknownMember, VERSION,
    Warning, WarningPut, WarningStatus, WindowSize, client_socket, extensions_digest, server_socket, websocket_accept,
    websocket_key,
};

old_names!(api);

/// The paths of requests between members.
pub mod internal {
    pub use seedbed_api::internal::{
        ADDRESS, AUDIT, DRIFT, EPOCH, EVENTS, HEALTH, HOST_CHECK, IMAGES, INSTANCES, JOIN_CHALLENGE, JOIN_COMMIT,
        JOIN_HELLO, JOIN_OFFER, JOIN_PREVIEW, JOIN_UNDO, LIVENESS, MEMBERSHIP, PREFIX, RAFT, RAFT_SNAPSHOT,
        REMOVAL_CHECK, RESET, RESIGN, SHARED_CERTIFICATE, SHUTDOWN, STOPPING, VOLUMES,
    };
}

/// The types with which a join is prepared.
pub mod joining {
    pub use seedbed_api::joining::{
        CHOICES, ClusterMemberPost, InitChoices, JoinPlacement, JoinPreflight, JoinPreview, JoinTokenPost, PREFLIGHT,
    };
}

/// Maintenance of members.
pub mod maintenance {
    pub use seedbed_api::maintenance::{
        ClusterMemberStatePost, MemberAction, MemberRelease, RestartStatus, UpgradePost, UpgradeStatus,
    };
}

/// Bodies of `multipart/form-data` (RFC 7578), read part by part as they come.
pub mod multipart {
    pub use seedbed_api::multipart::{FORM, Multipart, PartHead, end_text, parameter};
}

/// The paths of the public API.
pub mod paths {
    pub use seedbed_api::paths::{
        APPLY, AUDIT, AUDIT_VERIFY, CERTIFICATES, CLOCK, CLUSTER, CLUSTER_CERTIFICATE, CONFIRM, CONTAINERS, DATABASE,
        DRIFT, DRIFT_ADOPT, DRIFT_REVERT, EVENTS, FINALIZE, GROUPS, HISTORY, IMAGES, INIT, INSTANCES, LOGS, MANAGE,
        MEMBERS, METRICS, OBJECTS, OPENAPI, OPERATIONS, OUTDATED, PLAN, PLANS, RESOURCES, SERVER, STEPS, UI_LINKS,
        UNCONFIRMED, UNDELETE, UPGRADE, WARNINGS, apply_saved, escape, instance, member, operation, volume, volumes,
    };
}
