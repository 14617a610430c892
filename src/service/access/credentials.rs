//! The certificates and private keys of this daemon.

use std::sync::Arc;

use parking_lot::RwLock;

use seedbed_api::ApiError;
use seedbed_client::{Identity, fingerprint};
use seedbed_model::Secret;

/// A certificate and its key, both PEM.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pair {
    /// The certificate.
    pub certificate: String,
    /// Its key.
    pub key: Secret,
}

/// This member's own certificate, and the one that all members of a cluster share.
#[derive(Debug)]
pub struct Credentials {
    server: Pair,
    cluster: RwLock<Option<Arc<Pair>>>,
    /// The cluster's next pair, until the log has committed it.
    next: RwLock<Option<Arc<Pair>>>,
}

impl Credentials {
    /// The certificates from the state directory.
    pub fn new(server: Pair, cluster: Option<Pair>) -> Self {
        Self { server, cluster: RwLock::new(cluster.map(Arc::new)), next: RwLock::default() }
    }

    /// The pair that identifies this member to its peers.
    pub fn server(&self) -> &Pair {
        &self.server
    }

    /// The pair that the HTTPS port presents: the cluster's, or this member's own outside of a cluster.
    pub fn presented(&self) -> Arc<Pair> {
        let cluster = self.cluster.read();
        cluster.clone().unwrap_or_else(|| Arc::new(self.server.clone()))
    }

    /// Replaces the cluster's certificate; `None` when this member has left its cluster.
    pub fn set_cluster(&self, pair: Option<Pair>) {
        *self.cluster.write() = pair.map(Arc::new);
    }

    /// Keeps the cluster's next pair, so that members can fetch it as soon as the log names it.
    pub fn set_next(&self, pair: Pair) {
        *self.next.write() = Some(Arc::new(pair));
    }

    /// The shared pair with this certificate (PEM), if this member has it.
    pub fn shared_as(&self, certificate: &str) -> Option<Arc<Pair>> {
        let read = |place: &RwLock<Option<Arc<Pair>>>| place.read().clone();
        [&self.cluster, &self.next].into_iter().filter_map(read).find(|pair| pair.certificate == certificate)
    }

    /// The SHA-256 of the presented certificate, in hex.
    pub fn fingerprint(&self) -> Result<String, ApiError> {
        fingerprint(&self.presented().certificate).map_err(|error| ApiError::failed(error.to_string()))
    }

    /// The identity with which this member connects to its peers.
    pub fn identity(&self) -> Result<Identity, ApiError> {
        Identity::from_pem(&self.server.certificate, self.server.key.reveal())
            .map_err(|error| ApiError::failed(error.to_string()))
    }
}
