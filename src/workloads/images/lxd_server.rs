//! An LXD, Incus or Seedbed server that has an image. It is asked as a stranger: for a public image, or with a secret.
//!
//! Where the address of an image server is stored, such a server has the address of its images: `https://SERVER/1.0/images`,
//! or `https://SERVER/1.0/projects/NAME/images`.

use std::io::Cursor;
use std::time::Duration;

use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio::io::AsyncReadExt as _;
use tokio::time::timeout;

use super::receive::receive;
use super::remote::{OnProgress, Remote};
use super::simplestreams::PROPERTY_BYTES_MAX;
use seedbed_api::multipart::FORM;
use seedbed_api::{ApiError, Image, ImageAliasEntry, paths};
use seedbed_host::{ByteStream, Fingerprint, Host, ImageUpload};
use seedbed_kinds::image::PREFIX_MIN;
use seedbed_model::CollectMap as _;

const PROJECTS: &str = "/1.0/projects/";
const DOCUMENT_BYTES_MAX: u64 = 1 << 20;
const PROPERTIES_MAX: usize = 64;
/// The time limit for a document, and for files beyond what they take at [`RATE_MIN`] bytes a second.
const ANSWER_MAX: Duration = Duration::from_secs(60);
const RATE_MIN: u64 = 16 << 10;
/// A form is so much longer than its files, at most.
const FORM_BYTES_MAX: u64 = 64 << 10;
/// So many bytes are enough to tell a form from a file.
const HEAD_BYTES: u64 = 128;

/// Where the images of one project of a server are.
#[derive(Debug, PartialEq, Eq)]
pub struct LxdAddress<'a> {
    /// The address of the server itself.
    pub server: &'a str,
    /// The project, escaped; empty for `default`.
    pub project: &'a str,
}

impl<'a> LxdAddress<'a> {
    /// `None` for the address of a simplestreams server.
    pub fn read(stored: &'a str) -> Option<Self> {
        if let Some(server) = stored.strip_suffix(paths::IMAGES) {
            return Some(Self { server, project: "" });
        }
        let (server, project) = stored.strip_suffix("/images")?.rsplit_once(PROJECTS)?;
        (!project.contains(['/', '&'])).then_some(Self { server, project })
    }

    /// The stored form of the address of a project.
    pub fn of(server: &str, project: &str) -> String {
        let server = server.trim_end_matches('/');
        match project {
            "" | "default" => format!("{server}{}", paths::IMAGES),
            project => format!("{server}{PROJECTS}{}/images", paths::escape(project)),
        }
    }
}

/// The server of one image.
pub struct LxdServer<'a> {
    /// The image, and how its server is reached.
    pub remote: &'a Remote,
    /// Where its images are.
    pub address: LxdAddress<'a>,
    /// The secret of a private image; empty for a public one.
    pub secret: &'a str,
}

impl LxdServer<'_> {
    /// What the server says of the image with this alias or fingerprint.
    ///
    /// # Errors
    /// 404 when it shows no such image, 502 when it cannot be reached or understood.
    pub async fn find(&self, name: &str) -> Result<(Fingerprint, Image), ApiError> {
        let mut alias = None;
        if self.secret.is_empty() && name.parse::<Fingerprint>().is_err() {
            alias = self.document::<ImageAliasEntry>(&format!("aliases/{}", paths::escape(name))).await?;
        }
        let digits = alias.map_or_else(|| name.to_owned(), |alias| alias.target);
        let is_fingerprint = digits.len() >= PREFIX_MIN && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
        let found: Option<Image> = if is_fingerprint { self.document(&digits).await? } else { None };
        let missing = || format!("Image not found: {} has no public image {name}", self.address.server);
        let mut image = found.ok_or_else(|| ApiError::not_found(missing()))?;
        let fingerprint = image.fingerprint.parse().ok().filter(|_| image.fingerprint.starts_with(&digits));
        let fingerprint = fingerprint.ok_or_else(|| self.remote.error("the server describes another image"))?;
        if image.kind == "virtual-machine" {
            return Err(ApiError::new(
                501,
                "this is an image of a virtual machine, and this version runs containers only",
            ));
        }
        // Every member stores them.
        let is_short = |(name, value): &(String, String)| name.len().max(value.len()) <= PROPERTY_BYTES_MAX;
        image.put.properties = image.put.properties.into_iter().filter(is_short).take(PROPERTIES_MAX).collect_map();
        image.filename = image.filename.chars().take(PROPERTY_BYTES_MAX).collect();
        Ok((fingerprint, image))
    }

    /// Takes in the files of an image that was found. Their fingerprint is compared when the upload is finished.
    ///
    /// # Errors
    /// 502 when they do not arrive as a whole; and when they cannot be stored.
    pub async fn download(
        &self,
        host: &Host,
        image: &Image,
        progress: OnProgress<'_>,
    ) -> Result<Box<dyn ImageUpload>, ApiError> {
        self.remote.must_fit(image.size)?;
        let opened = self.remote.downloader.get(&self.url(&format!("{}/export", image.fingerprint)), 0).await;
        let mut body = opened.map_err(|error| self.remote.not_downloaded(error))?.take(image.size + FORM_BYTES_MAX);
        let received = async {
            let mut head = Vec::new();
            (&mut body).take(HEAD_BYTES).read_to_end(&mut head).await.map_err(|cause| self.remote.error(cause))?;
            let content_type = boundary(&head).map(|it| format!("{FORM}; boundary=\"{it}\"")).unwrap_or_default();
            let body: ByteStream = Box::pin(Cursor::new(head).chain(body));
            let received = receive(host, &content_type, body, &|done| progress(done.min(image.size), image.size)).await;
            received.map_err(|error| if error.status < 500 { self.remote.error(error.message) } else { error })
        };
        let late = |_| self.remote.error(format!("it arrives at less than {} KiB a second", RATE_MIN >> 10));
        Ok(timeout(ANSWER_MAX + Duration::from_secs(image.size / RATE_MIN), received).await.map_err(late)??.0)
    }

    /// The metadata of a response; `None` when the server has or shows nothing there.
    async fn document<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, ApiError> {
        #[derive(Deserialize)]
        struct Answer<T> {
            metadata: T,
        }
        let opened = self.remote.downloader.get_if_visible(&self.url(path)).await;
        let Some(body) = opened.map_err(|error| self.remote.not_downloaded(error))? else { return Ok(None) };
        let mut body = body.take(DOCUMENT_BYTES_MAX);
        let mut text = Vec::new();
        let is_whole = matches!(timeout(ANSWER_MAX, body.read_to_end(&mut text)).await, Ok(Ok(_)));
        // The cause would quote the document, which may be one that only this member can reach.
        let answer = serde_json::from_slice::<Answer<T>>(&text).ok().filter(|_| is_whole);
        answer.map(|it| Some(it.metadata)).ok_or_else(|| self.remote.error("the server does not answer with LXD's API"))
    }

    fn url(&self, path: &str) -> String {
        let (LxdAddress { server, project }, secret) = (&self.address, paths::escape(self.secret));
        let mut query = vec![format!("project={project}"), format!("secret={secret}")];
        query.retain(|pair| !pair.ends_with('='));
        format!("{server}{}/{path}?{}", paths::IMAGES, query.join("&")).trim_end_matches('?').to_owned()
    }
}

/// The boundary of a body that begins as a form does. No archive has such a first line.
fn boundary(head: &[u8]) -> Option<&str> {
    let line = head.strip_prefix(b"--")?.split(|byte| *byte == b'\n').next()?.strip_suffix(b"\r")?;
    str::from_utf8(line).ok().filter(|line| line.bytes().all(|byte| byte.is_ascii_graphic()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_read_as_it_was_written_and_that_of_simplestreams_is_none() {
        for (project, read) in [("", ""), ("default", ""), ("shop", "shop"), ("a&b/c", "a%26b%2Fc")] {
            let stored = LxdAddress::of("https://a.test:8443/", project);
            assert_eq!(LxdAddress::read(&stored), Some(LxdAddress { server: "https://a.test:8443", project: read }));
        }
        for stored in ["https://a.test", "https://a.test/images", "https://a.test/1.0"] {
            assert_eq!(LxdAddress::read(stored), None, "{stored}");
        }
    }

    #[test]
    fn only_a_form_has_a_boundary() {
        assert_eq!(boundary(b"--ab12\r\nContent-Disposition: form-data"), Some("ab12"));
        assert_eq!([&b"\x1f\x8b\x08"[..], b"--name\0\0\r\n", b"--", b""].map(boundary), [None; 4]);
    }
}
