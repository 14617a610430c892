//! Finds the disk for a pool whose source is a filter.

use tokio::sync::Mutex;

use super::disk_filter::DiskFilter;
use seedbed_host::{DesiredPool, Host, HostError, PoolMedium, PoolStep};
use seedbed_model::ReasonCode;

/// Held from the choice of a disk until it has a signature, so that two pools do not choose the same.
static CHOOSING: Mutex<()> = Mutex::const_new(());

/// Makes the pool on the smallest empty disk that matches.
pub async fn make(host: &Host, pool: &DesiredPool, filter: &str) -> Result<(), HostError> {
    let _turn = CHOOSING.lock().await;
    // An interrupted attempt frees its disk first. It has never held a volume.
    let observed = host.storage.observe(pool).await?;
    if observed.is_some_and(|observed| observed.recorded && observed.medium == PoolMedium::Unmade) {
        host.storage.act(pool, &PoolStep::Remove).await?;
    }
    let path = find(host, pool, filter, &[]).await?;
    host.storage.act(&on_disk(pool, &path), &PoolStep::Make).await
}

/// The path of the smallest empty disk that matches and is not `taken`. Nothing is changed.
pub async fn find(host: &Host, pool: &DesiredPool, filter: &str, taken: &[String]) -> Result<String, HostError> {
    let doing = format!("find a disk for storage pool `{}`", pool.name);
    let parsed =
        filter.parse::<DiskFilter>().map_err(|cause| HostError::permanent(&doing, ReasonCode::InvalidSource, cause))?;
    let disks = host.hardware.resources().await?.storage.disks;
    let mut causes = vec![format!("no empty disk matches `{filter}`")];
    for path in parsed.select(&disks) {
        let judged = host.storage.judge(&on_disk(pool, &path)).await;
        match judged {
            Ok(()) if taken.contains(&path) => causes.push(format!("another pool needs `{path}`")),
            Ok(()) => return Ok(path),
            Err(error) => causes.push(error.cause),
        }
    }
    Err(HostError::permanent(doing, ReasonCode::NoDiskFound, causes.join("; "))
        .hinting("attach one, or give this member a source"))
}

fn on_disk(pool: &DesiredPool, path: &str) -> DesiredPool {
    let mut pool = pool.clone();
    pool.config.insert("source".to_owned(), path.to_owned());
    // Whatever another member has stored: only empty disks are taken.
    pool.config.remove("source.wipe");
    pool
}
