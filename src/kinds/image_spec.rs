//! What is stored of an image, and how one is found by a name. It stands outside of the kind's folder, because instances
//! need it, too, and no kind may import another.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::registry::{UnknownFields, lenient};
use seedbed_host::{
    ExpectedImage, Fingerprint, FingerprintError, HostError, ImageDeclaration, ImageFile, RemoteImage, RemoteImageError,
};
use seedbed_model::{Key, Object, Phase, ProjectName, ReasonCode, Timestamp};

/// So many digits of a fingerprint may stand for an image where its alias may stand, too. Fewer may be a misspelt alias.
pub const PREFIX_MIN: usize = 12;

/// One image. The name of the object is its fingerprint.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "image")]
pub struct ImageSpec {
    /// The processor that it is made for: `x86_64`.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub architecture: String,
    /// Whether strangers may have it.
    #[serde(default, deserialize_with = "lenient")]
    pub public: bool,
    /// Whether it follows the server that it came from.
    #[serde(default, deserialize_with = "lenient")]
    pub auto_update: bool,
    /// The name of the file that it was imported from.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub filename: String,
    /// Its first or only file.
    pub metadata: ImageFile,
    /// The root file system of a split image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub root: Option<ImageFile>,
    /// When it was made.
    #[serde(default)]
    pub created_at: Timestamp,
    /// When it should be replaced; 0 for never.
    #[serde(default)]
    pub expires_at: Timestamp,
    /// When it was imported.
    #[serde(default)]
    pub uploaded_at: Timestamp,
    /// `os`, `release`, `description` and others.
    #[serde(default, deserialize_with = "lenient")]
    pub properties: BTreeMap<String, String>,
    /// The profiles of instances that are made from it and name none themselves.
    #[serde(default, deserialize_with = "lenient")]
    pub profiles: Vec<String>,
    /// Its other names, each with a description. No two images of a project have the same one.
    #[serde(default, deserialize_with = "lenient")]
    pub aliases: BTreeMap<String, String>,
    /// Those of its aliases that manifests declare. Each follows its own server.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub declared: BTreeMap<String, ImageDeclaration>,
    /// Where it was pulled from, for a client or an instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<RemoteImage>,
    /// Whether it goes by itself once it has no alias and nobody uses it.
    #[serde(default)]
    pub cached: bool,
    /// When it was last asked for by its name on its server, to the hour; 0 for a cached one that is obsolete.
    #[serde(default)]
    pub last_used_at: Timestamp,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

impl ImageSpec {
    /// How large all its files are together, in bytes.
    pub fn size(&self) -> u64 {
        self.metadata.size + self.root.as_ref().map_or(0, |root| root.size)
    }

    /// The server that it came from, for whatever reason.
    pub fn remote(&self) -> Option<&RemoteImage> {
        self.source.as_ref().or_else(|| self.declared.values().next().map(|declared| &declared.remote))
    }

    /// Whether its server is asked for a newer one now and then.
    pub fn follows_its_server(&self) -> bool {
        (self.auto_update && self.source.is_some()) || self.declared.values().any(|declared| declared.auto_update)
    }

    /// Makes it the cached copy of an image, unless it is there for something else.
    pub fn cache(&mut self, remote: &RemoteImage, auto_update: bool) {
        if self.cached && self.source.is_none() {
            (self.source, self.auto_update) = (Some(remote.clone()), auto_update);
        }
    }

    /// Makes it a copy of an image that does not expire.
    pub fn keep(&mut self, remote: &RemoteImage, auto_update: bool) {
        (self.cached, self.source, self.auto_update) = (false, Some(remote.clone()), auto_update);
    }

    /// Lets it go as soon as it has no alias and no instance waits for it.
    pub fn make_obsolete(&mut self) {
        (self.cached, self.source, self.auto_update, self.last_used_at) = (true, None, false, Timestamp(0));
    }

    /// See [`Self::make_obsolete`].
    pub fn is_obsolete(&self) -> bool {
        self.cached && self.last_used_at == Timestamp(0)
    }
}

/// An image of another server. Its name is its alias in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields, rename = "remote-image", transform = with_type)]
pub struct DeclaredImageSpec {
    /// Free text.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Where it is: `images:debian/12`, `ubuntu:24.04`, `ubuntu-daily:24.04`, or `https://SERVER/PATH#ALIAS` for any
    /// simplestreams server. A fingerprint may stand for the alias.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub source: String,
    /// The certificate of a server that no authority vouches for, in PEM.
    #[serde(default, deserialize_with = "lenient", skip_serializing_if = "String::is_empty")]
    pub certificate: String,
    /// Whether the alias moves on to newer images of the server, every `images.auto_update_interval` hours.
    #[serde(default, deserialize_with = "lenient")]
    pub auto_update: bool,
    /// Fields that a newer version has stored.
    #[serde(flatten)]
    #[schemars(skip)]
    pub unknown: UnknownFields,
}

/// The field of an entry of `images` with the path of an image, or of the root of a split one.
pub const FILE: &str = "file";
/// The field with the path of the metadata of a split image.
pub const METADATA_FILE: &str = "metadata_file";
/// How the `source` of such an entry begins once its files are read. The fingerprint follows.
pub const BY_FINGERPRINT: &str = "fingerprint:";

/// Declares the fields that only LXD and Incus use. Their values stay among the unknown fields.
fn with_type(schema: &mut schemars::Schema) {
    let described = "The instances that it is for. Only LXD and Incus run virtual machines.";
    let types = ["container", "virtual-machine"];
    let field = serde_json::json!({ "type": "string", "enum": types, "default": types[0], "description": described });
    let Some(properties) = schema.get_mut("properties") else { return };
    let path = |description: &str| serde_json::json!({ "type": "string", "description": description });
    properties["type"] = field;
    properties[FILE] = path(
        "In place of `source`, for LXD and Incus: the image, or the root of a split image. The path is relative to the manifest.",
    );
    properties[METADATA_FILE] = path("The metadata of a split image.");
}

impl DeclaredImageSpec {
    /// What the image remembers of it.
    ///
    /// # Errors
    /// When its source names no image of a server.
    pub fn declaration(&self) -> Result<ImageDeclaration, RemoteImageError> {
        let remote = RemoteImage { certificate: self.certificate.clone(), ..self.source.parse()? };
        Ok(ImageDeclaration { remote, description: self.description.clone(), auto_update: self.auto_update })
    }
}

/// Why an image cannot have this name. Slashes are usual: `debian/12`.
pub fn alias_fault(alias: &str) -> Option<&'static str> {
    let is_step = |step: &str| !step.is_empty() && step != "." && step != "..";
    match alias {
        "" => Some("the name is empty"),
        _ if alias.chars().any(|c| c.is_control() || c.is_whitespace()) => Some("it contains spaces"),
        _ if alias.contains(Key::SEPARATORS) => Some("it contains `:` or `@`"),
        _ if !alias.strip_suffix('/').unwrap_or(alias).split('/').all(is_step) => {
            Some("it is a path with an empty step or dots")
        }
        _ if alias.parse::<Fingerprint>().is_ok() => Some("it looks like the fingerprint of another image"),
        _ => None,
    }
}

/// What the files of an image must be. `name` is that of its object.
///
/// # Errors
/// When the name is no fingerprint.
pub fn expected(spec: &ImageSpec, name: &str) -> Result<ExpectedImage, HostError> {
    let wrong =
        |cause: FingerprintError| HostError::permanent("read the name of an image", ReasonCode::InvalidName, cause);
    Ok(ExpectedImage {
        fingerprint: Some(name.parse().map_err(wrong)?),
        metadata: Some(spec.metadata.sha256.clone()),
        root: spec.root.as_ref().map(|root| root.sha256.clone()),
    })
}

/// Why a name stands for no image. The texts are those of LXD.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoImage {
    /// There is none.
    #[error("Image not found")]
    Missing,
    /// The digits are the first ones of several fingerprints.
    #[error("More than one image matches: write more digits of its fingerprint")]
    Ambiguous,
}

impl NoImage {
    /// The HTTP status of the error.
    pub fn status(self) -> u16 {
        match self {
            Self::Missing => 404,
            Self::Ambiguous => 400,
        }
    }
}

/// The image that `name` stands for: an alias, a fingerprint, or at least [`PREFIX_MIN`] of its first digits. `project`
/// is the one that has the images: see [`effective_key`](super::effective_key).
///
/// # Errors
/// See [`NoImage`].
pub fn find<'a>(
    images: impl IntoIterator<Item = &'a Object>,
    project: &ProjectName,
    name: &str,
) -> Result<&'a Object, NoImage> {
    let images: Vec<&Object> = images.into_iter().filter(|image| is_of(image, project)).collect();
    let has_alias = |image: &&Object| image.spec.0.get("aliases").and_then(|aliases| aliases.get(name)).is_some();
    match images.iter().copied().find(has_alias) {
        Some(image) => Ok(image),
        None if name.len() < PREFIX_MIN => Err(NoImage::Missing),
        None => by_fingerprint(images, project, name),
    }
}

/// The image whose fingerprint begins with these digits.
///
/// # Errors
/// See [`NoImage`].
pub fn by_fingerprint<'a>(
    images: impl IntoIterator<Item = &'a Object>,
    project: &ProjectName,
    digits: &str,
) -> Result<&'a Object, NoImage> {
    let begins = |image: &&Object| !digits.is_empty() && image.key.name.starts_with(digits);
    let mut found = images.into_iter().filter(|image| is_of(image, project)).filter(begins);
    match (found.next(), found.next()) {
        (Some(image), None) => Ok(image),
        (Some(_), Some(_)) => Err(NoImage::Ambiguous),
        (None, _) => Err(NoImage::Missing),
    }
}

/// Whether an image is one of this project. One that is being removed is none any more.
fn is_of(image: &Object, project: &ProjectName) -> bool {
    image.key.project == *project && image.phase != Phase::Deleting
}

/// A minimal valid spec.
pub fn example() -> Value {
    serde_json::json!({"architecture": "x86_64", "metadata": {"size": 1, "sha256": "0".repeat(64)}})
}

#[cfg(test)]
mod tests {
    use super::*;
    use seedbed_model::{Key, Spec};

    fn image(project: &str, digits: &str, alias: &str) -> Object {
        let name = format!("{digits:0<64}");
        let mut spec = example();
        spec["aliases"] = serde_json::json!({ alias: "" });
        let key = Key::in_project("image", &project.into(), &name);
        Object { spec: Spec(spec.as_object().cloned().expect("an object")), ..Object::blank(key) }
    }

    #[test]
    fn an_image_is_found_by_its_alias_or_by_enough_of_its_fingerprint() {
        let gone = Object { phase: Phase::Deleting, ..image("default", "99", "gone") };
        let gone_name = gone.key.name.clone();
        let images = [
            image("default", "abcdef0123456", "busybox"),
            image("default", "abcdef0123457", "debian/12"),
            image("shop", "abcdef0123456", "shop"),
            gone,
        ];
        let found = |project: &str, name: &str| find(&images, &project.into(), name).map(|it| &it.key.name[..13]);
        assert_eq!(found("default", "busybox"), Ok("abcdef0123456"));
        assert_eq!(found("default", "debian/12"), Ok("abcdef0123457"));
        assert_eq!(found("default", "abcdef0123457"), Ok("abcdef0123457"));
        assert_eq!(found("default", "abcdef012345"), Err(NoImage::Ambiguous));
        assert_eq!(found("shop", "abcdef012345"), Ok("abcdef0123456"));
        for name in ["", "abc", "shop", "gone", &gone_name] {
            assert_eq!(found("default", name), Err(NoImage::Missing), "{name}");
        }
        let shop = "shop".into();
        assert_eq!(by_fingerprint(&images, &shop, "ab").map(|it| &it.key), Ok(&images[2].key));
        assert_eq!(by_fingerprint(&images, &shop, ""), Err(NoImage::Missing));
    }

    #[test]
    fn what_is_expected_of_the_files_is_all_that_is_known_of_them() {
        let spec: ImageSpec = serde_json::from_value(example()).expect("a spec");
        let name = "1".repeat(64);
        let expected = expected(&spec, &name).expect("a fingerprint");
        assert_eq!(expected.fingerprint.map(String::from), Some(name));
        assert_eq!((expected.metadata, expected.root), (Some(spec.metadata.sha256.clone()), None));
        assert_eq!(super::expected(&spec, "busybox").expect_err("no fingerprint").reason, "InvalidName");
        assert_eq!(spec.size(), 1);
    }
}
