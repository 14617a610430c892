//! The start of a container: its files are written, liblxc sets it up, its disks are mounted, and its init runs.

mod apparmor;
mod gate;
pub(super) mod stability;

use std::pin::pin;

use super::devices::PreparedDisk;
use super::guard::leases;
use super::record::{Folder, Running};
use super::volume_users::copies;
use super::{LinuxContainers, power};
use crate::io_failure;
use gate::StartGate;
use seedbed_host::{DesiredContainer, HostError};
use seedbed_model::ReasonCode;

impl LinuxContainers {
    /// Starts a container with its devices, or completes a start that an earlier daemon has begun.
    pub(super) async fn start(
        &self,
        folder: &Folder,
        desired: &DesiredContainer,
        doing: &str,
    ) -> Result<(), HostError> {
        if folder.desired().as_ref() != Some(desired) {
            return Err(HostError::transient(
                doing,
                ReasonCode::OutOfOrder,
                "it is not configured as it is to be started",
            ));
        }
        let running = match power::settle(folder).await? {
            Some(running) => running,
            None => {
                leases::must_hold(folder, doing)?;
                stability::count_last_run(folder)?;
                self.unplug(folder).await?;
                let disks = self.prepare(folder, desired, doing).await?;
                self.set_filters(folder, &folder.settings().unwrap_or_default().filters).await?;
                // A failed start must not look like a container that has halted by itself: that one stays off.
                let ending = folder.ending_record();
                match self.launch(folder, desired, disks, doing).await {
                    Ok(running) => running,
                    Err(error) => {
                        self.cgroups.remove_monitor_groups(&folder.name);
                        folder.set_ending_record(&ending)?;
                        return self.detach_interfaces(folder, None).await.and(Err(error));
                    }
                }
            }
        };
        apparmor::strip_profile(folder);
        self.exit_watch.watch(running.monitor);
        self.plug(folder, desired, running).await
    }

    async fn launch(
        &self,
        folder: &Folder,
        desired: &DesiredContainer,
        disks: Vec<PreparedDisk<'_>>,
        doing: &str,
    ) -> Result<Running, HostError> {
        let failed = |cause| io_failure(doing, &cause);
        let mut gate = StartGate::new(folder).map_err(failed)?;
        let mut started = pin!(power::start(self.runner.as_ref(), folder, doing));
        let paused = tokio::select! {
            ended_early = &mut started => return ended_early,
            paused = gate.paused() => paused,
        };
        let mut announced = Vec::new();
        let mounted = async {
            let init = paused.map_err(failed)?;
            self.guest_sockets.attach(folder, desired.ids, init, &format!("{doing}: mount the guest API")).await?;
            for disk in disks {
                let (doing, is_required) = (format!("{doing}: mount the disk `{}`", disk.name), disk.disk.required);
                match disk.mount(folder, desired.ids, init, &doing).await {
                    Err(error) if !is_required => tracing::warn!(%error, "an optional disk is left out"),
                    mounted => mounted?,
                }
            }
            self.plug_settings(folder, desired.ids, init).await?;
            leases::must_hold(folder, doing)?;
            for volume in copies::writable_volumes(desired) {
                announced.push(copies::announce_writer(folder, volume));
            }
            gate.open().await.map_err(failed)
        };
        if let Err(error) = mounted.await {
            drop(gate);
            let _fails_at_the_closed_gate = started.await;
            return Err(error);
        }
        started.await
    }
}
