//! Freezes every container that can write to a volume, while its files are copied one by one.
//! A container that gets the volume meanwhile is not held up: the copy fails instead.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::containers::lingering_users;
use crate::containers::pause::Pause;
use crate::containers::record::{self, Folder};
use crate::volumes::{Paused, files_of};
use crate::{Doing as _, Runner};
use seedbed_host::{Device, DiskSource, HostError, HostFuture, VolumeId};
use seedbed_model::ReasonCode;

/// The writers of one volume, which stay frozen until this is ended or dropped.
pub struct PausedWriters {
    state: PathBuf,
    volume: VolumeId,
    /// The users at the beginning.
    users: Vec<VolumeUser>,
    pauses: Vec<Box<dyn Paused>>,
}

/// A container, running or not, that has had the volume since its last start.
struct VolumeUser {
    folder: Folder,
    /// Differs between any two of its starts.
    start: String,
    access: UserAccess,
    is_paused: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum UserAccess {
    /// All of its disks with the volume were read-only.
    Reads,
    /// It runs with the volume as its root, or on a writable disk.
    Writes,
    /// It has stopped, or given up its writable disk.
    Wrote,
}

impl PausedWriters {
    /// Freezes the writers of an open volume.
    pub async fn begin(
        state: &Path,
        volume: &VolumeId,
        runner: &Arc<dyn Runner>,
    ) -> Result<Box<dyn Paused>, HostError> {
        let (mut users, mut pauses) = (users_of(state, volume)?, Vec::new());
        for user in users.iter_mut().filter(|user| user.access != UserAccess::Reads) {
            let Some(pause) = Pause::begin(state, &user.folder.name, runner).await? else { continue };
            user.is_paused = user.access == UserAccess::Writes
                || lingering_users::may_write(&user.folder, &files_of(state, volume)?).await?;
            if user.is_paused {
                pauses.push(pause);
            } else {
                pause.end().await?;
            }
        }
        Ok(Box::new(Self { state: state.to_owned(), volume: volume.clone(), users, pauses }))
    }

    fn refuse_new_writer(&self) -> Result<(), HostError> {
        for now in users_of(&self.state, &self.volume)? {
            let earlier = self.users.iter().find(|it| it.folder.name == now.folder.name && it.start == now.start);
            let may_have_written = match now.access {
                UserAccess::Reads => false,
                UserAccess::Writes => !earlier.is_some_and(|it| it.is_paused),
                UserAccess::Wrote => earlier.is_none(),
            };
            if may_have_written {
                let doing = format!("copy the volume `{}` as it is at one moment", self.volume);
                let cause = format!("the container `{}` has begun to use it meanwhile", now.folder.name);
                return Err(HostError::transient(doing, ReasonCode::SourceRuns, cause));
            }
        }
        Ok(())
    }
}

impl Paused for PausedWriters {
    fn end(self: Box<Self>) -> HostFuture<'static, ()> {
        Box::pin(async move {
            let mut ended = self.refuse_new_writer();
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

fn users_of(state: &Path, volume: &VolumeId) -> Result<Vec<VolumeUser>, HostError> {
    let (files, mut users) = (files_of(state, volume)?, Vec::new());
    let top = files.metadata().doing("inspect", &files)?;
    for folder in record::all(state)? {
        // It is read first, so that a start during this function counts as a later one.
        let start = folder.start_record();
        if let Some(access) = access_of(&folder, volume, (top.dev(), top.ino())) {
            users.push(VolumeUser { folder, start, access, is_paused: false });
        }
    }
    Ok(users)
}

/// `source` is the device and inode of the volume's files.
fn access_of(folder: &Folder, volume: &VolumeId, source: (u64, u64)) -> Option<UserAccess> {
    let started = folder.started()?;
    let (mut is_writable, mut read_only_disks) = (started.root == *volume, 0);
    for device in started.devices.values() {
        if let Device::Disk(disk) = device
            && matches!(&disk.source, DiskSource::Volume(id) if id == volume)
        {
            is_writable |= !disk.read_only;
            read_only_disks += usize::from(disk.read_only);
        }
    }
    if is_writable && folder.running().is_some() {
        Some(UserAccess::Writes)
    } else if is_writable || folder.sources_since_start().iter().filter(|it| **it == source).count() > read_only_disks {
        Some(UserAccess::Wrote)
    } else {
        (read_only_disks > 0).then_some(UserAccess::Reads)
    }
}
