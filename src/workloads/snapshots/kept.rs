//! Keeps the snapshots that a recovery has forgotten. A member removes every snapshot that it sees and that the database
//! does not list, so it does not get to see these. They go with their volume.

use std::sync::Arc;

use seedbed_host::transfer::{StreamFormat, VolumeExport, VolumeImport};
use seedbed_host::{
    ByteStream, DesiredVolume, HostError, HostFuture, ObservedVolume, StepContext, VolumeAbilities, VolumeId,
    VolumeStep, Volumes,
};
use seedbed_model::{ReasonCode, Revision};
use seedbed_service::Replica;
use seedbed_service::objects::lost_revisions::LostRevisions;

/// The volumes of a host without the forgotten snapshots.
pub struct KeptSnapshots {
    /// The volumes as they are.
    pub volumes: Arc<dyn Volumes>,
    /// The replica, which knows the lost revisions.
    pub replica: Arc<Replica>,
}

impl KeptSnapshots {
    fn lost(&self) -> Result<LostRevisions, HostError> {
        let lost = LostRevisions::read(&self.replica.store());
        lost.map_err(|cause| HostError::transient("list the snapshots", ReasonCode::Unreadable, cause))
    }
}

impl Volumes for KeptSnapshots {
    fn observe<'a>(&'a self, volume: &'a DesiredVolume) -> HostFuture<'a, Option<ObservedVolume>> {
        Box::pin(async move {
            let mut seen = self.volumes.observe(volume).await?;
            if let Some(seen) = seen.as_mut().filter(|seen| !seen.snapshots.is_empty()) {
                let lost = self.lost()?;
                seen.snapshots
                    .retain(|name| !name.parse::<u64>().is_ok_and(|request| lost.contains(Revision(request))));
            }
            Ok(seen)
        })
    }

    fn abilities<'a>(&'a self, pool: &'a str) -> HostFuture<'a, VolumeAbilities> {
        self.volumes.abilities(pool)
    }

    fn list<'a>(&'a self, pool: &'a str) -> HostFuture<'a, Vec<VolumeId>> {
        self.volumes.list(pool)
    }

    fn act<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        step: &'a VolumeStep,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        self.volumes.act(volume, step, context)
    }

    fn wait_until_idle<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, ()> {
        self.volumes.wait_until_idle(volume)
    }

    fn export<'a>(&'a self, volume: &'a DesiredVolume, export: VolumeExport) -> HostFuture<'a, ByteStream> {
        self.volumes.export(volume, export)
    }

    fn import<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        import: VolumeImport,
        archive: ByteStream,
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        self.volumes.import(volume, import, archive, context)
    }

    fn native_format(&self, pool: &str) -> StreamFormat {
        self.volumes.native_format(pool)
    }

    fn send<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        export: VolumeExport,
        format: StreamFormat,
    ) -> HostFuture<'a, ByteStream> {
        self.volumes.send(volume, export, format)
    }

    fn receive<'a>(
        &'a self,
        volume: &'a DesiredVolume,
        import: VolumeImport,
        stream: (StreamFormat, ByteStream),
        context: &'a StepContext,
    ) -> HostFuture<'a, ()> {
        self.volumes.receive(volume, import, stream, context)
    }

    fn usage<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> {
        self.volumes.usage(volume)
    }

    fn measure<'a>(&'a self, volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> {
        self.volumes.measure(volume)
    }
}
