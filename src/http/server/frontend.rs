//! The state of the HTTP server itself.

use std::sync::Arc;

use tokio::runtime::Handle;

use super::bodies::Bodies;
use crate::connection::limits::ConnectionLimits;
use crate::seedbed::metrics::figures::MetricFamily;
use crate::ui::sessions::Sessions;
use seedbed_api::ApiError;
use seedbed_service::{Replica, ServerCore};

/// Computes the metrics of a feature.
pub type FeatureMetrics = Box<dyn Fn(&Replica) -> Result<Vec<MetricFamily>, ApiError> + Send + Sync>;

/// What the server needs to accept connections and admit requests.
pub struct Frontend {
    /// The shared parts of the member.
    pub server: Arc<ServerCore>,
    /// The links and sessions of the web page.
    pub sessions: Arc<Sessions>,
    /// The number of connections to the HTTPS port.
    pub connections: Arc<ConnectionLimits>,
    /// The memory that request bodies take.
    pub bodies: Arc<Bodies>,
    /// The runtime for Raft and the calls between stores. Other work would delay heartbeats.
    pub peer_runtime: Handle,
    /// The metrics that features add.
    pub metrics: Vec<FeatureMetrics>,
}
