//! The application layer: it carries out the requests of clients, sources and other members.
//!
//! It is above the store and below the HTTP server, and has no routes. Reads come from this member's replica; writes
//! are committed through the log (`commit`). Operations that replace the store (bootstrap, join and leave) are done
//! by the daemon through [`ClusterLifecycle`].

#![expect(
    missing_docs,
    reason = "the modules are public for the crates above; `seedbed::service` offers only the documented items"
)]

pub mod access;
pub mod audit;
pub mod background;
pub mod blocking;
pub mod cluster;
pub mod commit;
pub mod error;
pub mod event_backlog;
pub mod events;
pub mod extensions;
pub mod failpoints;
pub mod follow_ups;
pub mod health;
pub mod images;
pub mod instances;
pub mod lifecycle;
pub mod machine;
pub mod maintenance;
pub mod message;
pub mod objects;
pub mod operations;
pub mod ownership;
pub mod peers;
pub mod plans;
pub mod projects;
pub mod push_hook;
pub mod recovery;
pub mod replica;
pub mod rng;
pub mod roles;
pub mod server;
pub mod snapshots;
pub mod sources;
pub mod steps;
pub mod telemetry;
pub mod transfer;
pub mod volumes;
pub mod warnings;
pub mod webhooks;
pub mod wire;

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
pub use plans::drift::last_of_source;
pub use plans::drift::{SinceSource, since_source};
pub use plans::make::{PlanOptions, barred, hide_secrets};
pub use replica::{CLUSTER_ID, HeardReport, LocalMember, Replica};
pub use rng::SystemRng;
pub use server::Server;
pub use sources::{hand_over, set_source_status, source_status};
pub use telemetry::traces::TraceExporter;
pub use webhooks::set_webhook_status;
