//! What all features of a member share: its replica, the one way to commit, objects, plans, peers, access and events.
//!
//! It is above the store and below the HTTP server, and has no routes. Reads come from this member's replica; writes
//! are committed through the log (`commit`). It knows none of the features.

#![expect(missing_docs, reason = "the modules are public only for the crates above")]

pub mod access;
pub mod audit;
pub mod blocking;
pub mod cluster;
pub mod commit;
pub mod error;
pub mod events;
pub mod extensions;
pub mod failpoints;
pub mod loop_context;
pub mod machine;
pub mod objects;
pub mod operations;
pub mod ownership;
pub mod peers;
pub mod plans;
pub mod projects;
pub mod replica;
pub mod rng;
pub mod server;
pub mod steps;
pub mod target;
pub mod telemetry;
pub mod warnings;
pub mod wire;

pub use access::caller::Caller;
pub use access::credentials::{Credentials, Pair};
pub use access::strangers::Strangers;
pub use access::trust::{CLUSTER_CERTIFICATE, Trust, changes as changes_of_trust};
pub use cluster::configuration::configuration;
pub use cluster::configuration::offline_after_ms;
pub use cluster::listen::{CLUSTER_ADDRESS, HTTPS_ADDRESS, METRICS_ADDRESS, listen_keys};
pub use cluster::release::Release;
pub use commit::{commit_once, settle};
pub use error::store_failed;
pub use events::lifecycle::{cluster_disabled, events as lifecycle_events};
pub use events::{Events, rfc3339};
pub use extensions::EXTENSIONS;
pub use failpoints::{Failpoint, Failpoints};
pub use objects::records::typed;
pub use operations::Operations;
pub use peers::connections::{Channel, Peers, unreachable};
pub use plans::apply::{ApplyOptions, ApplyOutcome, apply};
pub use plans::drift::last_of_source;
pub use plans::drift::{SinceSource, since_source};
pub use plans::drift::{keys_of_source, since_source_among};
pub use plans::make::{PlanOptions, barred, hide_secrets};
pub use replica::{CLUSTER_ID, HeardReport, LocalMember, Replica};
pub use rng::SystemRng;
pub use server::ServerCore;
pub use telemetry::traces::TraceExporter;
