//! The leases of this machine, in a file that the daemon writes and the guard reads. A guard of one release may read the file
//! of the next.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use seedbed_model::decode;
use serde::{Deserialize, Serialize};

use crate::background::in_background;
use crate::containers::record::Folder;
use crate::files::Files;
use crate::process::boot_id;
use seedbed_host::replication::{ContainerLease, no_lease};
use seedbed_host::{HostError, StepContext};

const LEASES: &str = "leases.json";
/// The same leases as ended ones, on the disk.
const AFTER_BOOT: &str = "after-boot.json";
/// The file in a container's folder with the init that is shutting down for a halt of the machine.
const HALTING: &str = "halting.json";

#[derive(Serialize, Deserialize)]
struct LeaseFile {
    boot: String,
    leases: BTreeMap<String, ContainerLease>,
}

/// The files of the guard.
pub fn files(state: &Path) -> Files {
    Files::in_dir(state.join("guard"))
}

/// `CLOCK_BOOTTIME`. If it cannot be read, every lease has ended.
pub fn now() -> Duration {
    let text = std::fs::read_to_string("/proc/uptime").unwrap_or_default();
    let seconds = text.split(' ').next().and_then(|seconds| seconds.parse().ok());
    seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok()).unwrap_or(Duration::MAX)
}

pub fn read(state: &Path) -> BTreeMap<String, ContainerLease> {
    match files(state).read::<LeaseFile>(LEASES) {
        Some(LeaseFile { boot, leases }) if boot == boot_id() => leases,
        Some(_) | None => files(state).read(AFTER_BOOT).unwrap_or_default(),
    }
}

/// Only a new or a released lease waits for the disk.
pub async fn write(state: &Path, leases: &BTreeMap<String, ContainerLease>) -> Result<(), HostError> {
    let (files, mut ended) = (files(state), leases.clone());
    ended.values_mut().for_each(|lease| lease.until = Duration::ZERO);
    files.write(LEASES, &LeaseFile { boot: boot_id(), leases: leases.clone() })?;
    if files.read(AFTER_BOOT).as_ref() == Some(&ended) {
        return Ok(());
    }
    let save = move |_: &_| files.save(AFTER_BOOT, &ended);
    in_background(&StepContext::detached(), "saving the leases", save).await
}

/// Whether a container has a lease that has ended.
pub fn has_ended(folder: &Folder) -> bool {
    folder.home.parent().and_then(|state| read(state).remove(&folder.name)).is_some_and(|lease| lease.until <= now())
}

/// Refuses to start or to thaw such a container.
pub fn must_hold(folder: &Folder, doing: &str) -> Result<(), HostError> {
    if has_ended(folder) && !is_halting(folder) { Err(no_lease(doing)) } else { Ok(()) }
}

/// The machine's ends of the interfaces that a container has, or is about to get.
pub fn links_of(folder: &Folder) -> Vec<String> {
    let configured = folder.started().into_iter().chain(folder.desired());
    let mut names: Vec<String> =
        configured.flat_map(|it| Vec::from_iter(it.nics().map(|nic| nic.host_name.clone()))).collect();
    names.sort();
    names.dedup();
    names
}

/// Lets a container finish its shutdown when its lease ends. It still loses its network.
pub fn allow_shutdown(folder: &Folder) {
    let _it_is_killed_otherwise =
        folder.write(HALTING, &serde_json::json!(folder.running().map(|it| it.init)).to_string());
}

/// Whether that holds for its present run.
pub fn is_halting(folder: &Folder) -> bool {
    let marked = std::fs::read_to_string(folder.path(HALTING)).unwrap_or_default();
    folder.running().is_some_and(|it| decode::text(&marked).ok() == Some(it.init))
}
