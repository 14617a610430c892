//! The volumes that an instance waits for, because their files are on their way.

use crate::backups::BackupRestore;
use crate::custom_volume::VolumeName;
use crate::data::KeptRestore;
use crate::instance::expand::expand;
use crate::instance::{InstanceSpec, volumes};
use crate::registry::{ContentInput, Local};
use seedbed_host::{DesiredVolume, Host, HostError};
use seedbed_model::{ReasonCode, suggest};

/// Fails while the volume of an optional disk is being renamed or moved. The host would leave that disk out.
pub fn await_arriving_volumes(local: &Local<InstanceSpec>, doing: &str) -> Result<(), HostError> {
    let Some(key) = volumes::arriving(&expand(&local.spec, &local.inputs), &local.inputs) else { return Ok(()) };
    let cause = format!("{key} does not have its files yet; see: {}", suggest!("status {}", key));
    Err(HostError::transient(doing, ReasonCode::AwaitsOthers, cause))
}

/// Fails while a volume of the instance is being restored: the files of one backup belong together.
pub async fn await_restored_volumes(host: &Host, local: &Local<InstanceSpec>) -> Result<(), HostError> {
    for ContentInput { key, content } in local.inputs.iter() {
        let of_backup = content.as_ref().and_then(|it| Some(BackupRestore::of(&it.spec)?.request));
        let of_kept = content.as_ref().and_then(|it| Some(KeptRestore::of(&it.spec)?.request().unwrap_or_default()));
        let Some((request, name)) = of_backup.max(of_kept).zip(VolumeName::of(key)) else { continue };
        // Only the mark matters here, not whose the volume is.
        let volume = DesiredVolume { id: name.id(&key.project), uid: local.uid, size: None };
        if !host.volumes.observe(&volume).await?.is_some_and(|volume| volume.is_made && volume.fulfilled >= request) {
            return Err(HostError::transient(
                "start it",
                ReasonCode::AwaitsOthers,
                format!("{key} is not restored yet"),
            ));
        }
    }
    Ok(())
}
