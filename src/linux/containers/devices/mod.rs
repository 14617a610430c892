//! Devices that come and go while a container runs.
//!
//! A device is written down before it is attached, and struck out after it is detached. In between it is listed as unfinished:
//! whoever finds it so after a crash detaches what there is of it, and begins again. An attempt that fails leaves nothing.

mod bandwidth;
mod direct;
mod disk;
mod filter;
mod nat;
mod nic;
mod node;
mod proxy;
mod routed;

use super::LinuxContainers;
use super::record::{Folder, Running};
use super::volume_users::copies;
use crate::network::hairpin;
use crate::process::Process;
use seedbed_host::{ContainerSettings, DesiredContainer, Device, DeviceChanges, HostError, IdRange, ProxyMode};
use seedbed_model::ReasonCode;

pub use disk::{MountSource, PreparedDisk};
pub use node::{device_rules, wanted_nodes};

fn adding(device: &str, container: &str) -> String {
    format!("add the device `{device}` to the container `{container}`")
}

impl LinuxContainers {
    /// Whether a running container has the devices that are asked for, and nothing is left of those of one that has ended.
    pub(super) async fn has_devices(
        &self,
        folder: &Folder,
        desired: &DesiredContainer,
        settings: &ContainerSettings,
        runs: bool,
    ) -> bool {
        match folder.started() {
            Some(started) if runs => {
                for nic in started.nics() {
                    if nic::loose_end(&self.kernel, nic).await.is_some() {
                        return false;
                    }
                }
                started.devices == desired.devices
                    && wanted_nodes(settings, "") == (folder.nodes(), Ok(()))
                    && settings.nodes.iter().all(|(name, node)| node::is_current(folder, name, node))
                    && folder.swap_bytes() == settings.swap_bytes
                    && folder.recursive_disks() == settings.recursive_disks
                    && direct::has_interfaces(folder, &settings.interfaces).await
                    && self.broken(folder, &started).await.is_empty()
                    && self.has_filters(folder, &settings.filters).await
            }
            Some(started) => {
                started.devices.values().all(Device::is_of_engine)
                    && folder.interfaces().is_empty()
                    && !folder.is_filtered()
            }
            None => true,
        }
    }

    /// Lets a running container have the devices that are asked for. One that fails does not keep the others away.
    pub(super) async fn plug(
        &self,
        folder: &Folder,
        desired: &DesiredContainer,
        running: Running,
    ) -> Result<(), HostError> {
        let Some(started) = folder.started() else { return Ok(()) };
        self.set_filters(folder, &folder.settings().unwrap_or_default().filters).await?;
        let broken = self.broken(folder, &started).await;
        let (wanted, mut outcome) = self.with_mountable_disks(&started, &desired.devices, running.init).await;
        let DeviceChanges { detach, attach } = DeviceChanges::between(&started.devices, &wanted, &broken);
        self.detach_interfaces(folder, Some(running.init)).await?;
        for (name, device) in detach {
            self.detach(folder, name, device, Some(running)).await?;
        }
        for nic in started.nics() {
            outcome = outcome.and(nic::reconnect(&self.kernel, nic).await);
        }
        for (name, device) in attach {
            let attached = self.attach(folder, &started, name, device, running).await;
            // Some faults show only when a volume is given to the container. The disk that it was to replace then returns.
            if attached.is_err()
                && let Some((old_name, old)) = disk::replaced_by(device, &started.devices)
                && (old_name == name || !wanted.contains_key(old_name))
                && let Err(error) = self.attach(folder, &started, old_name, old, running).await
            {
                tracing::warn!(%error, "a replaced disk stays unmounted");
            }
            outcome = outcome.and(attached);
        }
        let has_nat = desired.devices.values().any(|it| matches!(it, Device::Proxy(it) if it.mode == ProxyMode::Nat));
        for nic in desired.nics().filter(|nic| has_nat || hairpin::has_forwards(&self.state, &nic.bridge)) {
            outcome = outcome.and(hairpin::enable(&self.kernel, &nic.host_name).await);
        }
        outcome.and(self.plug_settings(folder, started.ids, running.init).await)
    }

    /// Gives a starting or running container the nodes, the interfaces and the limit of swap that are among its settings.
    pub(super) async fn plug_settings(&self, folder: &Folder, ids: IdRange, init: Process) -> Result<(), HostError> {
        let outcome = self.plug_nodes(folder, ids, init).await.and(self.attach_interfaces(folder, init).await);
        let ContainerSettings { swap_bytes: bytes, recursive_disks, .. } = folder.settings().unwrap_or_default();
        folder.set_recursive_disks(&recursive_disks)?;
        if bytes != folder.swap_bytes() {
            self.cgroups.limit_swap(init.pid, bytes, &format!("limit the swap of the container `{}`", folder.name))?;
            folder.set_swap_bytes(bytes)?;
        }
        outcome
    }

    /// Removes what the devices of a container that has ended have left on the machine.
    pub(super) async fn unplug(&self, folder: &Folder) -> Result<(), HostError> {
        self.guest_sockets.close(folder);
        let devices = folder.started().map(|started| started.devices).unwrap_or_default();
        for (name, device) in devices.iter().filter(|(_, device)| !device.is_of_engine()) {
            self.detach(folder, name, device, None).await?;
        }
        node::remove_all(folder)?;
        self.detach_interfaces(folder, None).await?;
        nic::remove_added(&self.kernel, folder).await?;
        self.set_filters(folder, &[]).await
    }

    /// The devices that are written down and do not work.
    async fn broken(&self, folder: &Folder, started: &DesiredContainer) -> Vec<String> {
        let mut broken = folder.unfinished();
        broken.extend(&folder.recursive_disks() ^ &folder.settings().unwrap_or_default().recursive_disks);
        broken.retain(|name| started.devices.contains_key(name));
        for (name, device) in &started.devices {
            let works = match device {
                Device::Proxy(it) if it.mode == ProxyMode::Nat => nat::is_loaded(&*self.runner, folder, name).await,
                Device::Proxy(_) => proxy::find(folder, name).inspect(|it| self.exit_watch.watch(*it)).is_some(),
                Device::Disk(disk) => !self.is_overdue(folder, (name, disk)).await,
                Device::Nic(_) | Device::Bandwidth(_) => true,
            };
            broken.extend((!works).then(|| name.clone()));
        }
        broken
    }

    async fn attach(
        &self,
        folder: &Folder,
        started: &DesiredContainer,
        name: &str,
        device: &Device,
        Running { init, .. }: Running,
    ) -> Result<(), HostError> {
        let doing = &adding(name, &folder.name);
        self.must_be_its_own(folder, device, doing).await?;
        let _announced = copies::writable_volume(device).map(|volume| copies::announce_writer(folder, volume));
        folder.begin_device(name, device)?;
        let attached = match device {
            Device::Disk(disk) => self.mount(folder, started, (name, disk), init, doing).await,
            Device::Nic(nic) => nic::attach(&self.kernel, folder, nic, init, doing).await,
            Device::Bandwidth(limits) => bandwidth::limit(&*self.runner, &self.kernel, limits, doing).await,
            Device::Proxy(it) if it.mode == ProxyMode::Nat => nat::load(&*self.runner, folder, (name, it), doing).await,
            Device::Proxy(it) => proxy::start(folder, (name, it), init, started.ids, doing).await,
        };
        folder.end_device(name, attached.is_ok()).and(attached)
    }

    /// Refuses an interface of somebody else before it is written down: what is written down is removed one day.
    async fn must_be_its_own(&self, folder: &Folder, device: &Device, doing: &str) -> Result<(), HostError> {
        match device {
            Device::Nic(nic) => self.must_be_free(nic, doing).await,
            Device::Bandwidth(limits)
                if !folder.started().is_some_and(|it| it.nics().any(|nic| *nic == limits.nic)) =>
            {
                Err(HostError::transient(doing, ReasonCode::OutOfOrder, "its interface is not there"))
            }
            Device::Bandwidth(_) | Device::Disk(_) | Device::Proxy(_) => Ok(()),
        }
    }

    async fn detach(
        &self,
        folder: &Folder,
        name: &str,
        device: &Device,
        running: Option<Running>,
    ) -> Result<(), HostError> {
        let doing = &format!("remove the device `{name}` from the container `{}`", folder.name);
        folder.begin_device(name, device)?;
        match (device, running) {
            (Device::Disk(disk), Some(running)) => self.unmount(folder, (name, disk), running.init, doing).await?,
            (Device::Nic(nic), Some(_)) => self.kernel.delete_named(&nic.host_name).await?,
            (Device::Disk(_) | Device::Nic(_), None) => {}
            (Device::Bandwidth(limits), Some(_)) => bandwidth::lift(&*self.runner, &self.kernel, limits).await?,
            (Device::Bandwidth(limits), None) => self.kernel.delete_named(&bandwidth::queue_name(limits)).await?,
            (Device::Proxy(it), _) if it.mode == ProxyMode::Nat => {
                nat::remove(&*self.runner, folder, name, doing).await?
            }
            (Device::Proxy(it), _) => proxy::stop(&self.exit_watch, folder, (name, it)).await?,
        }
        folder.end_device(name, false)
    }
}
