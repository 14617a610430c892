//! The functions that take or return the released host.

use std::path::Path;
use std::sync::Arc;

use seedbed_host::released::Host;
use seedbed_host::transfer::{self, Transfer, VolumePart};
use seedbed_host::{
    ByteStream, DesiredVolume, ExpectedImage, HostError, ImageFiles, MemberServices, StepContext, VolumeId,
};
use seedbed_kinds::Local;
use seedbed_kinds::storage_pool::joining;
use seedbed_linux::Runner;
use seedbed_model::{Key, MemberId, MemberName, Object, Spec};

fn current(host: &Host) -> MemberServices {
    host.clone().into()
}

/// This machine, with everything kept below `state_dir`.
pub fn host(state_dir: &Path) -> Host {
    MemberServices::alone(seedbed_linux::host(state_dir)).into()
}

/// This machine with another runner for programs.
pub fn host_with(state_dir: &Path, runner: Arc<dyn Runner>) -> Host {
    MemberServices::alone(seedbed_linux::host_with(state_dir, runner)).into()
}

/// The files of an image, which are fetched from another member unless this machine has them.
pub async fn fetch_image(
    host: &Host,
    expected: &ExpectedImage,
    context: &StepContext,
) -> Result<ImageFiles, HostError> {
    seedbed_host::fetch_image(&current(host), expected, context).await
}

/// Exports a volume for another member, as tar. No container may run with it.
pub async fn send_volume(host: &Host, volume: &DesiredVolume, part: VolumePart) -> Result<ByteStream, HostError> {
    transfer::send_volume(&current(host), volume, part, false).await
}

/// Creates the volume of the object `key` from another member or from a backup.
pub async fn receive_volume(
    host: &Host,
    (key, volume): (&Key, &DesiredVolume),
    transfer: &Transfer,
    context: &StepContext,
) -> Result<(), HostError> {
    transfer::receive_volume(&current(host), key, volume, transfer, context).await
}

/// The volume that a member has created for the root of an instance.
pub async fn written_root(host: &Host, instance: &Object, member: &MemberName) -> Result<Option<VolumeId>, HostError> {
    seedbed_kinds::instance::written_root(&current(host).host, instance, member).await
}

/// What a machine lacks for a pool: see [`joining::lacking`].
pub async fn lacking(host: &Host, pool: &Local<Spec>, taken: &mut Vec<String>) -> Result<Vec<HostError>, HostError> {
    joining::lacking(&current(host).host, pool, taken).await
}

/// Renames the volumes that an earlier member has left in a pool: see [`joining::set_volumes_aside`].
pub async fn set_volumes_aside(host: &Host, pool: &Local<Spec>, id: MemberId) -> Result<(), HostError> {
    joining::set_volumes_aside(&current(host).host, pool, id).await
}

/// The backups of one machine: see [`transfer::BackupFiles`].
pub struct BackupFiles(transfer::BackupFiles);

impl BackupFiles {
    /// The backups of this machine.
    pub fn of(host: &Host) -> Self {
        Self(transfer::BackupFiles::of(&current(host).host))
    }

    /// How large a backup of this size may be when it is unpacked.
    pub fn unpacked_max(size: u64) -> u64 {
        transfer::BackupFiles::unpacked_max(size)
    }

    forward! {
        async fn write(&self, name: &str, bytes: ByteStream) -> Result<(), HostError>;
        async fn read(&self, name: &str) -> Result<(ByteStream, u64), HostError>;
        async fn text_in(&self, name: &str, inner: &'static str) -> Result<String, HostError>;
        fn names(&self) -> Result<Vec<String>, HostError>;
        async fn remove(&self, name: &str) -> Result<(), HostError>;
    }
}
