//! Refuses to replace a volume by its copy while a running container that has given it up may still write to it.
//! Unmounting a disk closes none of its files, and leaves the mounts that programs have made of it.
//!
//! A program writes to a file that is open already, or opens one by a path. A path starts at a descriptor, at a directory or in a
//! mount namespace, and [`search`] reads all of those while the container is frozen. If none leads to the volume, no more files
//! can be opened. The kernel then tells whether any is still open for writing, whoever holds it: [`open_files`].

mod access;
mod open_files;
mod search;

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use super::cgroups::Cgroups;
use super::pause::Pause;
use super::record::{self, Folder};
use crate::background::{TaskContext, in_background};
use crate::{Doing as _, Runner, volumes};
use access::WriteAccess;
use search::ProcessSearch;
use seedbed_host::{HostError, StepContext, VolumeId, VolumeKind};

/// The time limit for the search of one container. It may be frozen meanwhile, and serve a file system itself.
const SEARCH_MAX: Duration = Duration::from_secs(10);
const DOING: &str = "looking for programs that write to the volume";

/// While the volume has other users, this finds only most writers. Ask again once they have stopped. The volume must be open.
pub async fn refuse(state: &Path, runner: &Arc<dyn Runner>, volume: &VolumeId, doing: &str) -> Result<(), HostError> {
    let mut others = record::all(state)?;
    others.retain(|it| it.running().is_some() && !it.started().is_some_and(|it| it.has_volume(volume)));
    if volume.kind != VolumeKind::Custom || others.is_empty() {
        return Ok(());
    }
    let files = volumes::files_of(state, volume)?;
    // Every container is searched, because one can also reach the volume by a path of the host.
    for folder in &others {
        match search(folder, &files).await? {
            Ok(_) | Err(WriteAccess::Unknown(_)) => {}
            Err(access) => return Err(access.refusal(doing, &folder.name)),
        }
    }
    let root = files.metadata().doing("inspect", &files)?;
    others.retain(|folder| folder.sources_since_start().contains(&(root.dev(), root.ino())));
    if others.is_empty() || record::users_of(state, volume).next().is_some() {
        return Ok(());
    }
    let (mut names, mut held) = (Vec::new(), Vec::new());
    for folder in &others {
        let Some(pause) = Pause::begin(state, &folder.name, runner).await? else { continue };
        let found = search(folder, &files).await;
        held.append(&mut pause.end().await.and(found)?.map_err(|access| access.refusal(doing, &folder.name))?);
        names.push(folder.name.as_str());
    }
    if names.is_empty() {
        return Ok(());
    }
    let found = find(Box::new(move |task| open_files::refuse_any(&files, &held, task).map(|()| held))).await?;
    found.map(drop).map_err(|access| access.refusal(doing, &names.join("` or `")))
}

/// Whether a frozen container that has given up the volume with these `files` may still write to it.
pub async fn may_write(folder: &Folder, files: &Path) -> Result<bool, HostError> {
    Ok(!search(folder, files).await?.is_ok_and(|held| held.is_empty()))
}

async fn search(folder: &Folder, files: &Path) -> Result<SearchOutcome, HostError> {
    let Some(running) = folder.running() else { return Ok(Ok(Vec::new())) };
    let mut processes = Cgroups::new(Path::new("/")).processes_in(running.init.pid);
    if processes.is_empty() && running.init.runs() {
        return Ok(Err(WriteAccess::Unknown("its control group lists no process".to_owned())));
    }
    // A mount is reported with the first process that sees it.
    if let Some(init) = processes.iter().position(|pid| *pid == running.init.pid) {
        processes.swap(0, init);
    }
    let search = ProcessSearch::new(files, folder.sources_since_start()).doing("open", files)?;
    tokio::time::timeout(SEARCH_MAX, find(Box::new(move |_| search.run(&processes)))).await.unwrap_or_else(|_| {
        Ok(Err(WriteAccess::Unknown(format!("reading its processes takes more than {} s", SEARCH_MAX.as_secs()))))
    })
}

/// What holds the move, or else the files that are open on detached mounts.
type SearchOutcome = Result<Vec<(u64, u64)>, WriteAccess>;
type AccessCheck = Box<dyn FnOnce(&TaskContext) -> SearchOutcome + Send>;

async fn find(check: AccessCheck) -> Result<SearchOutcome, HostError> {
    in_background(&StepContext::detached(), DOING, move |task| Ok(check(task))).await
}

#[cfg(test)]
mod tests;
