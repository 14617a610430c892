//! The registry, and one module for each kind of resource.

pub use seedbed_kinds::{
    ActOutcome, Actuator, AnyActuator, CellFormat, Column, Completion, ContentInput, DeclaredObject, Examined, Export,
    Handling, InputContent, Inputs, Intent, Kind, KindNames, Local, MemberAddress, Need, Notice, ObjectChange,
    OtherObjects, Parent, Problem, Provenance, Prune, RemoteVolume, Rename, Requirements, Resource, Rng, Routes, Scope,
    SeededRng, Spot, StartOrder, Strength, Texts, TooLate, Transfer, TypedSpec, UnknownFields, ValueChange, Variants,
    VisibilityRule, VolumePart, Work, add, admit, all, check, companion, edit_local, effective_key, effective_key_of,
    examine, find, has_feature, inputs_of, is_local, is_member_specific, is_permanent, is_secret, lenient, local_of,
    lost_companion, of, project_of, rank, references, unless_held, variant,
};

old_names!(kinds);

/// Trusted certificates.
pub mod certificate {
    pub use crate::public::frozen::certificate::{Certificate, CertificateSpec, CertificateUsage};
}

/// Cluster groups.
pub mod cluster_group {
    pub use seedbed_kinds::cluster_group::{ClusterGroup, ClusterGroupSpec, DEFAULT, naming};
}

/// How custom volumes are named.
pub mod custom_volume {
    pub use seedbed_kinds::custom_volume::{KIND, VolumeName};
}

/// Devices of instances and profiles.
pub mod device {
    pub use seedbed_kinds::device::{COMMON, Shape, check, entities_of, lint, needs, shapes};
}

/// Holds.
pub mod hold {
    pub use seedbed_kinds::hold::{Hold, HoldSpec, held, name_of, outdated, target};
}

/// Images.
pub mod image {
    pub use seedbed_kinds::image::{Image, ImageSpec, NoImage, PREFIX_MIN, by_fingerprint, expected, find};
}

/// What is stored of an image, and how one is found by a name.
pub mod image_spec {
    pub use seedbed_kinds::image_spec::{
        DeclaredImageSpec, ImageSpec, NoImage, PREFIX_MIN, alias_fault, by_fingerprint, example, expected, find,
    };
}

/// Instances.
pub mod instance {
    pub use crate::public::frozen::host::written_root;
    pub use crate::public::frozen::instance::{Instance, InstanceSpec, RootOrigin, Snapshot, expand, expand_with};
    pub use seedbed_kinds::instance::{
        CLUSTER_GROUP, EvacuationPolicy, Expanded, LAST_POWER, OtherInstance, PowerState, StopRequest, machine_name,
        with_power,
    };

    /// The power state of instances.
    pub mod power {
        pub use seedbed_kinds::instance::power::{
            DesiredPower, LAST_POWER, PowerState, StopRequest, has_ended, is_switched_off, is_up, start_again,
            started_again, wanted, with_power,
        };
    }

    /// Snapshots of an instance.
    pub mod snapshots {
        pub use crate::public::frozen::instance::{Snapshot, steps};
    }
}

/// Cluster members.
pub mod member {
    pub use seedbed_kinds::member::{Member, Members, Scheduling, VotePreference, id_of};

    /// The roles of members.
    pub mod roles {
        pub use seedbed_kinds::member::roles::{
            CLIENT, CONTROL_PLANE, LEADER, MANUAL, STANDBY, VOTER, VotePreference, is_automatic,
        };
    }
}

/// Networks.
pub mod network {
    pub use seedbed_kinds::network::{Cidr, Family, Network, NetworkSpec, NetworkType};
}

/// Profiles.
pub mod profile {
    pub use seedbed_kinds::profile::{Profile, ProfileSpec};

    old_names!(profile);
}

/// Projects.
pub mod project {
    pub use seedbed_kinds::project::{FEATURES_BY_DEFAULT, PROFILES, Project, ProjectSpec, with_default_features};
}

/// What the cluster writes for itself.
pub mod records {
    pub use seedbed_kinds::records::{RECOVERY, SYSTEM_RECORDS, SystemRecord, find, is_auxiliary, is_secret};

    /// An apply that waits for its confirmation.
    pub mod confirmation {
        pub use seedbed_kinds::records::confirmation::{
            AppliedObject, AppliedObjects, CLUSTER, CONFIRM_MS_MAX, CONFIRM_MS_MIN, Content, GIVEN_UP,
            IncompleteRollback, PendingConfirmation, RemainingChange, UNCONFIRMED,
        };

        old_names!(confirmation);
    }

    /// Past applies.
    pub mod history {
        pub use seedbed_kinds::records::history::{
            ApplyRecord, BYTES_MAX, NAMED_MAX, PriorObject, PriorObjects, REASON_CHARS_MAX, RECORDS_MAX,
            checked_reason, outdated,
        };

        old_names!(history);
    }

    /// The records of maintenance.
    pub mod maintenance {
        pub use seedbed_kinds::records::maintenance::{
            Displaced, Evacuation, EvacuationPhase, Finalization, Relocation, RelocationStage, RollingRestart, Turn,
            TurnStage,
        };
    }

    /// Saved plans.
    pub mod saved_plan {
        pub use seedbed_kinds::records::saved_plan::{EXPIRES_MS, PLANS_MAX, SavedPlan, SavedWork, Used};
    }

    /// The place of a dead member, kept for the machine that joins under its name.
    pub mod vacancy {
        pub use seedbed_kinds::records::vacancy::Vacancy;
    }

    /// What administrators have said about warnings.
    pub mod warning_marks {
        pub use seedbed_kinds::records::warning_marks::{WarningMark, WarningMarks};
    }
}

pub mod registry;

/// The section `images` of manifests.
pub mod remote_image {
    pub use seedbed_kinds::remote_image::DeclaredImage;
}

/// The configuration of the server.
pub mod server {
    pub use seedbed_kinds::server::{
        ServerKind, ServerSpec, TRUST_PASSWORD, is_local, offline_threshold_ms, value_problem,
    };

    old_names!(server);
}

/// Snapshots of instances and of custom volumes, and the request to restore one.
pub mod snapshots {
    pub use seedbed_kinds::snapshots::{RestoreRequest, SnapshotRecord, WithSnapshots, is_lost, lost_notice, steps};
}

/// Sources of manifests.
pub mod source {
    pub use seedbed_kinds::source::{
        DELETES_MAX, Reason, SourceCondition, SourceKind, SourceSpec, SourceState, SourceStatus,
    };

    old_names!(source);
}

/// Storage pools.
pub mod storage_pool {
    pub use seedbed_kinds::storage_pool::{FIND, StoragePool, StoragePoolSpec};

    /// Storage pools on a machine that is about to join a cluster.
    pub mod joining {
        pub use crate::public::frozen::host::{lacking, set_volumes_aside};
    }
}

/// Custom volumes.
pub mod storage_volume {
    pub use crate::public::frozen::volume::{StorageVolume, StorageVolumeSpec};
    pub use seedbed_kinds::storage_volume::{OtherVolume, VolumeOrigin};
}

pub mod tables;

/// Tokens.
pub mod token {
    pub use seedbed_kinds::token::{InvitedClient, Token, TokenSpec, admits, is_pattern};
}

/// Webhooks.
pub mod webhook {
    pub use seedbed_kinds::webhook::{EventKind, SECRET, SECRET_PREFIX, Webhook, WebhookSpec, WebhookStatus};
}
