//! An image on its way in: written as it comes, hashed on the way, and given its name at the end.

use std::fs::File;
use std::io::Write;
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};
use tokio::io::AsyncWriteExt;

use super::{RECORD, metadata, path};
use crate::Doing;
use crate::background::in_background;
use crate::files::Files;
use seedbed_host::{
    ExpectedImage, Fingerprint, HostError, HostFuture, ImageFile, ImageFiles, ImagePart, ImageUpload, StepContext,
};
use seedbed_model::ReasonCode;

const DOING: &str = "import the image";

/// An image on its way in.
pub struct Upload {
    dir: PathBuf,
    /// The files of it so far. They have no names, so that nothing is left of them after a crash.
    metadata: Part,
    root: Option<Part>,
    all: Sha256,
}

/// One of its files.
struct Part {
    file: tokio::fs::File,
    size: u64,
    digest: Sha256,
}

impl Upload {
    /// Begins to take in an image into this directory.
    pub fn begin(dir: &Path) -> Result<Self, HostError> {
        use std::os::unix::fs::DirBuilderExt;
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(dir).doing("make directory", dir)?;
        Ok(Self { dir: dir.to_owned(), metadata: Part::begin(dir)?, root: None, all: Sha256::new() })
    }

    async fn write_now(&mut self, part: ImagePart, bytes: &[u8]) -> Result<(), HostError> {
        let part = match (part, &mut self.root) {
            (ImagePart::Metadata, None) => &mut self.metadata,
            (ImagePart::Metadata, Some(_)) => {
                let cause = "its metadata comes after its root file system";
                return Err(
                    HostError::permanent(DOING, ReasonCode::OutOfOrder, cause).hinting("send the metadata first")
                );
            }
            (ImagePart::Root, root) => match root {
                Some(root) => root,
                None => root.insert(Part::begin(&self.dir)?),
            },
        };
        self.all.update(bytes);
        part.digest.update(bytes);
        part.size += bytes.len() as u64;
        part.file.write_all(bytes).await.doing("write an image to", &self.dir)
    }

    async fn finish_now(mut self, expected: &ExpectedImage) -> Result<ImageFiles, HostError> {
        self.metadata.file.flush().await.doing("write an image to", &self.dir)?;
        if let Some(root) = &mut self.root {
            root.file.flush().await.doing("write an image to", &self.dir)?;
        }
        let files = ImageFiles {
            fingerprint: self.fingerprint(),
            metadata: self.metadata.done(),
            root: self.root.as_ref().map(Part::done),
        };
        if let Some(difference) = expected.differs_from(&files) {
            let hint = "it was changed in transit, or is another image: fetch it again";
            return Err(HostError::permanent(DOING, ReasonCode::WrongFingerprint, difference).hinting(hint));
        }
        let metadata = self.metadata.file.into_std().await;
        let root = match self.root {
            Some(root) => Some(root.file.into_std().await),
            None => None,
        };
        let keep = move |_: &_| keep(&self.dir, &files, &metadata, root.as_ref()).map(|()| files);
        in_background(&StepContext::detached(), "keeping the image", keep).await
    }
}

impl Part {
    fn begin(dir: &Path) -> Result<Self, HostError> {
        use rustix::fs::{Mode, OFlags, open};
        let file = open(dir, OFlags::TMPFILE | OFlags::RDWR | OFlags::CLOEXEC, Mode::RUSR | Mode::WUSR);
        let file = File::from(file.doing("write an image to", dir)?);
        Ok(Self { file: tokio::fs::File::from_std(file), size: 0, digest: Sha256::new() })
    }

    fn done(&self) -> ImageFile {
        ImageFile { size: self.size, sha256: Fingerprint::of_digest(&self.digest.clone().finalize()) }
    }
}

/// Gives the files their names, once they say what they are.
fn keep(dir: &Path, files: &ImageFiles, first: &File, root: Option<&File>) -> Result<(), HostError> {
    let image = &files.fingerprint;
    let record = Files::in_dir(dir.to_owned());
    let name = format!("{image}{RECORD}");
    match record.read::<ImageFiles>(&name) {
        Some(there) if there != *files => {
            // The fingerprint is that of all bytes, wherever the one file ends and the other begins.
            let cause = "another image has the same fingerprint: the same bytes, cut elsewhere";
            return Err(HostError::permanent(DOING, ReasonCode::FingerprintTaken, cause)
                .hinting("remove the other image first"));
        }
        Some(_) | None => {}
    }
    metadata(&nameless(first)).map_err(|error| HostError { doing: DOING.to_owned(), ..error })?;
    name_file(first, &path(dir, image, ImagePart::Metadata))?;
    if let Some(root) = root {
        name_file(root, &path(dir, image, ImagePart::Root))?;
    }
    record.write(&name, files)?;
    let written = record.path(&name);
    File::open(&written).and_then(|file| file.sync_all()).doing("sync", &written)?;
    File::open(dir).and_then(|dir| dir.sync_all()).doing("sync", dir)
}

fn name_file(mut file: &File, at: &Path) -> Result<(), HostError> {
    use rustix::fs::{AtFlags, CWD, linkat};
    file.flush().and_then(|()| file.sync_all()).doing("write", at)?;
    // A link never takes the place of a file that is there; a renamed one does.
    let beside = at.with_extension("new");
    let _left = std::fs::remove_file(&beside);
    linkat(CWD, nameless(file), CWD, &beside, AtFlags::SYMLINK_FOLLOW).doing("write", &beside)?;
    std::fs::rename(&beside, at).doing("write", at)
}

/// Where an open file can be found that has no name.
fn nameless(file: &File) -> PathBuf {
    PathBuf::from(format!("/proc/self/fd/{}", file.as_raw_fd()))
}

impl ImageUpload for Upload {
    fn write<'a>(&'a mut self, part: ImagePart, bytes: &'a [u8]) -> HostFuture<'a, ()> {
        Box::pin(self.write_now(part, bytes))
    }

    fn fingerprint(&self) -> Fingerprint {
        Fingerprint::of_digest(&self.all.clone().finalize())
    }

    fn finish<'a>(self: Box<Self>, expected: &'a ExpectedImage) -> HostFuture<'a, ImageFiles>
    where
        Self: 'a,
    {
        Box::pin(self.finish_now(expected))
    }
}
