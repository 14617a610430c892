//! The zpool below a `zfs` pool. Names of zpools and of disks are not unique over time, so it is identified by its
//! content before anything is written.

use std::path::{Path, PathBuf};

use super::block;
use super::context::{PoolContext, names_in};
use super::record::{Backing, KnownDevice, PoolRecord};
use crate::ToolCommand;
use seedbed_host::HostError;
use seedbed_model::words;

/// The data set property with the token of the pool that owns it.
pub const OWNER: &str = "seedbed:pool";

/// The token of the pool that owns a data set; `-` when it has none, and `None` when the data set does not exist.
pub async fn owner(site: &PoolContext<'_>, dataset: &str) -> Result<Option<String>, HostError> {
    let command = ToolCommand::new("zfs", ["get", "-H", "-o", "value", OWNER, dataset]);
    let doing = format!("{}: run `{command}`", site.doing("look at"));
    let output = site.machine.runner.run(command).await?;
    if !output.is_good() && output.stderr.contains("does not exist") {
        return Ok(None);
    }
    Ok(Some(output.checked(&doing)?.trim().to_owned()))
}

/// Imports the zpool that has `dataset`, if the data set is this pool's. Returns the data set's [`owner`].
pub async fn import(site: &PoolContext<'_>, record: &PoolRecord, dataset: &str) -> Result<Option<String>, HostError> {
    let zpool = dataset.split('/').next().unwrap_or(dataset);
    if record.form == Backing::Loop {
        // No other machine has this file, so the import may be forced after a change of the host ID.
        site.run("zpool", ["import", "-f", "-d", &record.source, zpool]).await?;
        return owner(site, dataset).await;
    }
    let in_use = |error: HostError| match error.cause.contains("another system") {
        true => error.hinting(format!(
            "if no other machine has it imported, run: {}",
            words!("zpool import -f {}", zpool).line()
        )),
        false => error,
    };
    site.run("zpool", ["import", "-N", "-o", "readonly=on", "-o", "cachefile=none", zpool]).await.map_err(in_use)?;
    let (found, guid) = (owner(site, dataset).await, guid(site, zpool).await);
    site.run("zpool", ["export", zpool]).await?;
    let found = found?;
    if found.as_ref() == Some(&record.token) {
        site.run("zpool", ["import", &guid?]).await.map_err(in_use)?;
    }
    Ok(found)
}

async fn guid(site: &PoolContext<'_>, zpool: &str) -> Result<String, HostError> {
    Ok(site.run("zpool", ["get", "-H", "-p", "-o", "value", "guid", zpool]).await?.trim().to_owned())
}

/// The devices of an imported zpool that carry its label. A disk that ZFS has partitioned follows its partition.
pub async fn devices(site: &PoolContext<'_>, zpool: &str) -> Result<Vec<KnownDevice>, HostError> {
    let guid = guid(site, zpool).await?;
    let listed = site.run("zpool", ["list", "-H", "-v", "-L", "-P", "-o", "name", zpool]).await?;
    let mut devices = Vec::new();
    for path in listed.split_whitespace().map(Path::new).filter(|path| path.is_absolute()) {
        let Some(found) = block::probe_device(site, path).await? else { continue };
        if found.uuid.as_ref() != Some(&guid) {
            continue;
        }
        devices.push(KnownDevice { path: path.to_owned(), uuid: guid.clone() });
        let is_by_zfs = found.partition_name.is_some_and(|name| name.starts_with("zfs-"));
        if let Some(disk) = whole_disk(site, path).filter(|_| is_by_zfs) {
            devices.extend(block::identify(site, &disk).await?);
        }
    }
    Ok(devices)
}

/// The disk of a partition, if it has exactly the two partitions that ZFS makes on a whole disk.
fn whole_disk(site: &PoolContext<'_>, partition: &Path) -> Option<PathBuf> {
    let entry = site.machine.root.join("sys/class/block").join(partition.file_name()?).canonicalize().ok()?;
    let disk = entry.parent()?;
    let number = |name: &String| std::fs::read_to_string(disk.join(name).join("partition")).ok();
    let numbers: Vec<String> = names_in(disk).ok()?.iter().filter_map(number).collect();
    (numbers == ["1\n", "9\n"]).then_some(partition.with_file_name(disk.file_name()?))
}
