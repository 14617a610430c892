//! Image files of this machine, below `images` of the state directory, under the names that LXD gives them: the fingerprint,
//! and the fingerprint with `.rootfs`.

mod squashfs;
mod tree;
mod unpack;
mod upload;

use std::fs::File;
use std::io::{ErrorKind, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use super::Doing;
use super::background::in_background;
use super::files::Files;
use seedbed_host::archive::{self, ArchiveError};
use seedbed_host::{
    ByteStream, Fingerprint, HostError, HostFuture, ImageFiles, ImageMetadata, ImagePart, ImageUpload, Images,
    StepContext,
};
use upload::Upload;

use seedbed_model::ReasonCode;

pub use tree::{TreeWriter, below, is_usual_device};
pub use unpack::{Unpack, belongs, unpack};

/// What is known of an image's files. It is written last: what has none was not taken in to its end.
const RECORD: &str = ".json";

/// The image files of this machine.
pub struct LinuxImages {
    dir: PathBuf,
}

impl LinuxImages {
    /// Keeps images below `state_dir`.
    pub fn new(state_dir: &Path) -> Self {
        Self { dir: state_dir.join("images") }
    }

    fn files(&self) -> Files {
        Files::in_dir(self.dir.clone())
    }

    fn observe_now(&self, image: &Fingerprint) -> Option<ImageFiles> {
        let files: ImageFiles = self.files().read(&format!("{image}{RECORD}"))?;
        let is_there = |part: ImagePart, size: u64| {
            std::fs::metadata(path(&self.dir, image, part)).is_ok_and(|found| found.len() == size)
        };
        let has_root = files.root.as_ref().is_none_or(|root| is_there(ImagePart::Root, root.size));
        (has_root && is_there(ImagePart::Metadata, files.metadata.size)).then_some(files)
    }

    fn list_now(&self) -> Result<Vec<ImageFiles>, HostError> {
        let entries = match std::fs::read_dir(&self.dir) {
            Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            other => other.doing("list", &self.dir)?,
        };
        let mut found = Vec::new();
        for entry in entries {
            let name = entry.doing("list", &self.dir)?.file_name();
            let fingerprint = name.to_str().and_then(|name| name.strip_suffix(RECORD)?.parse().ok());
            found.extend(fingerprint.and_then(|fingerprint| self.observe_now(&fingerprint)));
        }
        found.sort_by(|one, other| one.fingerprint.cmp(&other.fingerprint));
        Ok(found)
    }

    fn remove_now(&self, image: &Fingerprint) -> Result<(), HostError> {
        // The record goes first: what is left after a crash is no image, and is written over when it comes again.
        self.files().remove(&format!("{image}{RECORD}"))?;
        self.files().remove(&format!("{image}.rootfs"))?;
        self.files().remove(image.as_str())
    }
}

/// Where a file of an image is.
pub fn path(dir: &Path, image: &Fingerprint, part: ImagePart) -> PathBuf {
    match part {
        ImagePart::Metadata => dir.join(image.as_str()),
        ImagePart::Root => dir.join(format!("{image}.rootfs")),
    }
}

/// What the first file of an image says of it.
fn metadata(path: &Path) -> Result<ImageMetadata, HostError> {
    let mut file = File::open(path).doing("open", path)?;
    let form = archive::form(&mut file).doing("read", path)?;
    file.seek(SeekFrom::Start(0)).doing("read", path)?;
    let form = form.ok_or_else(|| ArchiveError::refused("it is not an archive in a known format"));
    let read = form.and_then(|form| form.entries(file));
    let bytes_max = unpack::unpacked_max(path)?;
    let read = read.and_then(|entries| archive::read_metadata(&mut entries.up_to(bytes_max)));
    read.map_err(|cause| bad_image("read the image", &cause))
}

/// The refusal of an image.
fn bad_image(doing: &str, cause: &ArchiveError) -> HostError {
    HostError::permanent(doing, ReasonCode::BadImage, cause).hinting("use another image, or contact its publisher")
}

impl Images for LinuxImages {
    fn list(&self) -> HostFuture<'_, Vec<ImageFiles>> {
        Box::pin(async { self.list_now() })
    }

    fn observe<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, Option<ImageFiles>> {
        Box::pin(async { Ok(self.observe_now(image)) })
    }

    fn receive(&self) -> HostFuture<'_, Box<dyn ImageUpload>> {
        Box::pin(async { Ok(Box::new(Upload::begin(&self.dir)?) as Box<dyn ImageUpload>) })
    }

    fn metadata<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, ImageMetadata> {
        let path = path(&self.dir, image, ImagePart::Metadata);
        Box::pin(
            async move { in_background(&StepContext::detached(), "reading the image", move |_| metadata(&path)).await },
        )
    }

    fn read<'a>(&'a self, image: &'a Fingerprint, part: ImagePart, from: u64) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            let path = path(&self.dir, image, part);
            let mut file = File::open(&path).doing("open", &path)?;
            file.seek(SeekFrom::Start(from)).doing("read", &path)?;
            Ok(Box::pin(tokio::fs::File::from_std(file)) as ByteStream)
        })
    }

    fn remove<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, ()> {
        Box::pin(async { self.remove_now(image) })
    }
}

#[cfg(test)]
mod tests;
