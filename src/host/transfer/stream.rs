//! A volume on its way between members: one line of JSON that says what follows, and a tar archive or the
//! native stream of both pools.

use std::io::Cursor;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::time::timeout;

use super::{BackupFiles, RemoteVolume, StreamFormat, Transfer, VolumeExport, VolumeImport, VolumePart};
use crate::archive::Section;
use crate::{ByteStream, DesiredVolume, Host, HostError, StepContext};
use seedbed_model::{Key, ReasonCode, Revision};

const VOLUME: &str = "volume";
const HEAD_BYTES_MAX: u64 = 1 << 20;
const HEAD_TIME_MAX: Duration = Duration::from_secs(30);

/// The first line.
#[derive(Serialize, Deserialize)]
struct Head {
    sections: Vec<Section>,
    fulfilled: Revision,
    #[serde(default)]
    format: StreamFormat,
}

/// A volume of this machine, for another member. The volume stays.
///
/// # Errors
/// When it is not here, and when a container runs with it.
pub async fn send_volume(host: &Host, volume: &DesiredVolume, part: VolumePart) -> Result<ByteStream, HostError> {
    send_to_member(host, volume, part, StreamFormat::Tar, false).await
}

/// [`send_volume`] for a member that `accepts` a format. With `may_run`, a container may run with the volume.
pub async fn send_to_member(
    host: &Host,
    volume: &DesiredVolume,
    part: VolumePart,
    accepts: StreamFormat,
    may_run: bool,
) -> Result<ByteStream, HostError> {
    let doing = format!("send the volume `{}`", volume.id);
    let Some(observed) = host.volumes.observe(volume).await?.filter(|observed| observed.is_made) else {
        return Err(HostError::permanent(doing, ReasonCode::VolumeMissing, "it is not on this member"));
    };
    let snapshots = observed.snapshots.iter().filter(|_| part == VolumePart::WithSnapshots);
    let snapshots = snapshots.map(|name| Section::snapshot(format!("snapshots/{name}"), name));
    // A snapshot alone becomes a volume without that snapshot, which no native stream does.
    let is_native = accepts == host.volumes.native_format(&volume.id.pool) && !matches!(part, VolumePart::Snapshot(_));
    let format = if is_native { accepts } else { StreamFormat::Tar };
    let sections = snapshots.chain([Section::volume(VOLUME)]).collect();
    let head = Head { sections, fulfilled: observed.fulfilled, format };
    let (sections, must_be_unused) = match part {
        VolumePart::Snapshot(request) => (vec![Section::snapshot(VOLUME, request.to_string())], false),
        VolumePart::Alone | VolumePart::WithSnapshots => (head.sections.clone(), !may_run),
    };
    let export = VolumeExport { sections, must_be_unused, ..VolumeExport::default() };
    let archive = host.volumes.send(volume, export, format).await?;
    let line =
        serde_json::to_string(&head).map_err(|cause| HostError::permanent(doing, ReasonCode::InvalidName, cause))?;
    Ok(Box::pin(Cursor::new(line + "\n").chain(archive)))
}

/// Makes the volume of the object `key` of files that are not in a pool of this machine.
///
/// # Errors
/// When they cannot be had, or not all of them. Nothing is left of the attempt.
pub async fn receive_volume(
    host: &Host,
    (key, volume): (&Key, &DesiredVolume),
    transfer: &Transfer,
    context: &StepContext,
) -> Result<(), HostError> {
    let accepts = host.volumes.native_format(&volume.id.pool);
    let (import, stream) = match transfer {
        Transfer::Move => {
            let own = RemoteVolume { of: key.clone(), uid: volume.uid, part: VolumePart::WithSnapshots };
            from_member(host, &own, accepts).await?
        }
        Transfer::Copy(other) => from_member(host, other, accepts).await?,
        Transfer::Backup { file, sections } => {
            let (archive, size) = BackupFiles::of(host).read(file).await?;
            let fulfilled = Revision(sections.iter().filter(|section| section.snapshot.is_some()).count() as u64);
            let bytes_max = BackupFiles::unpacked_max(size);
            (VolumeImport { sections: sections.clone(), fulfilled, bytes_max }, (StreamFormat::Tar, archive))
        }
    };
    host.volumes.receive(volume, import, stream, context).await
}

async fn from_member(
    host: &Host,
    volume: &RemoteVolume,
    accepts: StreamFormat,
) -> Result<(VolumeImport, (StreamFormat, ByteStream)), HostError> {
    let broken = |cause: String| {
        HostError::transient(format!("get the files of {}", volume.of), ReasonCode::TransferBroken, cause)
    };
    let mut stream = BufReader::new(host.volume_peers.open_accepting(volume, accepts).await?);
    let mut line = String::new();
    let read = timeout(HEAD_TIME_MAX, (&mut stream).take(HEAD_BYTES_MAX).read_line(&mut line)).await;
    read.map_err(|_| broken("the other member is silent".to_owned()))?.map_err(|cause| broken(cause.to_string()))?;
    let Head { sections, fulfilled, format } =
        serde_json::from_str(&line).map_err(|cause| broken(cause.to_string()))?;
    // It is not compressed, and has fitted into a pool before.
    Ok((VolumeImport { sections, fulfilled, bytes_max: u64::MAX }, (format, Box::pin(stream))))
}
