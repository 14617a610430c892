//! A volume on its way between members: one line of JSON that says what follows, and a tar archive.

use std::io::Cursor;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::time::timeout;

use super::{BackupFiles, ExportMode, RemoteVolume, Transfer, VolumeExport, VolumeImport, VolumePart, VolumePeers};
use crate::archive::Section;
use crate::{ByteStream, DesiredVolume, HostError, MemberServices, StepContext};
use seedbed_model::{Key, ReasonCode, Revision, decode};

const VOLUME: &str = "volume";
const HEAD_BYTES_MAX: u64 = 1 << 20;
const HEAD_TIME_MAX: Duration = Duration::from_secs(30);

/// The first line.
#[derive(Serialize, Deserialize)]
struct Head {
    sections: Vec<Section>,
    fulfilled: Revision,
}

impl VolumeExport {
    /// Whether it has the layout of [`send_volume`], which no archive for a user has.
    pub fn is_for_member(&self) -> bool {
        self.sections.iter().any(|it| it.prefix.as_os_str() == VOLUME)
    }
}

/// Exports a volume for another member. The volume stays.
///
/// # Errors
/// When the volume is missing, and when a container runs with it, unless that `may_run`.
pub async fn send_volume(
    member: &MemberServices,
    volume: &DesiredVolume,
    part: VolumePart,

    may_run: bool,
) -> Result<ByteStream, HostError> {
    let (host, doing) = (&member.host, format!("send the volume `{}`", volume.id));
    let Some(observed) = member.observe_volume(volume).await?.filter(|observed| observed.is_made) else {
        return Err(HostError::permanent(doing, ReasonCode::VolumeMissing, "it is not on this member"));
    };
    let snapshots = observed.snapshots.iter().filter(|_| part == VolumePart::WithSnapshots);
    let snapshots = snapshots.map(|name| Section::snapshot(format!("snapshots/{name}"), name));
    let sections = snapshots.chain([Section::volume(VOLUME)]).collect();
    let head = Head { sections, fulfilled: observed.fulfilled };
    let (sections, must_be_unused) = match part {
        VolumePart::Snapshot(request) => (vec![Section::snapshot(VOLUME, request.to_string())], false),
        VolumePart::Alone | VolumePart::WithSnapshots => (head.sections.clone(), !may_run),
    };
    let export = VolumeExport { sections, must_be_unused, ..VolumeExport::default() };
    let archive = host.volumes.export(volume, export, ExportMode::Consistent).await?;
    let line =
        serde_json::to_string(&head).map_err(|cause| HostError::permanent(doing, ReasonCode::InvalidName, cause))?;
    Ok(Box::pin(Cursor::new(line + "\n").chain(archive)))
}

/// Creates the volume of the object `key` from another member or from a backup.
///
/// # Errors
/// When the files cannot be read completely. Nothing is left of the attempt.
pub async fn receive_volume(
    MemberServices { host, cluster }: &MemberServices,
    key: &Key,
    volume: &DesiredVolume,
    transfer: &Transfer,
    context: &StepContext,
) -> Result<(), HostError> {
    if cluster.replication.move_in(host, (key, transfer), volume, context).await? {
        return Ok(());
    }
    let from_member = |volume| from_member(cluster.volume_peers.as_ref(), volume);
    let (import, stream) = match transfer {
        Transfer::Move => {
            from_member(RemoteVolume { of: key.clone(), uid: volume.uid, part: VolumePart::WithSnapshots }).await?
        }
        Transfer::Copy(other) => from_member(other.clone()).await?,
        Transfer::Backup { file, sections } => {
            let (archive, size) = BackupFiles::of(host).read(file).await?;
            let fulfilled = Revision(sections.iter().filter(|section| section.snapshot.is_some()).count() as u64);
            let bytes_max = BackupFiles::unpacked_max(size);
            (VolumeImport { sections: sections.clone(), fulfilled, bytes_max }, archive)
        }
    };
    host.volumes.import(volume, import, stream, context).await
}

async fn from_member(peers: &dyn VolumePeers, volume: RemoteVolume) -> Result<(VolumeImport, ByteStream), HostError> {
    let doing = format!("get the files of {}", volume.of);
    let broken = |cause: String| HostError::transient(&doing, ReasonCode::TransferBroken, cause);
    let mut stream = BufReader::new(peers.open(&volume).await?);
    let mut line = String::new();
    let read = timeout(HEAD_TIME_MAX, (&mut stream).take(HEAD_BYTES_MAX).read_line(&mut line)).await;
    read.map_err(|_| broken("the other member is silent".to_owned()))?.map_err(|cause| broken(cause.to_string()))?;
    let Head { sections, fulfilled } = decode::text(&line).map_err(|cause| broken(cause.to_string()))?;
    // The stream is not compressed, and has fitted into a pool before.
    Ok((VolumeImport { sections, fulfilled, bytes_max: u64::MAX }, Box::pin(stream)))
}
