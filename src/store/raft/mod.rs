//! openraft and what it needs: the network between members, heartbeats, leadership and membership.

pub mod append_limit;
pub mod codec;
pub mod config;
pub mod epoch;
pub mod heartbeat;
pub mod leadership;
pub mod learner_link;
pub mod log_match;
pub mod members;
pub mod messages;
pub mod metrics;
pub mod network;
pub mod pacing;
pub mod rpc_server;
pub mod stopping;
pub mod transport;
pub mod types;
pub mod wire;
