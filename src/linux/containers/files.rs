//! Reads and writes single files of a container.

use std::path::PathBuf;

use super::LinuxContainers;
use super::inside::{self, Belongings, Found, Inside};
use super::record::Folder;
use super::volume_users::copies;
use crate::Doing;
use seedbed_host::{ByteStream, FoundContent, FoundFile, HostError, NewContent, NewFile};
use seedbed_model::ReasonCode;

impl LinuxContainers {
    /// The files of a container: as it sees them while it runs, and as they are on disk while it does not.
    pub(super) fn inside(&self, name: &str, doing: &str) -> Result<Inside, HostError> {
        let folder = Folder::of(&self.state, name)?;
        let Some(desired) = folder.desired() else {
            return Err(HostError::permanent(
                doing,
                ReasonCode::ContainerMissing,
                format!("there is no container `{name}`"),
            ));
        };
        if let Some(running) = folder.running().filter(|running| running.init.runs()) {
            let root = PathBuf::from(format!("/proc/{}/root", running.init.pid));
            let ids = folder.started().map_or(desired.ids, |started| started.ids);
            let inside = Inside::running(&root, ids).doing("open", &root)?;
            // Another process may have the number by now, and the machine's root.
            let ended = || HostError::transient(doing, ReasonCode::NotRunning, "it has just ended");
            return running.init.runs().then_some(inside).ok_or_else(ended);
        }
        let root = crate::volumes::files_of(&self.state, &desired.root)?;
        Inside::new(&root, crate::volumes::shifted(&self.state, &desired.root)).doing("open", &root)
    }

    pub(super) async fn write_now(&self, name: &str, path: &str, file: NewFile) -> Result<(), HostError> {
        let doing = format!("write `{path}` of the container `{name}`");
        let folder = Folder::of(&self.state, name)?;
        copies::until_copied(&folder).await;
        let inside = self.inside(name, &doing)?;
        let NewFile { uid, gid, mode, content } = file;
        let (at, belongings) = (PathBuf::from(path), Belongings { uid, gid, mode });
        match content {
            NewContent::Directory => inside.with(doing, move |inside| inside.make_directory(&at, belongings)).await,
            NewContent::Symlink(to) => inside.with(doing, move |inside| inside.link(&at, &to, belongings)).await,
            NewContent::File { bytes, append } => {
                let to = inside::upload::UploadTarget { path: at, append, belongings };
                inside::upload::receive(&folder, || self.inside(name, &doing), to, bytes, &doing).await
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
