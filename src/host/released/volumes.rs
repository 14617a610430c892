//! The frozen traits of volumes. They export and import tar archives only.

use std::future::ready;
use std::sync::Arc;

use super::frozen_trait::{Adapted, Shared};
use crate::transfer::{ExportMode, RemoteVolume, VolumeExport, VolumeImport};
use crate::{
    ByteStream, DesiredVolume, HostError, HostFuture, ObservedVolume, Overwrite, StepContext, VolumeAbilities,
    VolumeId, VolumeStep,
};
use seedbed_model::ReasonCode;

frozen_trait! {
    /// The volumes of one machine.
    Volumes = crate::Volumes;
    unchanged {
        /// What a pool can do with volumes.
        fn abilities(pool: &'a str) -> HostFuture<'a, VolumeAbilities>;
        /// Every volume of a pool.
        fn list(pool: &'a str) -> HostFuture<'a, Vec<VolumeId>>;
        /// The state of a volume; `None` when nothing of this name exists.
        fn observe(volume: &'a DesiredVolume) -> HostFuture<'a, Option<ObservedVolume>>;
        /// Does one step, which may be repeated after a crash.
        fn act(volume: &'a DesiredVolume, step: &'a VolumeStep, context: &'a StepContext) -> HostFuture<'a, ()>;
        /// Creates the volume from a tar archive, unless it exists.
        fn import(volume: &'a DesiredVolume, import: VolumeImport, archive: ByteStream, context: &'a StepContext) -> HostFuture<'a, ()>;
        /// Waits until no step or export uses a volume. The default does not wait.
        fn wait_until_idle(volume: &'a VolumeId) -> HostFuture<'a, ()> = Box::pin(ready(Ok(())));
        /// The bytes in a volume; `None` when its pool does not count them.
        fn usage(volume: &'a VolumeId) -> HostFuture<'a, Option<u64>>;
        /// Like `usage`, which is the default, but may add up the files.
        fn measure(volume: &'a VolumeId) -> HostFuture<'a, Option<u64>> = this.usage(volume);
    }
    changed(this) {
        /// The volume as a tar archive. An incomplete stream ends with an error.
        fn export(volume: &'a DesiredVolume, export: VolumeExport) -> HostFuture<'a, ByteStream>
            => this.export(volume, export, ExportMode::Live);
    }
    adapted {
        fn export<'a>(&'a self, volume: &'a DesiredVolume, export: VolumeExport, _: ExportMode) -> HostFuture<'a, ByteStream> {
            self.0.export(volume, export)
        }

        fn overwrite<'a>(&'a self, _: &'a DesiredVolume, _: &'a Overwrite, _: &'a StepContext) -> HostFuture<'a, ()> {
            let error = HostError::permanent("keep the files of a volume", ReasonCode::Unsupported, "this host cannot");
            Box::pin(ready(Err(error)))
        }
    }
}

frozen_trait! {
    /// The volumes of other members.
    VolumePeers = crate::transfer::VolumePeers;
    unchanged {
        /// The output of `send_volume` on a member that has the volume.
        fn open(volume: &'a RemoteVolume) -> HostFuture<'a, ByteStream>;
    }
    changed(this) {}
    adapted {}
}
