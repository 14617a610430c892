//! Refuses the move of a volume that a running container has given up, until it is certain that the container cannot write to it.
//! Unmounting a disk closes none of its files, and leaves the mounts that programs have made of it.
//!
//! A program writes to a file that is open already, or opens one by a path. A path starts at a directory or in a mount namespace,
//! and [`search`] reads all of those while the container is frozen. If none leads to the volume, no more files can be opened.
//! The kernel then tells whether any is still open for writing, whoever holds it: [`open_files`].

mod access;
mod open_files;
mod search;

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;

use super::LinuxContainers;
use super::pause::Pause;
use super::record::{self, Folder};
use crate::background::{TaskContext, in_background};
use crate::{Doing as _, volumes};
use access::WriteAccess;
use search::ProcessSearch;
use seedbed_host::{HostError, StepContext, VolumeId, VolumeKind};

/// The time limit for the search of one container. It may be frozen meanwhile, and serve a file system itself.
const SEARCH_MAX: Duration = Duration::from_secs(10);
const DOING: &str = "looking for programs that write to the volume";

impl LinuxContainers {
    /// While the volume has other users, this finds only most writers. The move asks again once they have stopped.
    pub(super) async fn refuse_former_users(&self, volume: &VolumeId) -> Result<(), HostError> {
        let mut others = record::all(&self.state)?;
        others.retain(|it| it.running().is_some() && !it.started().is_some_and(|it| it.has_volume(volume)));
        if volume.kind != VolumeKind::Custom || others.is_empty() {
            return Ok(());
        }
        match self.open_volume(volume).await {
            Err(error) if volumes::is_missing(&error) => return Ok(()),
            opened => opened?,
        }
        let files = volumes::files_of(&self.state, volume)?;
        // Earlier releases have not recorded the disks that they removed, so every container is searched.
        for folder in &others {
            match self.search(folder, &files).await? {
                None | Some(WriteAccess::Unknown(_)) => {}
                Some(access) => return Err(access.refusal(volume, &folder.name)),
            }
        }
        let root = files.metadata().doing("inspect", &files)?;
        others.retain(|folder| folder.removed_sources().contains(&(root.dev(), root.ino())));
        if others.is_empty() || record::users_of(&self.state, volume).next().is_some() {
            return Ok(());
        }
        let mut names = Vec::new();
        for folder in &others {
            let Some(pause) = Pause::begin(&self.state, &folder.name, &self.runner).await? else { continue };
            let found = self.search(folder, &files).await;
            if let Some(access) = pause.end().await.and(found)? {
                return Err(access.refusal(volume, &folder.name));
            }
            names.push(folder.name.as_str());
        }
        if names.is_empty() {
            return Ok(());
        }
        let found = find(Box::new(move |task| open_files::refuse_any(&files, task))).await?;
        found.map_or(Ok(()), |access| Err(access.refusal(volume, &names.join("` or `"))))
    }

    async fn search(&self, folder: &Folder, files: &Path) -> Result<Option<WriteAccess>, HostError> {
        let Some(running) = folder.running() else { return Ok(None) };
        let processes = self.cgroups.processes_in(running.init.pid);
        if processes.is_empty() && running.init.runs() {
            return Ok(Some(WriteAccess::Unknown("its control group lists no process".to_owned())));
        }
        let search = ProcessSearch::new(files, folder.removed_sources()).doing("open", files)?;
        tokio::time::timeout(SEARCH_MAX, find(Box::new(move |_| search.run(&processes)))).await.unwrap_or_else(|_| {
            Ok(Some(WriteAccess::Unknown(format!("reading its processes takes more than {} s", SEARCH_MAX.as_secs()))))
        })
    }
}

type AccessCheck = Box<dyn FnOnce(&TaskContext) -> Result<(), WriteAccess> + Send>;

async fn find(check: AccessCheck) -> Result<Option<WriteAccess>, HostError> {
    in_background(&StepContext::detached(), DOING, move |task| Ok(check(task).err())).await
}

#[cfg(test)]
mod tests;
