//! Image files in memory. What they say of themselves is read as on a real machine.

use std::io::Cursor;
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::Faults;
use super::persisted::{Persisted, bytes};
use seedbed_host::archive::{self, ArchiveError};
use seedbed_host::{
    ByteStream, ExpectedImage, Fingerprint, HostError, HostFuture, ImageFile, ImageFiles, ImageMetadata, ImagePart,
    ImageSource, ImageUpload, Images,
};
use seedbed_model::ReasonCode;

/// The image files of a fake machine.
pub struct FakeImages {
    faults: Faults,
    images: Arc<Persisted<Fingerprint, FakeImage>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct FakeImage {
    files: ImageFiles,
    image_metadata: ImageMetadata,
    #[serde(with = "bytes")]
    metadata: Vec<u8>,
    #[serde(with = "bytes")]
    root: Vec<u8>,
}

impl FakeImages {
    /// No images, or those that are kept below `persisted`.
    pub fn new(faults: Faults, persisted: Option<&Path>) -> Self {
        Self { faults, images: Arc::new(Persisted::new(persisted, "fake-images.json")) }
    }

    /// Puts an image there that says this of itself, and has nothing in it.
    pub fn add(&self, image_metadata: ImageMetadata) -> Fingerprint {
        let metadata = archive_of(&image_metadata);
        let image = FakeImage { files: files_of(&metadata, None), image_metadata, metadata, root: Vec::new() };
        let fingerprint = image.files.fingerprint.clone();
        self.images.get().insert(fingerprint.clone(), image);
        fingerprint
    }

    /// The first or only file of an image; empty when there is none.
    pub(super) fn first_file(&self, image: &Fingerprint) -> Vec<u8> {
        self.images.get().get(image).map(|image| image.metadata.clone()).unwrap_or_default()
    }

    fn find(&self, operation: &str, image: &Fingerprint) -> Result<FakeImage, HostError> {
        self.faults.check(&format!("images.{operation}"), image.as_str())?;
        let missing =
            || HostError::permanent(format!("{operation} the image {image}"), ReasonCode::Missing, "it does not exist");
        self.images.get().get(image).cloned().ok_or_else(missing)
    }
}

/// An image on its way to a fake machine.
struct FakeUpload {
    faults: Faults,
    images: Arc<Persisted<Fingerprint, FakeImage>>,
    metadata: Vec<u8>,
    root: Option<Vec<u8>>,
}

impl FakeUpload {
    fn keep(self, expected: &ExpectedImage) -> Result<ImageFiles, HostError> {
        let Self { faults, images, metadata, root } = self;
        let files = files_of(&metadata, root.as_deref());
        faults.check("images.finish", files.fingerprint.as_str())?;
        if let Some(difference) = expected.differs_from(&files) {
            return Err(HostError::permanent("import the image", ReasonCode::WrongFingerprint, difference));
        }
        let image_metadata = image_metadata(&metadata)
            .map_err(|cause| HostError::permanent("import the image", ReasonCode::BadImage, cause))?;
        let image = FakeImage { files: files.clone(), image_metadata, metadata, root: root.unwrap_or_default() };
        images.change(std::slice::from_ref(&files.fingerprint), |images| {
            Ok(images.insert(files.fingerprint.clone(), image))
        })?;
        Ok(files)
    }
}

fn digest(parts: &[&[u8]]) -> Fingerprint {
    let mut digest = Sha256::new();
    parts.iter().for_each(|part| digest.update(part));
    Fingerprint::of_digest(&digest.finalize())
}

/// An archive that says this, and has nothing else in it. Memory takes all that is written.
fn archive_of(image_metadata: &ImageMetadata) -> Vec<u8> {
    let text = serde_json::to_vec(image_metadata).unwrap_or_default();
    let mut header = tar::Header::new_gnu();
    header.set_size(text.len() as u64);
    header.set_mode(0o644);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(0);
    let mut archive = tar::Builder::new(Vec::new());
    let written = archive.append_data(&mut header, "metadata.yaml", text.as_slice());
    written.and_then(|()| archive.into_inner()).unwrap_or_default()
}

fn files_of(metadata: &[u8], root: Option<&[u8]>) -> ImageFiles {
    let file = |bytes: &[u8]| ImageFile { size: bytes.len() as u64, sha256: digest(&[bytes]) };
    ImageFiles {
        fingerprint: digest(&[metadata, root.unwrap_or_default()]),
        metadata: file(metadata),
        root: root.map(file),
    }
}

fn image_metadata(metadata: &[u8]) -> Result<ImageMetadata, ArchiveError> {
    let form = archive::form(&mut &*metadata)?;
    let form = form.ok_or_else(|| ArchiveError::refused("it is not an archive in a known format"))?;
    archive::read_metadata(&mut form.entries(Cursor::new(metadata.to_vec()))?)
}

impl ImageUpload for FakeUpload {
    fn write<'a>(&'a mut self, part: ImagePart, bytes: &'a [u8]) -> HostFuture<'a, ()> {
        Box::pin(async move {
            self.faults.meet("images.write", Faults::ANY).await?;
            match part {
                ImagePart::Metadata => self.metadata.extend(bytes),
                ImagePart::Root => self.root.get_or_insert_default().extend(bytes),
            }
            Ok(())
        })
    }

    fn fingerprint(&self) -> Fingerprint {
        digest(&[&self.metadata, self.root.as_deref().unwrap_or_default()])
    }

    fn finish<'a>(self: Box<Self>, expected: &'a ExpectedImage) -> HostFuture<'a, ImageFiles>
    where
        Self: 'a,
    {
        Box::pin(async move { self.keep(expected) })
    }
}

impl Images for FakeImages {
    fn list(&self) -> HostFuture<'_, Vec<ImageFiles>> {
        Box::pin(async { Ok(self.images.get().values().map(|image| image.files.clone()).collect()) })
    }

    fn observe<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, Option<ImageFiles>> {
        Box::pin(async {
            self.faults.check("images.look", image.as_str())?;
            Ok(self.images.get().get(image).map(|image| image.files.clone()))
        })
    }

    fn receive(&self) -> HostFuture<'_, Box<dyn ImageUpload>> {
        let (faults, images) = (self.faults.clone(), Arc::clone(&self.images));
        let upload = FakeUpload { faults, images, metadata: Vec::new(), root: None };
        Box::pin(async move { Ok(Box::new(upload) as Box<dyn ImageUpload>) })
    }

    fn metadata<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, ImageMetadata> {
        Box::pin(async { self.find("metadata", image).map(|image| image.image_metadata) })
    }

    fn read<'a>(&'a self, image: &'a Fingerprint, part: ImagePart, from: u64) -> HostFuture<'a, ByteStream> {
        Box::pin(async move {
            let found = self.find("read", image)?;
            let mut bytes = Cursor::new(if part == ImagePart::Metadata { found.metadata } else { found.root });
            bytes.set_position(from);
            Ok(Box::pin(bytes) as ByteStream)
        })
    }

    fn remove<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, ()> {
        Box::pin(async {
            self.faults.meet("images.remove", image.as_str()).await?;
            self.images.change(std::slice::from_ref(image), |images| Ok(images.remove(image))).map(|_| ())
        })
    }
}

/// A fake machine gives its images to others, when they have it as their source.
impl ImageSource for FakeImages {
    fn find<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, Option<ImageFiles>> {
        Images::observe(self, image)
    }

    fn read<'a>(&'a self, image: &'a Fingerprint, part: ImagePart, from: u64) -> HostFuture<'a, ByteStream> {
        Images::read(self, image, part, from)
    }
}
