//! The application layer: it carries out the requests of clients, sources and other members.
//!
//! It is above the store and below the HTTP server, and has no routes. Reads come from this member's replica; writes
//! are committed through the log (`commit`). Operations that replace the store (bootstrap, join and leave) are done
//! by the daemon through [`ClusterLifecycle`].

pub(crate) mod access;
pub(crate) mod audit;
pub(crate) mod blocking;
pub(crate) mod cluster;
pub(crate) mod commit;
pub(crate) mod error;
pub(crate) mod event_backlog;
pub(crate) mod events;
pub(crate) mod extensions;
pub(crate) mod failpoints;
pub(crate) mod follow_ups;
pub(crate) mod health;
pub(crate) mod images;
pub(crate) mod instances;
pub(crate) mod lifecycle;
pub(crate) mod machine;
pub(crate) mod maintenance;
pub(crate) mod message;
pub(crate) mod objects;
pub(crate) mod operations;
pub(crate) mod ownership;
pub(crate) mod peers;
pub(crate) mod plans;
pub(crate) mod projects;
pub(crate) mod recovery;
pub(crate) mod replica;
pub(crate) mod rng;
pub(crate) mod roles;
pub(crate) mod server;
pub(crate) mod snapshots;
pub(crate) mod sources;
pub(crate) mod steps;
pub(crate) mod telemetry;
pub(crate) mod transfer;
pub(crate) mod volumes;
pub(crate) mod warnings;
pub(crate) mod webhooks;
pub(crate) mod wire;

pub use access::bodies::Bodies;
pub use access::caller::Caller;
pub use access::connection_limits::ConnectionLimits;
pub use access::credentials::{Credentials, Pair};
pub use access::strangers::Strangers;
pub use access::trust::{CLUSTER_CERTIFICATE, Trust, changes as changes_of_trust};
pub use cluster::agreement::check as check_agreement;
pub use cluster::configuration::configuration;
pub use cluster::configuration::offline_after_ms;
pub use cluster::lifecycle::{ClusterLifecycle, LeaveReason, LifecycleFuture};
pub use cluster::listen::{CLUSTER_ADDRESS, HTTPS_ADDRESS, METRICS_ADDRESS, listen_keys};
pub use cluster::removal::step_down;
pub use cluster::shared_certificate::{follow as follow_shared_certificate, renew as renew_shared_certificate};
pub use commit::{commit_once, settle};
pub use error::store_failed;
pub use events::{Events, rfc3339};
pub use extensions::EXTENSIONS;
pub use failpoints::{Failpoint, Failpoints};
pub use instances::recordings::Recordings;
pub use lifecycle::{cluster_disabled, events as lifecycle_events};
pub use maintenance::release::Release;
pub use message::WebhookMessage;
pub use objects::records::typed;
pub use operations::Operations;
pub use peers::connections::{Channel, Peers, unreachable};
pub use plans::apply::{ApplyOptions, ApplyOutcome, apply};
pub use plans::drift::{SinceSource, since_source};
pub use plans::make::{PlanOptions, barred, hide_secrets};
pub use replica::{CLUSTER_ID, HeardReport, LocalMember, Replica};
pub use rng::SystemRng;
pub use server::Server;
pub use sources::{hand_over, set_source_status, source_status};
pub use telemetry::traces::TraceExporter;
pub use webhooks::set_webhook_status;
