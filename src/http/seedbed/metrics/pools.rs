//! The space in this member's storage pools, under the names that Incus has for it.

use std::time::Duration;

use futures_util::future::join_all;

use super::figures::{MetricFamily, gauge};
use crate::lxd::machine::usage_of;
use seedbed_api::ApiError;
use seedbed_kinds::Resource as _;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_service::error::store_failed;
use seedbed_service::server::ServerCore;

/// A disk that hangs must not cost the whole scrape.
const LIMIT: Duration = Duration::from_secs(3);

/// The metrics of the pools. One that is broken or not made yet has no samples.
///
/// # Errors
/// When the replica cannot be read.
pub async fn families(server: &ServerCore) -> Result<Vec<MetricFamily>, ApiError> {
    let pools = server.replica.store().list(StoragePool::KIND).map_err(store_failed)?;
    let calls: Vec<_> = pools.iter().map(|pool| tokio::time::timeout(LIMIT, usage_of(server, pool))).collect();
    let usages = join_all(calls).await;
    let (mut sizes, mut used) = (Vec::new(), Vec::new());
    for (pool, usage) in pools.iter().zip(usages) {
        let Ok(Ok(usage)) = usage else { continue };
        let labels = vec![("pool", pool.key.name.clone()), ("driver", pool.spec.text("driver").to_owned())];
        sizes.extend(usage["space"]["total"].as_f64().map(|bytes| (labels.clone(), bytes)));
        used.extend(usage["space"]["used"].as_f64().map(|bytes| (labels, bytes)));
    }
    Ok(vec![
        gauge("seedbed_storage_pool_size_bytes", "The size of the pool on this member.", sizes),
        gauge("seedbed_storage_pool_used_bytes", "The used space of the pool on this member.", used),
    ])
}
