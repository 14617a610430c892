//! Images of OCI registries, which Incus can run as containers.

use std::fmt;

use seedbed_host::RemoteImage;

const SCHEME: &str = "oci://";

/// An image of a registry. As text: `oci://docker.io/library/nginx:1.27`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OciImage {
    /// The address of the registry, with `https://`.
    pub server: String,
    /// The repository, with its tag or digest.
    pub reference: String,
}

impl OciImage {
    /// The problem of a malformed name. The name is never repeated: it may contain a password.
    pub const SYNTAX: &str = "an image of a registry is oci://HOST/REPOSITORY:TAG, without a user and without spaces";

    /// Whether a name means an image of a registry.
    pub fn is_meant_by(name: &str) -> bool {
        name.starts_with(SCHEME)
    }

    /// The image with this name; `None` for other names and malformed ones.
    pub fn parse(name: &str) -> Option<Self> {
        let (host, reference) = name.strip_prefix(SCHEME)?.split_once('/')?;
        let RemoteImage { server, alias, .. } = RemoteImage::new(&format!("https://{host}"), reference).ok()?;
        Some(Self { server, reference: alias })
    }
}

impl fmt::Display for OciImage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{SCHEME}{}/{}", self.server.trim_start_matches("https://").trim_end_matches('/'), self.reference)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_written_as_it_is_read() {
        for name in ["oci://docker.io/library/nginx:1.27", "oci://10.0.0.1:5000/app@sha256:00ff"] {
            assert_eq!(OciImage::parse(name).expect("an image").to_string(), name);
        }
        for name in ["oci://nginx", "oci:///nginx", "oci://me:secret@a.example/b", "oci://a.example/b c", "images:a/b"]
        {
            assert_eq!(OciImage::parse(name), None, "{name}");
        }
    }
}
