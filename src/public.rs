//! The public paths of the library. They stay the same, whichever crate of the workspace defines an item.
//!
//! The lower crates are offered whole, except for the items that are marked `#[doc(hidden)]`: these are `pub` only for other
//! crates of the workspace. Of the upper crates, only the items named here are offered.

/// The nouns: key, object, placement, phase, condition, finding and command.
pub mod model {
    pub use seedbed_model::*;

    old_names!(model);
}

/// What one machine can do, as traits.
pub mod host {
    pub use seedbed_host::*;

    old_names!(host);

    pub use seedbed_fake as fake;

    /// The real machine.
    pub mod linux {
        pub use seedbed_linux::*;

        old_names!(linux);
    }
}

/// The types of the REST API, LXD's and Seedbed's own.
pub mod api {
    pub use seedbed_api::*;

    old_names!(api);
}

/// The registry, and one module for each kind of resource.
pub mod kinds {
    pub use seedbed_kinds::*;

    old_names!(kinds);

    /// Profiles.
    pub mod profile {
        pub use seedbed_kinds::profile::*;

        old_names!(profile);
    }

    /// The configuration of the server.
    pub mod server {
        pub use seedbed_kinds::server::*;

        old_names!(server);
    }

    /// Sources of manifests.
    pub mod source {
        pub use seedbed_kinds::source::*;

        old_names!(source);
    }

    /// What the cluster writes for itself.
    pub mod records {
        pub use seedbed_kinds::records::*;

        /// An apply that waits for its confirmation.
        pub mod confirmation {
            pub use seedbed_kinds::records::confirmation::*;

            old_names!(confirmation);
        }

        /// Past applies.
        pub mod history {
            pub use seedbed_kinds::records::history::*;

            old_names!(history);
        }
    }
}

/// YAML text to a validated desired state.
pub mod manifest {
    pub use seedbed_manifest::*;

    old_names!(manifest);

    /// Findings in the formats of CI systems.
    pub mod report {
        pub use seedbed_manifest::report::*;

        old_names!(report);
    }
}

/// Desired and stored state to a plan, or to findings.
pub mod plan {
    pub use seedbed_plan::*;

    old_names!(plan);

    /// The code of the warning that a change may cut members off.
    pub const CUT_OFF: &str = seedbed_model::Code::Lockout.as_str();
    /// The code of the note on a held object.
    pub const HELD: &str = seedbed_model::Code::Held.as_str();
    /// The code of the note on an undeclared object that is not deleted.
    pub const NOT_PRUNED: &str = seedbed_model::Code::NotPruned.as_str();

    /// Decisions on the requests of LXD's API.
    pub mod lxd {
        pub use seedbed_plan::lxd::*;

        old_names!(lxd);
    }

    /// The part of the state that a decision reads.
    pub mod read_set {
        pub use seedbed_plan::read_set::*;

        old_names!(read_set);
    }
}

/// Raft and SQLite.
pub mod store {
    pub use seedbed_store::*;

    old_names!(store);
}

/// The controllers of the leader and of each member.
pub mod reconcile {
    pub use seedbed_reconcile::*;

    old_names!(reconcile);
}

/// The typed HTTP client.
pub mod client {
    pub use seedbed_client::*;

    old_names!(client);
}

/// Watched directories and git checkouts.
pub mod watch {
    pub use seedbed_sync::*;

    old_names!(watch);

    /// Git checkouts.
    pub mod git {
        pub use seedbed_sync::git::*;

        old_names!(git);
    }
}

/// The application layer of a member.
pub mod service {
    pub use seedbed_daemon::released::{
        ClusterLifecycle, LifecycleFuture, Server, follow_shared_certificate, renew_shared_certificate,
    };
    pub use seedbed_http::connection::limits::ConnectionLimits;
    pub use seedbed_http::server::bodies::Bodies;
    pub use seedbed_membership::form::LeaveReason;
    pub use seedbed_membership::{check_agreement, step_down};
    pub use seedbed_service::plans::hand_over::hand_over;
    pub use seedbed_service::{
        ApplyOptions, ApplyOutcome, CLUSTER_ADDRESS, CLUSTER_CERTIFICATE, CLUSTER_ID, Caller, Channel, Credentials,
        EXTENSIONS, Events, Failpoint, Failpoints, HTTPS_ADDRESS, HeardReport, LocalMember, METRICS_ADDRESS,
        Operations, Pair, Peers, PlanOptions, Release, Replica, SinceSource, Strangers, SystemRng, TraceExporter,
        Trust, apply, barred, changes_of_trust, cluster_disabled, commit_once, configuration, hide_secrets,
        lifecycle_events, listen_keys, offline_after_ms, rfc3339, settle, since_source, store_failed, typed,
        unreachable,
    };
    pub use seedbed_sources::{set_source_status, source_status};
    pub use seedbed_webhooks::{WebhookMessage, set_webhook_status};
    pub use seedbed_workloads::Recordings;
}

pub use seedbed_status as status;
pub use seedbed_ui as ui;

/// The HTTP server.
pub mod http {
    pub use seedbed_daemon::released::{metrics_router, router, serve_tls, serve_unix};
    pub use seedbed_membership::{SNAPSHOT, TO};

    old_names!(http);
}

/// The composition root of a member.
pub mod daemon {
    pub use seedbed_daemon::{Daemon, DaemonError, DaemonOptions, HostChoice, SourceReading, run};
    pub use seedbed_model::with_port;
    pub use seedbed_service::{Failpoint, Failpoints};

    old_names!(daemon);

    /// Backups and recoveries of the database, without a daemon.
    pub mod recovery {
        pub use seedbed_recovery::{
            BackupInfo, DatabaseListing, DatabaseMember, PreparedRecovery, StoppedMember, list_database,
            stored_backups, verify_backup,
        };
    }
}

/// The command line.
pub mod cli {
    use std::ffi::OsString;
    use std::process::ExitCode;

    pub use seedbed_cli::{Exit, parses};
    use seedbed_model::program::declare_commit;

    /// Runs the program on the arguments of this process.
    pub fn main() -> ExitCode {
        declare_commit(option_env!("SEEDBED_COMMIT"));
        seedbed_cli::main()
    }

    /// Runs one command line.
    pub fn run(arguments: impl IntoIterator<Item = OsString>) -> Exit {
        declare_commit(option_env!("SEEDBED_COMMIT"));
        seedbed_cli::run(arguments)
    }
}
