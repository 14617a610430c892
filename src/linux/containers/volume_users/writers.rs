//! Freezes every container that can write to a volume, while its files are copied one by one.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;

use super::copies::{VolumeCopy, writable_volumes};
use crate::containers::lingering_users;
use crate::containers::pause::Pause;
use crate::containers::record::{self, Folder};
use crate::volumes::{Paused, files_of};
use crate::{Doing as _, Runner};
use seedbed_host::{DesiredContainer, Device, DiskSource, HostError, HostFuture, VolumeId};
use seedbed_model::ReasonCode;

/// The writers of one volume, which stay frozen until this is ended or dropped.
pub struct PausedWriters {
    copy: Arc<VolumeCopy>,
    pauses: Vec<Box<dyn Paused>>,
}

impl PausedWriters {
    /// Freezes the writers of an open volume.
    pub async fn begin(
        state: &Path,
        volume: &VolumeId,
        runner: &Arc<dyn Runner>,
    ) -> Result<Box<dyn Paused>, HostError> {
        let (copy, mut pauses) = (VolumeCopy::begin(&record::home(state), volume).await, Vec::new());
        let files = files_of(state, volume)?;
        let top = files.metadata().doing("inspect", &files)?;
        for folder in record::all(state)? {
            let Some(started) = folder.running().and_then(|_| folder.started()) else { continue };
            let writes = writable_volumes(&started).contains(&volume);
            if !writes && !has_given_up(&folder, &started, volume, (top.dev(), top.ino())) {
                continue;
            }
            let Some(pause) = Pause::begin(state, &folder.name, runner).await? else { continue };
            if writes || lingering_users::may_write(&folder, &files).await? {
                pauses.push(pause);
            } else {
                pause.end().await?;
            }
        }
        Ok(Box::new(Self { copy, pauses }))
    }
}

impl Paused for PausedWriters {
    fn end(self: Box<Self>) -> HostFuture<'static, ()> {
        Box::pin(async move {
            let mut ended = self.copy.new_writer().map_or(Ok(()), |name| {
                let doing = format!("copy the volume `{}` as it is at one moment", self.copy.volume);
                let cause = format!("the container `{name}` has begun to use it meanwhile");
                Err(HostError::transient(doing, ReasonCode::SourceRuns, cause)
                    .hinting("stop it if it keeps restarting"))
            });
            for pause in self.pauses {
                ended = pause.end().await.and(ended);
            }
            ended
        })
    }

    fn has_frozen(&self) -> bool {
        !self.pauses.is_empty()
    }
}

/// Whether a container has had more disks with a volume since its start than it has now. `source` identifies the volume's files.
fn has_given_up(folder: &Folder, started: &DesiredContainer, volume: &VolumeId, source: (u64, u64)) -> bool {
    let shows_it =
        |device: &&Device| matches!(device, Device::Disk(disk) if disk.source == DiskSource::Volume(volume.clone()));
    folder.sources_since_start().iter().filter(|it| **it == source).count()
        > started.devices.values().filter(shows_it).count()
}
