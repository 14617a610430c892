//! The ports of this member: for clients, for its cluster, and for metrics. They change together, so that no request to
//! move them succeeds while one of them is still closed.

use std::sync::{Arc, OnceLock};

use axum::Router;
use futures_util::future::BoxFuture;
use tokio::sync::Mutex;

use super::listen::Port;
use crate::server::frontend::Frontend;
use crate::server::router::metrics_router;
use seedbed_api::ApiError;
use seedbed_model::{Config, address_covers, with_default_port, with_port};
use seedbed_service::server::Listeners;
use seedbed_service::{CLUSTER_ADDRESS, HTTPS_ADDRESS, METRICS_ADDRESS};

/// The port that LXD serves metrics on.
const METRICS_PORT: u16 = 9100;

/// The ports of one daemon.
pub struct Ports {
    https: Port,
    /// The port of `cluster.https_address`, unless the HTTPS port covers that address.
    cluster: Port,
    metrics: Port,
    served: OnceLock<Served>,
    /// The last requested addresses of all three.
    current: Mutex<Addresses>,
}

struct Served {
    frontend: Arc<Frontend>,
    api: Router,
    metrics: Router,
}

#[derive(Clone, Default, PartialEq, Eq)]
struct Addresses {
    https: Option<String>,
    cluster: Option<String>,
    metrics: Option<String>,
}

impl Addresses {
    fn of(own: &Config) -> Self {
        let value = |key| own.value(key).map(str::to_owned);
        let (https, cluster) = (value(HTTPS_ADDRESS), value(CLUSTER_ADDRESS));
        // The same port cannot be opened twice.
        let is_apart = |cluster: &String| {
            https.as_deref().is_none_or(|https| !address_covers(&with_port(https), &with_port(cluster)))
        };
        let cluster = cluster.filter(is_apart);
        Self { https, cluster, metrics: own.value(METRICS_ADDRESS).map(|it| with_default_port(it, METRICS_PORT)) }
    }
}

impl Default for Ports {
    fn default() -> Self {
        let (https, cluster) = (Port::of(HTTPS_ADDRESS), Port::of(CLUSTER_ADDRESS));
        Self { https, cluster, metrics: Port::of(METRICS_ADDRESS), served: OnceLock::new(), current: Mutex::default() }
    }
}

impl Ports {
    /// Says what the ports serve. None opens before that.
    pub fn serve(&self, frontend: &Arc<Frontend>, api: Router) {
        self.served.get_or_init(|| Served { metrics: metrics_router(frontend), api, frontend: Arc::clone(frontend) });
    }

    async fn open(&self, wanted: &Addresses) -> Result<(), ApiError> {
        let served = self.served.get().ok_or_else(|| ApiError::unavailable("the daemon is still starting"))?;
        let Served { frontend, api, metrics } = served;
        if wanted.cluster.is_none() {
            // The HTTPS port may take over this address, which has to be free first.
            self.cluster.set(frontend, api, None).await?;
        }
        self.https.set(frontend, api, wanted.https.as_deref()).await?;
        self.cluster.set(frontend, api, wanted.cluster.as_deref()).await?;
        self.metrics.set(frontend, metrics, wanted.metrics.as_deref()).await
    }
}

impl Listeners for Ports {
    fn set<'a>(&'a self, own: &'a Config) -> BoxFuture<'a, Result<(), ApiError>> {
        Box::pin(async move {
            let mut current = self.current.lock().await;
            let wanted = Addresses::of(own);
            if let Err(error) = self.open(&wanted).await {
                if let Err(error) = self.open(&current).await {
                    tracing::error!(error = %error.message, "a port that was open before could not be opened again");
                }
                return Err(error);
            }
            *current = wanted;
            Ok(())
        })
    }
}
