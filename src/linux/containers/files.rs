//! Reads and writes single files of a container.

use std::path::PathBuf;

use rustix::io::Errno;

use super::LinuxContainers;
use super::inside::{self, Belongings, Found, Inside};
use super::record::Folder;
use super::volume_users::copies;
use crate::Doing;
use seedbed_host::{ByteStream, FoundContent, FoundFile, HostError, NewContent, NewFile};
use seedbed_model::ReasonCode;

const MAY_BE_ARRIVING: &str = "if the instance is being created or moved, try again in a moment";

impl LinuxContainers {
    /// The files of a container: as it sees them while it runs, and as they are on disk while it does not.
    pub(super) fn inside(&self, name: &str, doing: &str) -> Result<Inside, HostError> {
        let folder = Folder::of(&self.state, name)?;
        let Some(desired) = folder.desired() else {
            let cause = format!("there is no container `{name}`");
            return Err(HostError::permanent(doing, ReasonCode::ContainerMissing, cause).hinting(MAY_BE_ARRIVING));
        };
        if let Some(running) = folder.running().filter(|running| running.init.runs()) {
            let root = PathBuf::from(format!("/proc/{}/root", running.init.pid));
            let ids = folder.started().map_or(desired.ids, |started| started.ids);
            let ended = || HostError::transient(doing, ReasonCode::NotRunning, "it has just ended");
            let inside = match Inside::running(&root, ids) {
                Err(Errno::NOENT) => return Err(ended()),
                opened => opened.doing("open", &root)?,
            };
            // Another process may have the number by now, and the machine's root.
            return running.init.runs().then_some(inside).ok_or_else(ended);
        }
        let root = crate::volumes::files_of(&self.state, &desired.root)?;
        let inside = Inside::new(&root, crate::volumes::shifted(&self.state, &desired.root));
        let is_missing = inside.as_ref().is_err_and(|cause| *cause == Errno::NOENT);
        inside.doing("open", &root).map_err(|error| if is_missing { error.hinting(MAY_BE_ARRIVING) } else { error })
    }

    /// The same files for a client, whose writes no disk may hide.
    pub(super) fn inside_for_client(&self, name: &str, doing: &str) -> Result<Inside, HostError> {
        let inside = self.inside(name, doing)?;
        Ok(match Folder::of(&self.state, name)?.desired() {
            Some(container) => inside.with_disks_of(&container),
            None => inside,
        })
    }

    /// Writes among the files that `open` gives.
    pub(super) async fn write_now(
        &self,
        open: fn(&Self, &str, &str) -> Result<Inside, HostError>,
        (name, path): (&str, &str),
        file: NewFile,
    ) -> Result<(), HostError> {
        let doing = format!("write `{path}` of the container `{name}`");
        let folder = Folder::of(&self.state, name)?;
        copies::until_copied(&folder).await;
        let inside = open(self, name, &doing)?;
        let NewFile { uid, gid, mode, content } = file;
        let (at, belongings) = (PathBuf::from(path), Belongings { uid, gid, mode });
        match content {
            NewContent::Directory => inside.with(doing, move |inside| inside.make_directory(&at, belongings)).await,
            NewContent::Symlink(to) => inside.with(doing, move |inside| inside.link(&at, &to, belongings)).await,
            NewContent::File { bytes, append } => {
                let to = inside::upload::UploadTarget { path: at, append, belongings };
                inside::upload::receive(&folder, || open(self, name, &doing), to, bytes, &doing).await
            }
        }
    }

    pub(super) async fn delete_now(&self, name: &str, path: &str) -> Result<(), HostError> {
        let (doing, at) = (format!("remove `{path}` of the container `{name}`"), PathBuf::from(path));
        copies::until_copied(&Folder::of(&self.state, name)?).await;
        self.inside(name, &doing)?.with(doing, move |inside| inside.remove(&at)).await
    }

    pub(super) async fn read_now(&self, name: &str, path: &str) -> Result<FoundFile, HostError> {
        let (doing, at) = (format!("read `{path}` of the container `{name}`"), PathBuf::from(path));
        let (attributes, found) = self.inside(name, &doing)?.with(doing, move |inside| inside.read(&at)).await?;
        let content = match found {
            Found::File(file, size) => {
                FoundContent::File { size, bytes: Box::pin(tokio::fs::File::from_std(file)) as ByteStream }
            }
            Found::Directory(names) => FoundContent::Directory(names),
            Found::Symlink(to) => FoundContent::Symlink(to),
        };
        Ok(FoundFile { attributes, content })
    }
}
