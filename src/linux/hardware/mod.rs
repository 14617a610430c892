//! The hardware of this machine and its load, as the kernel tells them in `/proc` and `/sys`.

mod cards;
mod disks;
mod entry;
mod memory;
pub(crate) mod nodes;
mod processors;
mod system;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::sync::Arc;

use tokio::sync::OnceCell;
use tokio::task::spawn_blocking;

use super::Runner;
use entry::KernelFile;
use seedbed_host::hardware::{Hardware, Resources, SystemLoad, SystemType};
use seedbed_host::{HostError, HostFuture};
use seedbed_model::{DiskSpace, ReasonCode};

/// The hardware of this machine.
pub struct LinuxHardware {
    top: KernelFile,
    runner: Arc<dyn Runner>,
    /// It does not change while the daemon runs.
    system_type: OnceCell<SystemType>,
}

impl LinuxHardware {
    /// The hardware that is described below this directory: `/`.
    pub fn new(top: impl Into<PathBuf>, runner: Arc<dyn Runner>) -> Self {
        Self { top: KernelFile::top(top), runner, system_type: OnceCell::new() }
    }

    /// Reads many small files on a thread that may wait for them.
    async fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&KernelFile) -> T + Send + 'static,
    ) -> Result<T, HostError> {
        const DOING: &str = "read the resources of the machine";
        if !self.top.has("proc/meminfo") {
            return Err(HostError::permanent(DOING, ReasonCode::Missing, "`/proc` is not mounted"));
        }
        let top = self.top.clone();
        spawn_blocking(move || read(&top))
            .await
            .map_err(|cause| HostError::transient(DOING, ReasonCode::Panicked, cause))
    }
}

impl Hardware for LinuxHardware {
    fn resources(&self) -> HostFuture<'_, Resources> {
        Box::pin(async move {
            let system_type = *self.system_type.get_or_init(|| system::system_type(&*self.runner)).await;
            self.read(move |top| Resources {
                cpu: processors::processors(top),
                memory: memory::memory(top),
                gpu: cards::graphics_cards(top),
                network: cards::network_cards(top),
                storage: disks::disks(top),
                system: system::system(top, system_type),
            })
            .await
        })
    }

    fn disk_space(&self, path: PathBuf) -> HostFuture<'_, DiskSpace> {
        Box::pin(async move {
            let doing = format!("measure {}", path.display());
            let measured = self.read(move |_| rustix::fs::statvfs(&path)).await?;
            let stat = measured.map_err(|cause| HostError::transient(doing, ReasonCode::Unreadable, cause))?;
            Ok(DiskSpace { available_bytes: stat.f_bavail * stat.f_frsize, total_bytes: stat.f_blocks * stat.f_frsize })
        })
    }

    fn load(&self) -> HostFuture<'_, SystemLoad> {
        Box::pin(self.read(memory::load))
    }

    fn has_cgroup_v1(&self) -> bool {
        // Under `ip netns exec` nothing is mounted there before the first container starts.
        let is_mounted = self.top.has("sys/fs/cgroup/cgroup.controllers");
        self.top.has("sys/fs/cgroup/systemd")
            || !is_mounted && self.top.text("proc/self/cgroup").contains(":name=systemd:")
    }
}
