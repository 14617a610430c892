//! The halt and the boot of the machine: containers are stopped in order, and the next daemon knows that it comes after a boot.
//!
//! Only the records in the state directory are used, so a halt needs neither the daemon nor the cluster.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;

use super::LinuxContainers;
use super::guard::leases;
use super::record::{self, Folder};
use crate::files::Files;
use crate::process::boot_id;
use seedbed_host::{ContainerStep, DesiredContainer, HostError, Power};

/// The ID of the last boot after which the member has brought its objects back.
const RESTORED_BOOT: &str = "boot-id";

/// Whether the machine has booted since [`finish`]. Without a record, nothing is known of a boot.
pub fn has_booted(state: &Path) -> bool {
    std::fs::read_to_string(state.join(RESTORED_BOOT)).is_ok_and(|restored| restored != boot_id())
}

/// Records the current boot.
pub fn finish(state: &Path) {
    record_boot(state, &boot_id());
}

fn record_boot(state: &Path, id: &str) {
    if let Err(error) = Files::in_dir(state.to_owned()).write_text(RESTORED_BOOT, id) {
        tracing::warn!(%error, "the next daemon may mistake a boot for drift, or drift for a boot");
    }
}

impl LinuxContainers {
    /// Stops all containers by descending priority. The next daemon starts them as after a boot. No controller may run meanwhile.
    ///
    /// # Errors
    /// The first container that could not even be killed. The others are stopped nevertheless.
    pub async fn stop_for_halt(&self) -> Result<(), HostError> {
        record_boot(&self.state, "");
        let mut by_priority: BTreeMap<i64, Vec<(Folder, u32)>> = BTreeMap::new();
        // `power` also makes the control groups visible, without which a frozen container is not thawed.
        for folder in record::all(&self.state)?.into_iter().filter(|it| self.power(it.running()) != Power::Stopped) {
            leases::allow_shutdown(&folder);
            let policy = folder.settings().unwrap_or_default().halt;
            by_priority.entry(policy.priority).or_default().push((folder, policy.timeout_s));
        }
        let mut outcome = Ok(());
        for group in by_priority.values().rev() {
            let stopped = join_all(group.iter().map(|(folder, timeout_s)| self.stop_within(folder, *timeout_s))).await;
            outcome = stopped.into_iter().fold(outcome, Result::and);
        }
        outcome
    }

    async fn stop_within(&self, folder: &Folder, timeout_s: u32) -> Result<(), HostError> {
        let uid = folder.desired().map(|recorded| recorded.uid).unwrap_or_default();
        let container = DesiredContainer::bare(folder.name.clone(), uid);
        tracing::info!(container = folder.name, timeout_s, "stopping");
        let stop = ContainerStep::Stop { within: Duration::from_secs(timeout_s.into()) };
        if let Err(error) = self.act_now(&container, &stop).await {
            tracing::warn!(container = folder.name, cause = error.cause, "killing");
            self.act_now(&container, &ContainerStep::Kill).await?;
        }
        // It has ended with the machine, and not by itself.
        folder.set_ending_record("")
    }
}
