//! The files beside the root of a container, which it cannot see: `metadata.yaml` of its image, and the templates.

use std::fmt;

use super::archive::{parse_metadata, shown};
use super::{HostError, HostFuture, ImageMetadata, VolumeId};
use seedbed_model::ReasonCode;

/// The files beside the roots of one machine. They go wherever their volume goes.
pub trait MetadataFiles: Send + Sync {
    /// What is in one; `None` when it is not there. No link is followed.
    fn read<'a>(&'a self, root: &'a VolumeId, file: &'a MetadataFile) -> HostFuture<'a, Option<Vec<u8>>>;

    /// Replaces one as a whole; `None` removes it.
    fn write<'a>(&'a self, root: &'a VolumeId, file: &'a MetadataFile, bytes: Option<&'a [u8]>) -> HostFuture<'a, ()>;

    /// The names of the templates, in order.
    fn templates<'a>(&'a self, root: &'a VolumeId) -> HostFuture<'a, Vec<String>>;
}

/// One of these files. No value of this type is a path that leads elsewhere.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MetadataFile {
    is_template: bool,
    name: String,
}

impl MetadataFile {
    /// No such file is larger.
    pub const BYTES_MAX: u64 = 1 << 20;
    /// The directory of the templates.
    pub const TEMPLATES: &'static str = "templates";

    /// What the image says of itself.
    pub fn metadata() -> Self {
        Self { is_template: false, name: "metadata.yaml".to_owned() }
    }

    /// Which instance the templates were last rendered for.
    pub fn rendered() -> Self {
        Self { is_template: false, name: "rendered.json".to_owned() }
    }

    /// What is left to do for the files that the instance declares.
    pub fn declared_files() -> Self {
        Self { is_template: false, name: "files.json".to_owned() }
    }

    /// The part of that which passes from one root to the next. A machine keeps it outside of the root.
    pub fn carried_files() -> Self {
        Self { is_template: false, name: "carried-files.json".to_owned() }
    }

    /// The template of this name.
    ///
    /// # Errors
    /// When the name is a path, or that of a hidden file.
    pub fn template(name: &str) -> Result<Self, HostError> {
        if name.is_empty() || name.len() > 255 || name.starts_with('.') || name.contains(['/', '\0']) {
            let cause = format!("`{}` is not the plain name of a file", shown(name.as_bytes()));
            return Err(HostError::permanent("find a template", ReasonCode::InvalidName, cause));
        }
        Ok(Self { is_template: true, name: name.to_owned() })
    }

    /// Whether it is in the directory of the templates.
    pub fn is_template(&self) -> bool {
        self.is_template
    }

    /// Its name in its directory.
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl fmt::Display for MetadataFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_template { write!(f, "{}/{}", Self::TEMPLATES, self.name) } else { f.write_str(&self.name) }
    }
}

/// What `metadata.yaml` beside a root says; `None` for a root that was made from no image.
///
/// # Errors
/// When it cannot be read, or says what no image may say.
pub async fn metadata_of(files: &dyn MetadataFiles, root: &VolumeId) -> Result<Option<ImageMetadata>, HostError> {
    let Some(bytes) = files.read(root, &MetadataFile::metadata()).await? else { return Ok(None) };
    let parsed = parse_metadata(&String::from_utf8_lossy(&bytes));
    parsed
        .map(Some)
        .map_err(|cause| HostError::permanent(format!("read the metadata of `{root}`"), ReasonCode::BadImage, cause))
}
