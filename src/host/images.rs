//! What one machine can do with the files of images: take them in, tell what is in them, hand them on, remove them.
//!
//! An image is one file, or two: LXD calls these unified and split. What is unpacked from them belongs to the
//! [volumes](super::Volumes).

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

use super::{ByteStream, HostError, HostFuture};
use seedbed_model::{CollectMap as _, ReasonCode};

/// The image files of one machine.
pub trait Images: Send + Sync {
    /// Every image of which all files are there, in the order of fingerprints.
    fn list(&self) -> HostFuture<'_, Vec<ImageFiles>>;

    /// The files of an image; `None` when they are not there, or not all.
    fn observe<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, Option<ImageFiles>>;

    /// Begins to take in an image. Nothing of it is seen before [`ImageUpload::finish`]; what is dropped before leaves nothing.
    fn receive(&self) -> HostFuture<'_, Box<dyn ImageUpload>>;

    /// What the image says of itself.
    fn metadata<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, ImageMetadata>;

    /// The bytes of one of its files, from this one on: for other members and for exports.
    fn read<'a>(&'a self, image: &'a Fingerprint, part: ImagePart, from: u64) -> HostFuture<'a, ByteStream>;

    /// Removes its files; that there are none is no error. What was unpacked from them stays: see
    /// [`VolumeKind::Image`](super::VolumeKind::Image).
    fn remove<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, ()>;
}

/// An image on its way in.
pub trait ImageUpload: Send {
    /// Adds to one of its files. The metadata comes before the root: the fingerprint is that of both, in this order.
    fn write<'a>(&'a mut self, part: ImagePart, bytes: &'a [u8]) -> HostFuture<'a, ()>;

    /// What the image is called if nothing more comes.
    fn fingerprint(&self) -> Fingerprint;

    /// Keeps the image, once it is what was `expected` and says of itself what it must. One that is there already stays.
    fn finish<'a>(self: Box<Self>, expected: &'a ExpectedImage) -> HostFuture<'a, ImageFiles>
    where
        Self: 'a;
}

/// Where a machine gets the files of images that it does not have: the other members.
pub trait ImageSource: Send + Sync {
    /// The files of an image as another member has them; `None` when none of those that answer has all of them.
    fn find<'a>(&'a self, image: &'a Fingerprint) -> HostFuture<'a, Option<ImageFiles>>;

    /// The bytes of one of its files, from this one on. They may break off: whoever needs the rest asks again.
    fn read<'a>(&'a self, image: &'a Fingerprint, part: ImagePart, from: u64) -> HostFuture<'a, ByteStream>;
}

/// A machine without others.
pub struct NoSource;

impl ImageSource for NoSource {
    fn find<'a>(&'a self, _: &'a Fingerprint) -> HostFuture<'a, Option<ImageFiles>> {
        Box::pin(async { Ok(None) })
    }

    fn read<'a>(&'a self, image: &'a Fingerprint, _: ImagePart, _: u64) -> HostFuture<'a, ByteStream> {
        let doing = format!("read the image {image:.12} of another member");
        Box::pin(async move { Err(HostError::transient(doing, ReasonCode::ImageMissing, "there is no other member")) })
    }
}

/// The SHA-256 digest of an image's files, one after the other, or of one of them: 64 hexadecimal digits.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct Fingerprint(String);

/// Text that is no fingerprint.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a fingerprint: those are 64 hexadecimal digits")]
pub struct FingerprintError(String);

/// One of the files of an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ImagePart {
    /// The first or only one, which has `metadata.yaml`.
    Metadata,
    /// The root file system of a split image.
    Root,
}

/// The files of an image that is there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImageFiles {
    /// What the image is called.
    pub fingerprint: Fingerprint,
    /// Its first or only file.
    pub metadata: ImageFile,
    /// The root file system of a split image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub root: Option<ImageFile>,
}

/// One file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImageFile {
    /// Its size in bytes.
    pub size: u64,
    /// Its own digest.
    pub sha256: Fingerprint,
}

/// What is known of an image before it is taken in. What is `None` may be anything.
///
/// Whoever trusts a fingerprint of a split image alone trusts too much: it is the same wherever the one file ends and the
/// other begins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExpectedImage {
    /// The digest of all.
    pub fingerprint: Option<Fingerprint>,
    /// The digest of the first or only file.
    pub metadata: Option<Fingerprint>,
    /// The digest of the root file system of a split image.
    pub root: Option<Fingerprint>,
}

/// What `metadata.yaml` says.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImageMetadata {
    /// The processor that it is made for, as the kernel calls it: `x86_64`.
    #[serde(deserialize_with = "null_as_default")]
    pub architecture: String,
    /// When it was made, in seconds since 1970.
    #[serde(default, deserialize_with = "null_as_default")]
    pub creation_date: i64,
    /// When it should be replaced, in seconds since 1970; 0 for never.
    #[serde(default, deserialize_with = "null_as_default")]
    pub expiry_date: i64,
    /// `os`, `release`, `description` and others.
    #[serde(default, deserialize_with = "without_nulls")]
    pub properties: BTreeMap<String, String>,
    /// Files that are made anew in each container, by their path in it.
    #[serde(default, deserialize_with = "without_nulls")]
    pub templates: BTreeMap<String, ImageTemplate>,
}

/// A file that is made from a template.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImageTemplate {
    /// At what it is made: `create`, `copy`, `rename`, `start`.
    #[serde(default, deserialize_with = "null_as_default")]
    pub when: Vec<String>,
    /// Whether a file that is there stays as it is.
    #[serde(default, deserialize_with = "null_as_default")]
    pub create_only: bool,
    /// The template's name in the image's directory `templates`: a name, never a path.
    pub template: String,
    /// The number of the file's owner; empty to leave it.
    #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "String::is_empty")]
    pub uid: String,
    /// The number of its group.
    #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "String::is_empty")]
    pub gid: String,
    /// Its mode, in octal.
    #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "String::is_empty")]
    pub mode: String,
    /// Values for it.
    #[serde(default, deserialize_with = "without_nulls")]
    pub properties: BTreeMap<String, String>,
}

/// Reads a key without a value as LXD does: as if it were missing.
fn null_as_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(from: D) -> Result<T, D::Error> {
    Ok(Option::deserialize(from)?.unwrap_or_default())
}

/// The same for a map and for each of its keys.
fn without_nulls<'de, D: Deserializer<'de>, T: Deserialize<'de>>(from: D) -> Result<BTreeMap<String, T>, D::Error> {
    let map: BTreeMap<String, Option<T>> = null_as_default(from)?;
    Ok(map.into_iter().filter_map(|(key, value)| Some((key, value?))).collect_map())
}

impl Fingerprint {
    /// The fingerprint as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The fingerprint with this digest.
    pub fn of_digest(digest: &[u8]) -> Self {
        Self(HEXLOWER.encode(digest))
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl FromStr for Fingerprint {
    type Err = FingerprintError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.to_owned().try_into()
    }
}

impl TryFrom<String> for Fingerprint {
    type Error = FingerprintError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
        if text.len() == 64 && text.bytes().all(is_digit) { Ok(Self(text)) } else { Err(FingerprintError(text)) }
    }
}

impl From<Fingerprint> for String {
    fn from(fingerprint: Fingerprint) -> Self {
        fingerprint.0
    }
}

impl ImageFiles {
    /// How large all files are together, in bytes.
    pub fn size(&self) -> u64 {
        self.metadata.size + self.root.as_ref().map_or(0, |root| root.size)
    }

    /// What another member is to expect of the same image.
    pub fn expected(&self) -> ExpectedImage {
        ExpectedImage {
            fingerprint: Some(self.fingerprint.clone()),
            metadata: Some(self.metadata.sha256.clone()),
            root: self.root.as_ref().map(|root| root.sha256.clone()),
        }
    }
}

impl ExpectedImage {
    /// What of the files is not as expected: both digests, for people.
    pub fn differs_from(&self, files: &ImageFiles) -> Option<String> {
        let root = files.root.as_ref().map(|root| &root.sha256);
        let pairs = [
            ("whole image", &self.fingerprint, Some(&files.fingerprint)),
            ("metadata", &self.metadata, Some(&files.metadata.sha256)),
            ("root file system", &self.root, root),
        ];
        pairs.into_iter().find_map(|(what, expected, found)| {
            let expected = expected.as_ref().filter(|expected| Some(*expected) != found)?;
            let found = found.map_or_else(|| "missing".to_owned(), ToString::to_string);
            Some(format!("the {what} should have the SHA-256 digest {expected}, and is {found}"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_is_64_digits_and_never_a_path() {
        let text = "0123456789abcdef".repeat(4);
        assert_eq!(text.parse::<Fingerprint>().expect("digits").to_string(), text);
        for text in ["", "../../etc/passwd", &text[1..], &text.to_uppercase(), &format!("{}/", &text[1..])] {
            assert!(text.parse::<Fingerprint>().is_err(), "{text}");
            assert!(serde_json::from_value::<Fingerprint>(text.into()).is_err(), "{text}");
        }
    }

    /// CVE-2026-33542: the fingerprint of a split image does not tell where its first file ends.
    #[test]
    fn the_same_bytes_cut_elsewhere_are_not_what_was_expected() {
        let digest = |byte: u8| Fingerprint::of_digest(&[byte; 32]);
        let file = |byte| ImageFile { size: 1, sha256: digest(byte) };
        let image = ImageFiles { fingerprint: digest(0), metadata: file(1), root: Some(file(2)) };
        assert_eq!(image.expected().differs_from(&image), None);
        let cut = ImageFiles { metadata: file(3), root: Some(file(4)), ..image.clone() };
        assert!(image.expected().differs_from(&cut).expect("another").contains("the metadata should have"));
        let unified = ImageFiles { metadata: file(1), root: None, ..image.clone() };
        assert!(image.expected().differs_from(&unified).expect("another").ends_with("and is missing"));
    }
}
