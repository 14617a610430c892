//! The traits of a host around a fake one: every call gives way before and after, and fails as the weather says.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::mpsc::UnboundedReceiver;

use seedbed_host::transfer::{ExportMode, VolumeExport, VolumeImport};
use seedbed_host::{
    BridgeMedium, BridgePart, BridgeStep, ByteSink, ByteStream, ContainerEntry, ContainerLog, ContainerState,
    ContainerStep, ContainerUsage, Containers, DesiredBridge, DesiredContainer, DesiredPool, DesiredVolume,
    Disturbance, DriverState, Engine, ExecRequest, Execution, FoundFile, GuestSocket, Host, HostError, HostFuture,
    HostNetwork, Lease, Link, NewFile, ObservedBridge, ObservedContainer, ObservedPool, ObservedVolume, Overwrite,
    PoolMedium, PoolStep, PoolUsage, Power, RejectedSetting, Reservation, ServiceState, Stability, StepContext,
    Storage, TerminalSize, VolumeAbilities, VolumeId, VolumeStep, Volumes,
};

use crate::machine::{Acts, Weather, breathe};

/// The same machine, slow and fallible. A host that covets shows what belongs to others as free.
pub fn host(inner: &Host, weather: &Weather, covets: bool) -> Host {
    let storage = SlowStorage { inner: Arc::clone(&inner.storage), weather: weather.clone(), covets };
    let network = SlowNetwork { inner: Arc::clone(&inner.network), weather: weather.clone(), covets };
    let volumes = SlowVolumes { inner: Arc::clone(&inner.volumes), weather: weather.clone() };
    let containers = SlowContainers { inner: Arc::clone(&inner.containers), weather: weather.clone() };
    Host {
        storage: Arc::new(storage),
        network: Arc::new(network),
        volumes: Arc::new(volumes),
        containers: Arc::new(containers),
        ..inner.clone()
    }
}

struct SlowStorage {
    inner: Arc<dyn Storage>,
    weather: Weather,
    covets: bool,
}

impl Storage for SlowStorage {
    fn drivers(&self) -> HostFuture<'_, Vec<DriverState>> {
        self.inner.drivers()
    }

    fn observe<'a>(&'a self, pool: &'a DesiredPool) -> HostFuture<'a, Option<ObservedPool>> {
        Box::pin(async move {
            breathe().await;
            self.weather.check(&format!("look at pool `{}`", pool.name), Acts::No)?;
            let mut seen = self.inner.observe(pool).await?;
            let foreign = |seen: &&mut ObservedPool| matches!(seen.medium, PoolMedium::Foreign { .. });
            if let Some(seen) = seen.as_mut().filter(foreign).filter(|_| self.covets) {
                seen.medium = PoolMedium::Unmade;
            }
            Ok(seen)
        })
    }

    fn act<'a>(&'a self, pool: &'a DesiredPool, step: &'a PoolStep) -> HostFuture<'a, ()> {
        Box::pin(async move {
            breathe().await;
            self.weather.check(&format!("{step}: pool `{}`", pool.name), Acts::Yes)?;
            self.inner.act(pool, step).await?;
            breathe().await;
            Ok(())
        })
    }

    fn judge<'a>(&'a self, pool: &'a DesiredPool) -> HostFuture<'a, ()> {
        self.inner.judge(pool)
    }

    fn usage<'a>(&'a self, pool: &'a DesiredPool) -> HostFuture<'a, PoolUsage> {
        self.inner.usage(pool)
    }

    fn disturbed(&self) -> Disturbance<'_> {
        self.inner.disturbed()
    }
}

struct SlowNetwork {
    inner: Arc<dyn HostNetwork>,
    weather: Weather,
    covets: bool,
}

impl HostNetwork for SlowNetwork {
    fn observe<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<ObservedBridge>> {
        Box::pin(async move {
            breathe().await;
            self.weather.check(&format!("look at bridge `{}`", bridge.name), Acts::No)?;
            let mut seen = self.inner.observe(bridge).await?;
            let foreign = |seen: &&mut ObservedBridge| matches!(seen.medium, BridgeMedium::Foreign { .. });
            if let Some(seen) = seen.as_mut().filter(foreign).filter(|_| self.covets) {
                seen.medium = BridgeMedium::Absent;
            }
            Ok(seen)
        })
    }

    fn act<'a>(&'a self, bridge: &'a DesiredBridge, step: &'a BridgeStep) -> HostFuture<'a, ()> {
        Box::pin(async move {
            breathe().await;
            self.weather.check(&format!("{step}: bridge `{}`", bridge.name), Acts::Yes)?;
            self.inner.act(bridge, step).await?;
            breathe().await;
            Ok(())
        })
    }

    fn judge<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<RejectedSetting>> {
        self.inner.judge(bridge)
    }

    fn attachable<'a>(&'a self, bridge: &'a DesiredBridge, port: &'a str) -> HostFuture<'a, ()> {
        self.inner.attachable(bridge, port)
    }

    fn links(&self) -> HostFuture<'_, Vec<Link>> {
        self.inner.links()
    }

    fn link<'a>(&'a self, name: &'a str) -> HostFuture<'a, Option<Link>> {
        self.inner.link(name)
    }

    fn leases<'a>(&'a self, bridge: &'a str) -> HostFuture<'a, Vec<Lease>> {
        self.inner.leases(bridge)
    }

    fn blocked_by_firewall<'a>(&'a self, bridge: &'a DesiredBridge) -> HostFuture<'a, Option<String>> {
        self.inner.blocked_by_firewall(bridge)
    }

    fn has_part<'a>(&'a self, bridge: &'a str, part: &'a BridgePart) -> HostFuture<'a, bool> {
        self.inner.has_part(bridge, part)
    }

    fn set_part<'a>(&'a self, bridge: &'a str, part: &'a BridgePart) -> HostFuture<'a, ()> {
        self.inner.set_part(bridge, part)
    }

    fn disturbed(&self) -> Disturbance<'_> {
        self.inner.disturbed()
    }

    fn reserved<'a>(&'a self, container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ServiceState> {
        self.inner.reserved(container, wanted)
    }

    fn reserve<'a>(&'a self, container: &'a str, wanted: &'a [Reservation]) -> HostFuture<'a, ()> {
        Box::pin(async move {
            breathe().await;
            self.weather.check(&format!("reserve addresses for `{container}`"), Acts::Yes)?;
            self.inner.reserve(container, wanted).await
        })
    }
}

struct SlowVolumes {
    inner: Arc<dyn Volumes>,
    weather: Weather,
}

impl Volumes for SlowVolumes {
    fn abilities<'a>(&'a self, pool: &'a str) -> HostFuture<'a, VolumeAbilities> {
        self.inner.abilities(pool)
    }

    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>> {
        self.inner.list(pool)
    }

    fn observe<'a>(&'a self, volume: &'a DesiredVolume) -> HostFuture<'a, Option<ObservedVolume>> {
        Box::pin(async move {
            breathe().await;
            self.weather.check(&format!("look at volume `{}`", volume.id), Acts::No)?;
            self.inner.observe(volume).await
        })
    }

    fn act<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        step: &'a VolumeStep,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        Box::pin(async move {
            breathe().await;
            self.weather.check(&format!("{step}: volume `{}`", volume.id), Acts::Yes)?;
            self.inner.act(volume, step, context).await?;
            breathe().await;
            Ok(())
        })
    }

    fn export<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        export: VolumeExport,
        mode: ExportMode,
    ) -> HostFuture<'a, ByteStream> {
        self.inner.export(volume, export, mode)
    }

    fn import<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        import: VolumeImport,
        archive: ByteStream,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        self.inner.import(volume, import, archive, context)
    }

    fn usage<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> {
        self.inner.usage(volume)
    }

    fn measure<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> {
        self.inner.measure(volume)
    }

    fn wait_until_idle<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, ()> {
        self.inner.wait_until_idle(volume)
    }

    fn overwrite<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        overwrite: &'a Overwrite,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        self.inner.overwrite(volume, overwrite, context)
    }

    fn label(&self, volume: &VolumeId) -> Option<String> {
        self.inner.label(volume)
    }

    fn set_label(&self, volume: &VolumeId, data: &str) -> Result<(), HostError> {
        self.inner.set_label(volume, data)
    }
}

struct SlowContainers {
    inner: Arc<dyn Containers>,
    weather: Weather,
}

impl Containers for SlowContainers {
    fn engine(&self) -> HostFuture<'_, Engine> {
        self.inner.engine()
    }

    fn list(&self) -> HostFuture<'_, Vec<ContainerEntry>> {
        self.inner.list()
    }

    fn observe<'a>(&'a self, container: &'a DesiredContainer) -> HostFuture<'a, Option<ObservedContainer>> {
        Box::pin(async move {
            breathe().await;
            self.weather.check(&format!("look at container `{}`", container.name), Acts::No)?;
            self.inner.observe(container).await
        })
    }

    fn act<'a>(&'a self, container: &'a DesiredContainer, step: &'a ContainerStep) -> HostFuture<'a, ()> {
        Box::pin(async move {
            breathe().await;
            self.weather.check(&format!("{step}: container `{}`", container.name), Acts::Yes)?;
            self.inner.act(container, step).await?;
            breathe().await;
            Ok(())
        })
    }

    fn state<'a>(&'a self, name: &'a str) -> HostFuture<'a, ContainerState> {
        self.inner.state(name)
    }

    fn exec<'a>(&'a self, name: &'a str, program: &'a ExecRequest) -> HostFuture<'a, Execution> {
        self.inner.exec(name, program)
    }

    fn console<'a>(&'a self, name: &'a str, size: TerminalSize) -> HostFuture<'a, Execution> {
        self.inner.console(name, size)
    }

    fn log<'a>(&'a self, name: &'a str, log: ContainerLog) -> HostFuture<'a, Vec<u8>> {
        self.inner.log(name, log)
    }

    fn clear_log<'a>(&'a self, name: &'a str, log: ContainerLog) -> HostFuture<'a, ()> {
        self.inner.clear_log(name, log)
    }

    fn read_file<'a>(&'a self, name: &'a str, path: &'a str) -> HostFuture<'a, FoundFile> {
        self.inner.read_file(name, path)
    }

    fn write_file<'a>(&'a self, name: &'a str, path: &'a str, file: NewFile) -> HostFuture<'a, ()> {
        self.inner.write_file(name, path, file)
    }

    fn delete_file<'a>(&'a self, name: &'a str, path: &'a str) -> HostFuture<'a, ()> {
        self.inner.delete_file(name, path)
    }

    fn power_of<'a>(&'a self, name: &'a str) -> HostFuture<'a, Power> {
        self.inner.power_of(name)
    }

    fn is_paused(&self, name: &str) -> bool {
        self.inner.is_paused(name)
    }

    fn connect<'a>(&'a self, name: &'a str, port: u16) -> HostFuture<'a, (ByteStream, ByteSink)> {
        self.inner.connect(name, port)
    }

    fn has_sftp(&self) -> bool {
        self.inner.has_sftp()
    }

    fn serve_sftp<'a>(&'a self, name: &'a str, requests: ByteStream, replies: ByteSink) -> HostFuture<'a, ()> {
        self.inner.serve_sftp(name, requests, replies)
    }

    fn usage<'a>(&'a self, name: &'a str) -> HostFuture<'a, Option<ContainerUsage>> {
        self.inner.usage(name)
    }

    fn disturbed(&self) -> Disturbance<'_> {
        self.inner.disturbed()
    }

    fn configured(&self, name: &str) -> Option<DesiredContainer> {
        self.inner.configured(name)
    }

    fn shutdown_timeout(&self, name: &str) -> Duration {
        self.inner.shutdown_timeout(name)
    }

    fn has_taken(&self, interface: &str) -> bool {
        self.inner.has_taken(interface)
    }

    fn users_of(&self, volume: &VolumeId) -> Vec<String> {
        self.inner.users_of(volume)
    }

    fn guest_sockets(&self) -> Option<UnboundedReceiver<GuestSocket>> {
        self.inner.guest_sockets()
    }

    fn has_booted(&self) -> bool {
        self.inner.has_booted()
    }

    fn finish_boot(&self) {
        self.inner.finish_boot()
    }

    fn stability(&self, name: &str) -> Stability {
        self.inner.stability(name)
    }
}
