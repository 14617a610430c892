//! The storage pools of this member that have hardly any space left.

use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::Instant;

use seedbed_host::task;
use seedbed_kinds::Resource as _;
use seedbed_kinds::storage_pool::StoragePool;
use seedbed_model::{DiskSpace, MemberCondition, MemberConditionReason, Object, suggest};
use seedbed_service::objects::volume::pool_usage;
use seedbed_service::server::ServerCore;

/// A pool is full when less than a twentieth of it is available, and less than this.
const AMPLE_BYTES: u64 = 256 << 20;
/// The pause after a measurement is so many times as long as the measurement, which runs a tool for ZFS and LVM.
const PAUSE_FACTOR: u32 = 100;

/// The last measurement. A pool may take long to answer, so nobody waits for the next one.
#[derive(Default)]
pub struct FullPools(Arc<Mutex<PoolMeasurement>>);

#[derive(Default)]
struct PoolMeasurement {
    conditions: Vec<MemberCondition>,
    is_running: bool,
    next: Option<Instant>,
}

impl FullPools {
    /// A condition for each full pool. It starts the next measurement if that is due.
    pub fn conditions(&self, server: &Arc<ServerCore>) -> Vec<MemberCondition> {
        let mut last = self.0.lock();
        if !last.is_running && last.next.is_none_or(|next| next <= Instant::now()) {
            last.is_running = true;
            let shared = Arc::clone(&self.0);
            let server = Arc::clone(server);
            task::spawn(async move {
                let begun = Instant::now();
                let conditions = measure(&server).await;
                let next = Some(Instant::now() + begun.elapsed() * PAUSE_FACTOR);
                *shared.lock() = PoolMeasurement { conditions, is_running: false, next };
            });
        }
        last.conditions.clone()
    }
}

async fn measure(server: &ServerCore) -> Vec<MemberCondition> {
    let me = server.replica.node().name.clone();
    let mut conditions = Vec::new();
    for pool in server.replica.store().list(StoragePool::KIND).unwrap_or_default() {
        if pool.placements.get(&me).is_some_and(|placement| placement.has_made(pool.generation))
            && let Some(space) = space(server, &pool).await
        {
            conditions.extend(condition(&pool.key.name, space));
        }
    }
    conditions
}

async fn space(server: &ServerCore, pool: &Object) -> Option<DiskSpace> {
    let usage = pool_usage(server, pool).await.ok()?;
    // A file system reserves a part of its unused blocks.
    let directory = server.host.dirs.state.join("storage-pools").join(&pool.key.name);
    let mounted = server.host.hardware.disk_space(directory).await.ok().filter(|disk| disk.total_bytes == usage.total);
    mounted.or(Some(DiskSpace { available_bytes: usage.total.saturating_sub(usage.used), total_bytes: usage.total }))
}

fn condition(pool: &str, space: DiskSpace) -> Option<MemberCondition> {
    let DiskSpace { available_bytes, total_bytes } = space;
    (available_bytes < AMPLE_BYTES.min(total_bytes / 20)).then(|| MemberCondition {
        reason: MemberConditionReason::Other,
        message: format!(
            "the storage pool {pool} is full: {} of {} MiB are left",
            available_bytes >> 20,
            total_bytes >> 20
        ),
        remedy: format!(
            "Writes may fail. Enlarge the pool, or delete files, snapshots or kept data: {}",
            suggest!("kept list")
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pool_is_full_below_a_twentieth_and_below_256_mib() {
        let is_full = |available: u64, total: u64| {
            condition("one", DiskSpace { available_bytes: available << 20, total_bytes: total << 20 }).is_some()
        };
        assert!(is_full(14, 300) && !is_full(15, 300));
        assert!(is_full(255, 100_000) && !is_full(256, 100_000));
        assert!(!is_full(0, 0));
    }
}
