//! The application layer of a member.

pub use crate::public::frozen::apply::{ApplyOptions, apply, commit_once};
pub use seedbed_daemon::released::{
    ClusterLifecycle, LifecycleFuture, Server, follow_shared_certificate, renew_shared_certificate,
};
pub use seedbed_http::connection::limits::ConnectionLimits;
pub use seedbed_http::server::bodies::Bodies;
pub use seedbed_membership::form::LeaveReason;
pub use seedbed_membership::{check_agreement, step_down};
pub use seedbed_service::plans::hand_over::hand_over;
pub use seedbed_service::{
    ApplyOutcome, CLUSTER_ADDRESS, CLUSTER_CERTIFICATE, CLUSTER_ID, Caller, Channel, Credentials, EXTENSIONS, Events,
    Failpoint, Failpoints, HTTPS_ADDRESS, HeardReport, LocalMember, METRICS_ADDRESS, Operations, Pair, Peers,
    PlanOptions, Release, Replica, SinceSource, Strangers, SystemRng, TraceExporter, Trust, barred, changes_of_trust,
    cluster_disabled, configuration, hide_secrets, lifecycle_events, listen_keys, offline_after_ms, rfc3339, settle,
    since_source, store_failed, typed, unreachable,
};
pub use seedbed_sources::{set_source_status, source_status};
pub use seedbed_webhooks::{WebhookMessage, set_webhook_status};
pub use seedbed_workloads::Recordings;
