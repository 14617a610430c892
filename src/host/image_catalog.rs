//! Images of other servers, and what a member asks of the cluster to get one.

use std::fmt;
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{HostError, HostFuture, NoSource, StepContext};
use seedbed_model::{Key, ReasonCode};

/// The servers that have a name, as in LXD's client.
const REMOTES: [(&str, &str); 5] = [
    ("images", "https://images.linuxcontainers.org"),
    ("ubuntu", "https://cloud-images.ubuntu.com/releases"),
    ("ubuntu-daily", "https://cloud-images.ubuntu.com/daily"),
    ("ubuntu-minimal", "https://cloud-images.ubuntu.com/minimal/releases"),
    ("ubuntu-minimal-daily", "https://cloud-images.ubuntu.com/minimal/daily"),
];

/// The images of the cluster, as far as a member changes them. A plan cannot do that: only a server knows which image a name
/// stands for today.
pub trait ImageCatalog: Send + Sync {
    /// What the image with this alias was pulled for; `None` when there is none, or a client has given the alias.
    fn declared<'a>(&'a self, alias: &'a Key) -> HostFuture<'a, Option<ImageDeclaration>>;

    /// Pulls an image, unless the project has it, and gives it the alias.
    fn pull<'a>(&'a self, alias: &'a Key, wanted: &'a ImageDeclaration, context: &'a StepContext)
    -> HostFuture<'a, ()>;

    /// Takes the alias back. An image that was only there for it is deleted.
    fn release<'a>(&'a self, alias: &'a Key) -> HostFuture<'a, ()>;

    /// Stores in an instance the fingerprint of the image that it calls `name`. One of another server is pulled first.
    fn resolve<'a>(&'a self, instance: &'a Key, name: &'a str, context: &'a StepContext) -> HostFuture<'a, ()>;
}

/// An image of a simplestreams server. As text: `images:debian/12`, `https://images.example/path#debian/12`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RemoteImage {
    /// The address of the server, without a final slash.
    pub server: String,
    /// Its alias there, or the first digits of its fingerprint.
    pub alias: String,
    /// The certificate of the server in PEM; empty when the authorities of the machine vouch for it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub certificate: String,
    /// The processor that it is to be made for; empty for the usual one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub architecture: String,
}

/// What a manifest declares of an alias.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImageDeclaration {
    /// The image that it stands for.
    pub remote: RemoteImage,
    /// The description of the alias.
    pub description: String,
    /// Whether it moves on to newer images by itself.
    pub auto_update: bool,
}

/// Why a text names no image of a server. The address is never repeated: it may contain a password.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RemoteImageError {
    /// It names no server that is known.
    #[error(
        "no such remote: write REMOTE:ALIAS with images, ubuntu, ubuntu-daily, ubuntu-minimal or ubuntu-minimal-daily, \
         or https://SERVER/PATH#ALIAS"
    )]
    UnknownRemote,
    /// The address cannot be used.
    #[error("the address of an image server is https://SERVER/PATH, without a user and without a query")]
    Address,
    /// The alias is missing or malformed.
    #[error("the image needs an alias without spaces, as in images:debian/12 or https://SERVER/PATH#debian/12")]
    Alias,
}

impl RemoteImage {
    /// The image with this alias on this server.
    ///
    /// # Errors
    /// When one of them is malformed. Plain HTTP is refused: the digests of the files come over the same connection.
    pub fn new(server: &str, alias: &str) -> Result<Self, RemoteImageError> {
        let is_word = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic());
        let server = server.trim_end_matches('/');
        let rest = server.strip_prefix("https://").unwrap_or_default();
        if !is_word(rest) || rest.starts_with('/') || rest.contains(['@', '?', '#', '\\']) {
            return Err(RemoteImageError::Address);
        }
        if !is_word(alias) {
            return Err(RemoteImageError::Alias);
        }
        Ok(Self { server: server.to_owned(), alias: alias.to_owned(), ..Self::default() })
    }

    /// Whether a name means an image of another server. No alias and no fingerprint has a colon.
    pub fn is_meant_by(name: &str) -> bool {
        name.contains(':')
    }

    /// The host of its server, with the port if the address has one.
    pub fn authority(&self) -> &str {
        self.server.split('/').nth(2).unwrap_or_default()
    }
}

impl FromStr for RemoteImage {
    type Err = RemoteImageError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text.contains("://") {
            let (server, alias) = text.split_once('#').unwrap_or((text, ""));
            return Self::new(server, alias);
        }
        let (remote, alias) = text.split_once(':').ok_or(RemoteImageError::UnknownRemote)?;
        let (_, server) = REMOTES.iter().find(|(name, _)| *name == remote).ok_or(RemoteImageError::UnknownRemote)?;
        Self::new(server, if alias.is_empty() { "default" } else { alias })
    }
}

impl fmt::Display for RemoteImage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match REMOTES.iter().find(|(_, server)| *server == self.server) {
            Some((name, _)) => write!(f, "{name}:{}", self.alias),
            None => write!(f, "{}#{}", self.server, self.alias),
        }
    }
}

/// A processor as the kernel calls it. Images and their servers often use the names of Debian.
pub fn kernel_architecture(name: &str) -> &str {
    match name {
        "amd64" => "x86_64",
        "arm64" => "aarch64",
        "armel" => "armv6l",
        "armhf" => "armv7l",
        "i386" => "i686",
        "loong64" => "loongarch64",
        "ppc64el" => "ppc64le",
        other => other,
    }
}

impl ImageCatalog for NoSource {
    fn declared<'a>(&'a self, _: &'a Key) -> HostFuture<'a, Option<ImageDeclaration>> {
        Box::pin(async { Ok(None) })
    }

    fn pull<'a>(&'a self, alias: &'a Key, _: &'a ImageDeclaration, _: &'a StepContext) -> HostFuture<'a, ()> {
        Box::pin(async { Err(no_image(&alias.name)) })
    }

    fn release<'a>(&'a self, _: &'a Key) -> HostFuture<'a, ()> {
        Box::pin(async { Ok(()) })
    }

    fn resolve<'a>(&'a self, _: &'a Key, name: &'a str, _: &'a StepContext) -> HostFuture<'a, ()> {
        Box::pin(async { Err(no_image(name)) })
    }
}

fn no_image(name: &str) -> HostError {
    HostError::permanent("get the image", ReasonCode::ImageMissing, format!("there is no image `{name}` (yet)"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remote_image_is_written_as_it_is_read() {
        for text in ["images:debian/12", "ubuntu-daily:24.04", "ubuntu-minimal:24.04", "https://[::1]:8443/a#b/c"] {
            assert_eq!(text.parse::<RemoteImage>().expect("an image").to_string(), text);
        }
        assert_eq!("ubuntu:".parse::<RemoteImage>().expect("an image").alias, "default");
        for (text, why) in [
            ("imgs:debian", RemoteImageError::UnknownRemote),
            ("http://a.example#b", RemoteImageError::Address),
            ("https://me:secret@a.example#b", RemoteImageError::Address),
            ("https://a.example", RemoteImageError::Alias),
            ("images:a b", RemoteImageError::Alias),
        ] {
            assert_eq!(text.parse::<RemoteImage>(), Err(why), "{text}");
        }
    }
}
